/**
 * On a full disk, the log drops entries before the core has compacted them (space-2). These
 * functions keep the core's later writes consistent with that.
 */

import type { Index } from "@holdfast/raft";
import { isEmpty, type WalRecord } from "./record.ts";

/** The record needs a log that begins before this index. Infinity if it only appends. */
export function firstChangedBy({ reset, truncateFrom }: WalRecord): Index {
  if (reset !== undefined) return reset.index + 1;
  return truncateFrom === 0 ? Number.POSITIVE_INFINITY : truncateFrom;
}

/** Leaves out the compactions that would move the start of the log back to before `start`. */
export function withoutCompactionsBefore(
  start: Index,
  records: readonly WalRecord[],
): readonly WalRecord[] {
  if (start === 0) return records;
  const isOutdated = ({ compact }: WalRecord): boolean => (compact?.index ?? start) < start;
  if (!records.some(isOutdated)) return records;
  return records
    .map((record) => (isOutdated(record) ? { ...record, compact: undefined } : record))
    .filter((record) => !isEmpty(record));
}
