/** etcd's automatic compaction, by age or by a number of revisions. The leader does it. */

import { NotDone } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import { setRepeating } from "../service/host.ts";

/** `retention` is in ms, or in revisions. */
export interface AutoCompaction {
  readonly mode: "periodic" | "revision";
  readonly retention: number;
}

export interface CompactedStore {
  readonly local: { readonly revision: number; readonly compactedRevision: number };
  /** Resolves with false, and does nothing, unless this member leads. */
  compactAsLeader(revision: number): Promise<boolean>;
}

const HOUR_MS = 3_600_000;
/** As in etcd. */
const REVISION_MODE_MS = 300_000;
/** The revision is noted this often in each period. */
const SAMPLES = 10;

/**
 * Calls `onLine` once for each cause of failure, and again only after a compaction has succeeded.
 * Returns the function that stops it.
 */
export function startAutoCompaction(
  store: CompactedStore,
  clock: Pick<Clock, "setTimer">,
  { mode, retention }: AutoCompaction,
  onLine: (line: string) => void,
): () => void {
  const sampleMs = Math.max(1, Math.ceil(Math.min(retention, HOUR_MS) / SAMPLES));
  const samples = [store.local.revision];
  let ticks = 0;
  let isStopped = false;
  const reported = new Set<string>();
  const report = (error: Error): void => {
    // Messages have times and ids in them, which change with each attempt.
    const cause = error instanceof NotDone ? error.reason : error.name;
    if (isStopped || reported.has(cause)) return;
    reported.add(cause);
    onLine(`Automatic compaction has failed, and is retried each period: ${error.message}`);
  };
  const compact = (revision: number): void => {
    if (revision <= store.local.compactedRevision) return;
    store.compactAsLeader(revision).then((isDone) => isDone && reported.clear(), report);
  };
  // Timers are never early, so a count of them is a lower bound for the age of a sample.
  const byAge = (): void => {
    samples.push(store.local.revision);
    if ((samples.length - 1) * sampleMs < retention) return;
    const old = samples.shift() ?? 0;
    if (ticks++ % SAMPLES === 0) compact(old);
  };
  const timer =
    mode === "periodic"
      ? setRepeating(clock, sampleMs, byAge)
      : setRepeating(clock, REVISION_MODE_MS, () => compact(store.local.revision - retention));
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
