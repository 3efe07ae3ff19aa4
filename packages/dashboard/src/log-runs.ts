/**
 * Compares logs by their runs of terms. If the entries at an index have the same term, the logs are
 * equal up to there (§5.3).
 */

import type { LogPage, TermRun } from "@holdfast/server";

type Runs = Pick<LogPage, "first" | "last" | "runs">;

/** Term of the entry at `index`, or 0 if `runs` begin later. */
export function termAt(runs: readonly TermRun[], index: number): number {
  return runs.findLast((run) => run.first <= index)?.term ?? 0;
}

/** The log that a candidate would need to win against the others: last term first, then length. */
export function isNewer(log: Runs, other: Runs): boolean {
  const term = log.runs.at(-1)?.term ?? 0;
  const otherTerm = other.runs.at(-1)?.term ?? 0;
  return term === otherTerm ? log.last > other.last : term > otherTerm;
}

/** Last index up to which `log` is equal to `reference`. Entries in snapshots count as equal. */
export function matchingEnd(log: Runs, reference: Runs): number {
  let end = Math.min(log.last, reference.last);
  while (end >= Math.max(log.first, reference.first)) {
    const own = log.runs.findLast((run) => run.first <= end);
    const other = reference.runs.findLast((run) => run.first <= end);
    if (own === undefined || other === undefined || own.term === other.term) return end;
    // No entry of the higher term is in the other log, so skip all of its run.
    end = (own.term > other.term ? own : other).first - 1;
  }
  return end;
}
