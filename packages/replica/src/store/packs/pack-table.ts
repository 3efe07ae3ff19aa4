/**
 * The table at the end of a checkpoint: its packs, and where each belongs among its own bytes.
 * Layout: docs/internals/disk-format.md.
 */

import { ByteReader } from "../../bytes/byte-reader.ts";
import { ByteWriter } from "../../bytes/byte-writer.ts";
import { crc32 } from "../../bytes/crc32.ts";
import { joinCrc32 } from "../../bytes/crc32-join.ts";
import type { ReadableFile } from "../../ports.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import type { Pack } from "./pack.ts";

/** The length of the table, and its checksum. */
const TRAILER_BYTES = 8;

export interface PackTable {
  /** `at` is the number of the checkpoint's own bytes before the pack. */
  readonly packs: readonly (Pack & { readonly at: number })[];
  /** The payload with all packs in their places. */
  readonly payloadBytes: number;
  readonly payloadCrc: number;
}

/** Follows the pieces of a payload, and keeps the checksums with and without the packs. */
export class PayloadTally {
  ownBytes = 0;
  readonly #packs: PackTable["packs"][number][] = [];
  /** Both up to the last pack. */
  #ownCrc = 0;
  #wholeCrc = 0;
  /** Of the bytes since then. */
  #crc = 0;

  add(chunk: Uint8Array): void {
    this.#crc = crc32(chunk, this.#crc);
    this.ownBytes += chunk.length;
  }

  addPack({ id, length, crc }: Pack): void {
    this.#wholeCrc = joinCrc32(this.#continued(this.#wholeCrc), crc, length);
    this.#ownCrc = this.ownCrc;
    this.#crc = 0;
    this.#packs.push({ id, length, crc, at: this.ownBytes });
  }

  get ownCrc(): number {
    return this.#continued(this.#ownCrc);
  }

  /** Undefined if there are no packs. */
  get table(): PackTable | undefined {
    const packs = this.#packs;
    if (packs.length === 0) return undefined;
    const payloadBytes = packs.reduce((sum, { length }) => sum + length, this.ownBytes);
    return { packs, payloadBytes, payloadCrc: this.#continued(this.#wholeCrc) };
  }

  #continued(crc: number): number {
    return joinCrc32(crc, this.#crc, this.ownBytes - (this.#packs.at(-1)?.at ?? 0));
  }
}

export function encodeTable({ packs, payloadBytes, payloadCrc }: PackTable): Uint8Array {
  const writer = new ByteWriter(1 << 10);
  for (const field of [payloadBytes, payloadCrc, packs.length]) writer.count(field);
  for (const { id, length, crc, at } of packs) {
    for (const field of [id, length, crc, at]) writer.count(field);
  }
  const table = writer.view();
  const crc = crc32(table);
  writer.u32(table.length);
  writer.u32(crc);
  return writer.take();
}

/** Rejects with `SnapshotDamagedError` or a `DiskError`. */
export async function readTable(file: ReadableFile): Promise<PackTable> {
  const trailer = new ByteReader(await file.read(file.size - TRAILER_BYTES, TRAILER_BYTES));
  const length = Math.min(trailer.u32() + TRAILER_BYTES, file.size);
  return decodeTable(file.name, await file.read(file.size - length, length));
}

/** Decodes the table that `bytes` end with. Throws `SnapshotDamagedError`. */
export function decodeTable(name: string, bytes: Uint8Array): PackTable {
  const end = bytes.length - TRAILER_BYTES;
  const trailer = new ByteReader(bytes, end);
  const table = bytes.subarray(Math.max(0, end - trailer.u32()), end);
  const reader = new ByteReader(table);
  const count = (): number => reader.count();
  if (crc32(table) === trailer.u32()) {
    const [payloadBytes, payloadCrc] = [count(), count()];
    const packs = reader.list(() => ({ id: count(), length: count(), crc: count(), at: count() }));
    if (reader.isDone) return { packs, payloadBytes, payloadCrc };
  }
  throw new SnapshotDamagedError(name, "table of packs is damaged");
}
