/**
 * The file in which a member keeps the quotas that its peers have announced, so that it still knows
 * them after a restart while those are away (identity-17). It is only a hint: if it is damaged or
 * can't be written, the member waits for hellos as if it were new. Each row also has the peer's
 * newest format, because release 0.11 reads the same layout.
 * Layout: docs/internals/disk-format.md, "Formats of peers".
 */

import type { NodeId } from "@holdfast/raft";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import type { Disk, DiskFile } from "../ports.ts";
import { endsWithCrc, ignoreDiskError, openHint } from "./applied-file.ts";

const MAGIC = "HFP1";
/** One sector holds at least 19 peers. A write within it is atomic and needs no space. */
const SECTOR_BYTES = 512;

type Row = readonly [newest: number, quotaBytes: number, memoryQuotaBytes: number];

export class FormatsFile {
  readonly #storeId: number;
  readonly #start: number;
  #rows = new Map<NodeId, Row>();
  #file: DiskFile | undefined;
  #synced: Promise<unknown> | undefined;

  /** `start` is the number of the start that is about to begin. */
  constructor(storeId: number, start: number) {
    this.#storeId = storeId;
    this.#start = start;
  }

  /** Carries what the last start knew of these members over to this start. */
  async open(disk: Disk, members: readonly NodeId[]): Promise<void> {
    const { file, bytes } = await openHint(disk, "peers.dat");
    this.#file = file;
    this.#rows = new Map(this.#decode(bytes).filter(([id]) => members.includes(id)));
    if (this.#rows.size > 0) await this.#write().catch(ignoreDiskError);
  }

  newestOf(id: NodeId): number | undefined {
    return this.#rows.get(id)?.[0];
  }

  /** Each is 0 unless one was noted. */
  quotasOf(id: NodeId): readonly [number, number] {
    const [, all = 0, inMemory = 0] = this.#rows.get(id) ?? [];
    return [all, inMemory];
  }

  note(id: NodeId, newest: number, quotas: readonly [number, number] = this.quotasOf(id)): void {
    const row = [newest, ...quotas] as const;
    if (this.#rows.get(id)?.join() === row.join()) return;
    this.#rows.set(id, row);
    this.#synced = Promise.all([this.#synced, this.#write().catch(ignoreDiskError)]);
  }

  async close(): Promise<void> {
    await this.#synced;
    await this.#file?.close().catch(ignoreDiskError);
  }

  async #write(): Promise<void> {
    const writer = new ByteWriter(SECTOR_BYTES);
    writer.ascii(MAGIC);
    const fields = [this.#storeId, this.#start, this.#rows.size, ...[...this.#rows].flat(2)];
    for (const field of fields) writer.count(field);
    writer.u32(writer.crc32(0, 0));
    while (writer.length < SECTOR_BYTES) writer.byte(0);
    this.#file?.write(0, writer.view());
    await this.#file?.sync();
  }

  #decode(bytes: Uint8Array): readonly (readonly [NodeId, Row])[] {
    const reader = new ByteReader(bytes);
    if (reader.ascii(MAGIC.length) !== MAGIC || reader.count() !== this.#storeId) return [];
    // Earlier releases leave the file alone. If one has run since, peers may have gone back too.
    if (reader.count() < this.#start - 1) return [];
    const length = Math.min(reader.count(), bytes.length);
    const next = (): number => reader.count();
    const all = Array.from({ length }, () => [next(), [next(), next(), next()]] as const);
    return endsWithCrc(reader, bytes) ? all : [];
  }
}
