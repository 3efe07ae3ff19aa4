/** Writes per second and how long they took: from the test's clients, or else from the leader. */

import type { ClusterView, CommitSecond, TestSecond } from "@holdfast/server";

export type SpeedSecond = TestSecond;

/** Seconds that the charts show. */
export const CHART_SECONDS = 60;
const SECONDS_MAX = 90;

/**
 * Adds the seconds of a view to those known. The test's clients see a write from request to
 * response, so their numbers go first. Leaders keep only their last seconds.
 */
export function rememberSeconds(
  view: ClusterView,
  known: readonly SpeedSecond[],
): readonly SpeedSecond[] {
  const seconds = new Map(known.map((one) => [one.second, one]));
  for (const { status } of view.servers) {
    for (const one of status?.commits ?? []) seconds.set(one.second, fromCommits(one));
  }
  for (const one of view.test?.seconds ?? []) seconds.set(one.second, one);
  return [...seconds.values()].sort((a, b) => a.second - b.second).slice(-SECONDS_MAX);
}

function fromCommits({ second, count, timesMs }: CommitSecond): SpeedSecond {
  return { second, count, halfMs: percentile(timesMs, 0.5), mostMs: percentile(timesMs, 0.99) };
}

/** Upper bound of the bucket that holds the given share of all times. Null without times. */
export function percentile(timesMs: CommitSecond["timesMs"], share: number): number | null {
  const buckets = timesMs.toSorted(([a], [b]) => a - b);
  const total = buckets.reduce((sum, [, count]) => sum + count, 0);
  let seen = 0;
  for (const [boundMs, count] of buckets) {
    seen += count;
    if (seen >= total * share) return boundMs;
  }
  return null;
}
