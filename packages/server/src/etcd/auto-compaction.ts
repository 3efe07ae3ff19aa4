/** etcd's automatic compaction, by age or by a number of revisions. The leader does it. */

/** `retention` is in ms, or in revisions. */
export interface AutoCompaction {
  readonly mode: "periodic" | "revision";
  readonly retention: number;
}

export interface CompactedStore {
  readonly local: { readonly revision: number; readonly compactedRevision: number };
  /** Does nothing unless this member leads. */
  compactAsLeader(revision: number): Promise<unknown>;
}

const HOUR_MS = 3_600_000;
/** As in etcd. */
const REVISION_MODE_MS = 300_000;
/** The revision is noted this often in each period. */
const SAMPLES = 10;

/** Returns the function that stops it. */
export function startAutoCompaction(
  store: CompactedStore,
  { mode, retention }: AutoCompaction,
): () => void {
  const sampleMs = Math.max(1, Math.ceil(Math.min(retention, HOUR_MS) / SAMPLES));
  const samples = [store.local.revision];
  let ticks = 0;
  const compact = (revision: number): void => {
    // After a failure, the next period brings another attempt.
    if (revision > store.local.compactedRevision) store.compactAsLeader(revision).catch(() => {});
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
      ? setInterval(byAge, sampleMs)
      : setInterval(() => compact(store.local.revision - retention), REVISION_MODE_MS);
  return () => clearInterval(timer);
}
