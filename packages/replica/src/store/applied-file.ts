/**
 * The file in which a node notes how far it has applied its log (local-reads-1). It is only a hint:
 * it is hardly ever synced while the node runs, and a node works without it.
 * Layout: docs/internals/disk-format.md, "Applied entries".
 */

import type { Index, Term } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import type { Position } from "../basics/machine.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { crc32 } from "../bytes/crc32.ts";
import { DiskFailedError } from "../errors.ts";
import { type Disk, DiskError, type DiskFile, isFull } from "../ports.ts";

export const APPLIED_NAME = "applied.dat";
const MAGIC = "HFAP";
const VERSION = 1;
const IDLE_MAGIC = "HFIS";
/** The note never grows, so a full disk doesn't matter, and it fits into one sector. */
const NOTE_BYTES = 64;
/** The note ends with the disk's `boot`, or with 0 if no later note can have been lost. */
const BOOT_AT = NOTE_BYTES - 4;
/** The longest count, and a checksum. */
const TERM_BYTES_MAX = 12;
const PADDING = new Uint8Array(BOOT_AT);

export interface AppliedNote {
  /**
   * The start of the node that wrote it. It is 0 if the state had not caught up with the cluster,
   * and reads as 0 if a power failure may have taken a later note.
   */
  readonly start: number;
  /** The last entry that was applied. It may have been lost from the local log in a crash. */
  readonly applied: Position;
  /** The last applied entry that was durable in the local log. */
  readonly durable: Position;
  /**
   * The term of the node, if its log didn't have that term on disk yet (local-reads-4). Otherwise
   * 0, as in all notes of versions up to 0.9.
   */
  readonly term: Term;
}

/** For a machine with `position`: no entry after `lastCommand` up to `upTo` was a command. */
export interface IdleSpan {
  readonly lastCommand: Index;
  readonly upTo: Position;
}

export class AppliedFile {
  /** What the file held at the start; undefined if nothing that can be used. */
  readonly found: AppliedNote | undefined;
  /** What followed the note at the start: see `MachineStart.record`. */
  readonly record: Uint8Array;
  readonly #storeId: number;
  readonly #writer = new ByteWriter(NOTE_BYTES);
  #file: DiskFile | undefined;
  #boot: number;
  #last: AppliedNote | undefined;
  /** The first error of a write, unless the disk was merely full. */
  #failure: unknown;

  private constructor(
    storeId: number,
    boot: number,
    file: DiskFile | undefined,
    bytes: Uint8Array,
  ) {
    this.#storeId = storeId;
    this.#boot = boot;
    this.#file = file;
    this.found = decode(bytes, storeId, boot);
    this.record = bytes.subarray(NOTE_BYTES);
  }

  /** Opens or creates the file. If the disk fails, nothing is noted until the next start. */
  static async open(disk: Disk, storeId: number): Promise<AppliedFile> {
    const { file, bytes } = await openHint(disk, APPLIED_NAME);
    return new AppliedFile(storeId, disk.boot ?? 0, file, bytes);
  }

  /** Survives the end of the process at once, and a power failure some time later. */
  write(note: AppliedNote): void {
    const { start, applied, durable, term: unsavedTerm } = note;
    this.#last = note;
    const writer = this.#writer;
    writer.reset();
    writer.ascii(MAGIC);
    writer.byte(VERSION);
    writer.count(this.#storeId);
    writer.count(start);
    for (const { index, term } of [applied, durable]) {
      writer.count(index);
      writer.count(term);
    }
    writer.u32(writer.crc32(0, 0));
    // Versions up to 0.9 stop reading here. The term fits unless the numbers are huge.
    if (unsavedTerm > 0 && writer.length + TERM_BYTES_MAX <= BOOT_AT) {
      writer.count(unsavedTerm);
      writer.u32(writer.crc32(0, 0));
    }
    writer.raw(PADDING.subarray(writer.length));
    writer.u32(this.#boot);
    this.#writeAt(0, writer.view());
  }

  /**
   * Makes the last note survive a power failure. Rejects with `DiskError`, unless the disk is
   * merely full: then the log waits for a snapshot, and the snapshot for this call.
   */
  async sync(): Promise<void> {
    await this.#file?.sync().catch((error) => this.#failed(error));
    if (this.#failure !== undefined) throw this.#failure;
  }

  writeRecord(bytes: Uint8Array): void {
    this.#writeAt(NOTE_BYTES, bytes);
  }

  /** What `writeIdleSpan` was given last before this start; undefined if that is lost. */
  get idleSpan(): IdleSpan | undefined {
    const reader = new ByteReader(this.record);
    if (reader.ascii(IDLE_MAGIC.length) !== IDLE_MAGIC) return undefined;
    if (reader.count() !== this.#storeId) return undefined;
    const [lastCommand, index, term] = [reader.count(), reader.count(), reader.count()];
    return endsWithCrc(reader, this.record) ? { lastCommand, upTo: { index, term } } : undefined;
  }

  /** It takes the place of the record, which a machine with `position` doesn't have. */
  writeIdleSpan({ lastCommand, upTo }: IdleSpan): void {
    const writer = this.#writer;
    writer.reset();
    writer.ascii(IDLE_MAGIC);
    for (const field of [this.#storeId, lastCommand, upTo.index, upTo.term]) writer.count(field);
    writer.u32(writer.crc32(0, 0));
    this.writeRecord(writer.view());
  }

  /** With `sync`, it resolves with the error if the disk has failed, and isn't merely full. */
  async close({ sync }: { readonly sync: boolean }): Promise<DiskFailedError | undefined> {
    this.#boot = 0;
    if (this.#last !== undefined) this.write(this.#last);
    const file = this.#file;
    this.#file = undefined;
    if (sync) await file?.sync().catch((error) => this.#failed(error));
    await file?.close().catch(ignoreDiskError);
    // A disk that is already closed hasn't failed.
    if (!sync || !this.#failure || Object(this.#failure).code === "closed") return undefined;
    return new DiskFailedError(`syncing ${APPLIED_NAME}`, this.#failure);
  }

  #writeAt(position: number, bytes: Uint8Array): void {
    try {
      this.#file?.write(position, bytes);
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    ignoreDiskError(error);
    if (!isFull(error)) this.#failure ??= error;
  }
}

/** The last entry that the note shows to have been durable in the log, or 0. Changes nothing. */
export async function notedAsDurable(disk: Disk, storeId: number): Promise<Index> {
  try {
    const file = await disk.open(APPLIED_NAME);
    const bytes = await file.read(0, Math.min(file.size, NOTE_BYTES)).finally(() => file.close());
    return decode(bytes, storeId, 0)?.durable.index ?? 0;
  } catch (error) {
    ignoreDiskError(error);
    return 0;
  }
}

/** Opens or creates a file that a node can do without. If the disk fails, it reads as empty. */
export async function openHint(
  disk: Disk,
  name: string,
): Promise<{ readonly file: DiskFile | undefined; readonly bytes: Uint8Array }> {
  let file: DiskFile | undefined;
  try {
    file = await ((await disk.list()).includes(name) ? disk.open(name) : disk.create(name));
    return { file, bytes: await file.read(0, file.size) };
  } catch (error) {
    ignoreDiskError(error);
    return { file, bytes: EMPTY };
  }
}

function decode(bytes: Uint8Array, storeId: number, boot: number): AppliedNote | undefined {
  const reader = new ByteReader(bytes);
  if (reader.ascii(MAGIC.length) !== MAGIC || reader.byte() !== VERSION) return undefined;
  if (reader.count() !== storeId) return undefined;
  const position = (): Position => ({ index: reader.count(), term: reader.count() });
  const note = { start: reader.count(), applied: position(), durable: position() };
  if (!endsWithCrc(reader, bytes)) return undefined;
  if (![0, boot].includes(new ByteReader(bytes.subarray(BOOT_AT)).u32())) note.start = 0;
  const term = reader.count();
  return { ...note, term: endsWithCrc(reader, bytes) ? term : 0 };
}

export function endsWithCrc(reader: ByteReader, bytes: Uint8Array): boolean {
  const end = reader.offset;
  return reader.u32() === crc32(bytes, 0, 0, end) && reader.ok;
}

/** A disk that fails stops the node at the next write to its log. */
export function ignoreDiskError(error: unknown): void {
  if (!(error instanceof DiskError)) throw error;
}
