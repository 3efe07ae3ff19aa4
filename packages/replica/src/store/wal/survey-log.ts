/** Checks a log of any length for operators' tools, without changing anything. */

import type { HardState } from "@holdfast/raft";
import { KeptEntries, NONE_KEPT } from "./kept-entries.ts";
import { readReadable } from "./open-wal.ts";
import { readEntries } from "./read-entries.ts";
import type { LogPoint } from "./record.ts";
import type { LogFiles } from "./recovery.ts";
import { Replay } from "./replay.ts";
import type { StoreIdentity } from "./segment-header.ts";
import { StoredEntries } from "./stored-entries.ts";

/** The term before the first entry if older segments are missing. It matches no position. */
const UNKNOWN_TERM = -1;

/** A log as far as it can be read. */
export interface SurveyedLog {
  readonly hardState: HardState;
  /** The log begins after this position. Its entries begin later if older segments are missing. */
  readonly start: LogPoint;
  readonly entries: StoredEntries;
  /** See `Recovered`. */
  readonly tornBytes: number;
}

/** Like `readLog`, but the entries stay on `files`, which must not change while they are used. */
export async function surveyLog(
  files: LogFiles,
  identity: StoreIdentity | undefined,
): Promise<{ readonly log: SurveyedLog | undefined; readonly problem: unknown }> {
  const replay = new Replay(undefined, new KeptEntries(0, NONE_KEPT));
  const { read, tornBytes, problem } = await readReadable(files, identity, replay);
  if (read === undefined) return { log: undefined, problem };
  const { extent, outline, segments } = read;
  const { hardState, start, first, last, isWhole } = extent;
  const source = { files, segments: () => segments, termAt: outline.termAt.bind(outline) };
  const base = isWhole || first > last ? start : { index: first - 1, term: UNKNOWN_TERM };
  const entries = new StoredEntries(base, first > last ? 0 : last, outline, (from) =>
    readEntries(source, from),
  );
  return { log: { hardState, start, entries, tornBytes }, problem };
}
