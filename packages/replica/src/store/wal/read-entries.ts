/**
 * Reads entries from their segments again, a few at a time, for a log that doesn't fit into memory
 * (space-7). A segment may also hold entries that were truncated later. Index and term identify an
 * entry (§5.3), so the reader takes only those that have the term which the log expects.
 */

import type { Entry, Index, Term } from "@holdfast/raft";
import { ByteReader } from "../../bytes/byte-reader.ts";
import type { ReadableFile } from "../../ports.ts";
import { SLICE_BYTES } from "../snapshots/image.ts";
import { WalDamagedError } from "../store-errors.ts";
import { bodiesIn, frameEndIn, viewOf } from "./frame.ts";
import { readRecord } from "./record.ts";
import { type LogFiles, readFile } from "./recovery.ts";
import { HEADER_BYTES_MAX, readHeader } from "./segment-header.ts";
import type { Segment } from "./segments.ts";

/** A log on disk. It may change while it is read. */
export interface EntrySource {
  readonly files: LogFiles;
  /** Oldest first. */
  segments(): readonly Segment[];
  /** 0 if the log doesn't have that entry. */
  termAt(index: Index): Term;
}

/**
 * Yields runs of consecutive entries, starting at `from`. No file stays open between two runs.
 * Throws `WalDamagedError` or a `DiskError`, also if it is asked for more than the log has.
 */
export async function* readEntries(
  source: EntrySource,
  from: Index,
): AsyncGenerator<readonly Entry[], never> {
  for (let next = from; ; ) {
    const segment = source.segments().find(({ lastIndex }) => lastIndex >= next);
    if (segment === undefined) throw new WalDamagedError("log", 0, `entry ${next} is missing`);
    for await (const run of runsIn(source, segment, next)) {
      next += run.length;
      yield run;
    }
  }
}

/** The entry at `index`. Throws like `readEntries`. */
export async function readEntry(source: EntrySource, index: Index): Promise<Entry> {
  const { value } = await readEntries(source, index).next();
  return value[0] as Entry;
}

/**
 * The whole, valid frames from the offset `base` of a segment up to at most `end`: about one slice
 * of them, and at least one. Rejects with `WalDamagedError` or a `DiskError`.
 */
export async function readFrames(
  file: ReadableFile,
  { key, base, end }: { readonly key: number; readonly base: number; readonly end: number },
): Promise<Uint8Array> {
  // A file that was cut short may end before `base`.
  const rest = Math.max(0, end - base);
  // The first record may be longer than what was read.
  for (let length = SLICE_BYTES; ; length *= 2) {
    const bytes = await file.read(base, Math.min(length, rest));
    const valid = validBytes(bytes, base, key);
    if (valid > 0) return bytes.subarray(0, valid);
    if (bytes.length < length) throw new WalDamagedError(file.name, base, "unreadable record");
  }
}

async function* runsIn(
  source: EntrySource,
  segment: Segment,
  from: Index,
): AsyncGenerator<readonly Entry[]> {
  const { files } = source;
  const { name } = segment;
  const header = readHeader(name, await readFile(files, name, HEADER_BYTES_MAX), undefined);
  for (let next = from, base = header.end; next <= segment.lastIndex; ) {
    const file = await files.open(name);
    const place = { key: header.crc, base, end: Math.min(segment.usedBytes, file.size) };
    const frames = await readFrames(file, place).finally(() => file.close());
    base += frames.length;
    const run = runIn(frames, source, next);
    next += run.length;
    if (run.length > 0) yield run;
  }
}

function runIn(frames: Uint8Array, source: EntrySource, from: Index): readonly Entry[] {
  const run: Entry[] = [];
  for (const body of bodiesIn(frames)) {
    for (const entry of readRecord(new ByteReader(body))?.entries ?? []) {
      const { index, term } = entry;
      if (index === from + run.length && term === source.termAt(index)) run.push(entry);
    }
  }
  return run;
}

/** Length of the valid frames at the start of `bytes`, which are at `base` in their segment. */
function validBytes(bytes: Uint8Array, base: number, key: number): number {
  const view = viewOf(bytes);
  let valid = 0;
  for (;;) {
    const end = frameEndIn(bytes, view, valid, { key, offset: base + valid });
    if (end === undefined) return valid;
    valid = end;
  }
}
