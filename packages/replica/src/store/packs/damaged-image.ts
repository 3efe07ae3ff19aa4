/**
 * Reads what is left of a damaged snapshot. The rows and values in its packs have their own
 * checksums, which the state machine knows. All other bytes are checked here: a CRC is linear, so
 * that of the whole payload can be worked out for packs whose checksums have changed.
 */

import type { SnapshotMeta } from "@holdfast/raft";
import { ByteReader } from "../../bytes/byte-reader.ts";
import { bitsFromEnd, crc32 } from "../../bytes/crc32.ts";
import { joinCrc32 } from "../../bytes/crc32-join.ts";
import { messageOf } from "../../errors.ts";
import { type Disk, DiskError, type DiskFile, type ReadableFile } from "../../ports.ts";
import {
  type ClusterIdentity,
  type ImageHeader,
  readImageHeader,
  SLICE_BYTES,
  verifyImage,
} from "../snapshots/image.ts";
import { isContentError } from "../snapshots/incoming-snapshot.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import { type ImageDisk, openImage } from "./checkpoint.ts";
import { type PackTable, readTable } from "./pack-table.ts";
import type { ChangedPack, Patched, PatchPacks } from "./patches.ts";

/** A device fails to read whole sectors of this size. */
const SECTOR_BYTES = 4096;
/** The length of the sessions, which come first in a payload. */
const LENGTH_BYTES = 4;
/** A flipped bit is looked for in a header up to this length. */
const HEADER_BYTES_MAX = 1024;

export class DamagedImage {
  readonly name: string;
  readonly header: ImageHeader;
  readonly table: PackTable | undefined;
  readonly #disk: Disk;

  /** Rejects like `verifyImage` if the header, or the own file of a checkpoint, is damaged. */
  static async open(disk: Disk, name: string, identity?: ClusterIdentity): Promise<DamagedImage> {
    const file = await disk.open(name);
    try {
      const header = await readImageHeader(file, identity);
      if (header.hasPacks) await verifyImage(file, identity, SLICE_BYTES);
      return new DamagedImage(disk, name, header, header.hasPacks && (await readTable(file)));
    } finally {
      await file.close();
    }
  }

  private constructor(disk: Disk, name: string, header: ImageHeader, table?: PackTable) {
    this.#disk = disk;
    this.name = name;
    this.header = header;
    this.table = table;
  }

  get meta(): SnapshotMeta {
    return this.header.meta;
  }

  /** The size of the image. */
  get bytes(): number {
    return this.header.end + (this.table ?? this.header).payloadBytes;
  }

  /**
   * Passes the encoded sessions and the state machine's bytes to `read`, with zeros for those that
   * can't be read. `read` adds the packs that it finds damaged to `changed`. Rejects with
   * `SnapshotDamagedError` if anything else is damaged, so use nothing before that.
   */
  async read<T>(
    read: (sessions: Uint8Array, chunks: AsyncIterable<Uint8Array>, changed: ChangedPack[]) => T,
  ): Promise<Awaited<T>> {
    return await this.#with(async (sessions, rest): Promise<Awaited<T>> => {
      const changed: ChangedPack[] = [];
      const result = await read(sessions, rest, changed);
      for await (const _chunk of rest);
      if (rest.crc === this.#crcWith(changed, sessions.length)) return result;
      throw new SnapshotDamagedError(this.name, "payload checksum does not match");
    });
  }

  /** Reads every byte with the patches. Rejects with `SnapshotDamagedError` if none will do. */
  async patch(patchPacks: PatchPacks): Promise<Patched> {
    const patched = await this.#with(async (sessions, rest) => {
      const packs = await patchPacks(rest);
      if (packs === undefined) throw new SnapshotDamagedError(this.name, "it has no packs");
      const start = this.header.end + sessions.length;
      const patches = packs.flatMap((pack) =>
        pack.patches.map((patch) => ({ ...patch, at: start + pack.at + patch.at })),
      );
      return { patches, payloadCrc: this.#crcWith(packs, sessions.length) };
    });
    const image = await openImage(this.#disk, { ...this.#described(), patched });
    await verifyImage(image, undefined, SLICE_BYTES).finally(() => image.close());
    return patched;
  }

  /** Unchecked bytes can make a reader throw anything. */
  async #with<T>(read: (sessions: Uint8Array, rest: Rest) => Promise<T>): Promise<T> {
    const image = await openImage(withZeros(this.#disk), this.#described());
    try {
      const { end } = this.header;
      const length = LENGTH_BYTES + new ByteReader(await image.read(end, LENGTH_BYTES)).u32();
      if (end + length > image.size) throw new Error("its sessions are too long");
      const sessions = await image.read(end, length);
      return await read(sessions, new Rest(image, end + length, crc32(sessions)));
    } catch (error) {
      if (error instanceof DiskError || isContentError(error)) throw error;
      throw Object.assign(new SnapshotDamagedError(this.name, messageOf(error)), { cause: error });
    } finally {
      await image.close();
    }
  }

  #described(): Parameters<typeof openImage>[1] {
    const { name, header, table } = this;
    return { ...header, name, ...(table && { table }) };
  }

  #crcWith(packs: readonly ChangedPack[], sessionBytes: number): number {
    const { payloadBytes, payloadCrc } = this.table ?? this.header;
    return packs.reduce((sum, { listed, at, crc }) => {
      const bytesAfter = payloadBytes - sessionBytes - at - listed.length;
      return joinCrc32(listed.crc ^ crc, sum, bytesAfter);
    }, payloadCrc);
  }
}

/**
 * Flips the one bit in the own file of a snapshot that makes its checksums match, and resolves with
 * whether there is one. Other damage passes for one bit with a probability of 2^-32 for each bit of
 * the file. So this is for a disk that keeps its changes in memory, and for an operator to decide.
 */
export async function restoreSnapshotBit(disk: Disk, name: string): Promise<boolean> {
  const file = await disk.open(name);
  try {
    const bit = await flippedBitIn(file);
    if (bit === undefined) return false;
    const at = Math.floor(bit / 8);
    file.write(at, withBit(await file.read(at, 1), bit % 8));
    return true;
  } finally {
    await file.close();
  }
}

async function flippedBitIn(file: DiskFile): Promise<number | undefined> {
  const start = await file.read(0, HEADER_BYTES_MAX);
  const headerIn = (bytes: Uint8Array): Promise<ImageHeader | undefined> => {
    const read = async (at: number, length: number): Promise<Uint8Array> =>
      bytes.subarray(at, at + length);
    return readImageHeader({ name: file.name, size: bytes.length, read }, undefined).catch(
      () => undefined,
    );
  };
  const header = await readImageHeader(file, undefined).catch(() => undefined);
  if (header === undefined) {
    for (let bit = 0; bit < 8 * start.length; bit++) {
      if ((await headerIn(withBit(start, bit))) !== undefined) return bit;
    }
    return undefined;
  }
  const bits = 8 * header.payloadBytes + 32;
  // From 512 MiB on, several bits have the same effect.
  if (file.size !== header.end + header.payloadBytes || bits >= 2 ** 32) return undefined;
  const rest = new Rest(file, header.end, 0);
  for await (const _chunk of rest);
  const difference = rest.crc ^ header.payloadCrc;
  const back = difference === 0 ? 0 : (bitsFromEnd(difference, bits) ?? 0);
  // The last 32 bits are those of the checksum, which is part of the sound header.
  return back > 32 ? 8 * header.end + bits - back : undefined;
}

function withBit(bytes: Uint8Array, bit: number): Uint8Array {
  return bytes.map((byte, at) => (at === bit >>> 3 ? byte ^ (1 << (bit & 7)) : byte));
}

/** The rest of a file. Each loop goes on where the last one has stopped. */
class Rest implements AsyncIterable<Uint8Array> {
  /** Continued over all that has been read. */
  crc: number;
  readonly #file: ReadableFile;
  #at: number;

  constructor(file: ReadableFile, at: number, crc: number) {
    this.#file = file;
    this.#at = at;
    this.crc = crc;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    const file = this.#file;
    while (this.#at < file.size) {
      const chunk = await file.read(this.#at, Math.min(SLICE_BYTES, file.size - this.#at));
      if (chunk.length === 0) throw new SnapshotDamagedError(file.name, "file is cut short");
      this.#at += chunk.length;
      this.crc = crc32(chunk, this.crc);
      yield chunk;
    }
  }
}

/** What is missing, cut off or in a bad sector reads as zeros. */
function withZeros(disk: Disk): ImageDisk {
  return {
    async open(name) {
      const file = await disk.open(name).catch(ignore("not-found"));
      const read = async (position: number, length: number): Promise<Uint8Array> => {
        const whole = await file?.read(position, length).catch(ignore("io"));
        if (whole?.length === length) return whole;
        const bytes = new Uint8Array(length);
        const end = Math.min(position + length, file?.size ?? 0);
        for (let at = position; at < end; ) {
          const next = Math.min(end, at - (at % SECTOR_BYTES) + SECTOR_BYTES);
          bytes.set((await file?.read(at, next - at).catch(ignore("io"))) ?? [], at - position);
          at = next;
        }
        return bytes;
      };
      return { name, size: file?.size ?? 0, read, close: async () => await file?.close() };
    },
  };
}

function ignore(code: DiskError["code"]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof DiskError && error.code === code)) throw error;
  };
}
