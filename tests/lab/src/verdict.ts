/** Compares the figures of a row with those of the reference. */

import type { Figures } from "./harness.ts";
import { type ReferenceRow, referenceRow } from "./reference.ts";

export type Mark = "better" | "tie" | "worse";

export interface Verdict {
  readonly time: Mark;
  /** Calls, or calls per commit in the churn rows. */
  readonly calls: Mark;
  /** Bytes, compared to a quarter of the reference's. In the churn rows, bytes per commit. */
  readonly bytes: Mark;
  /** Only in the churn rows. Elsewhere the scenario decides how much is committed. */
  readonly commits: Mark | undefined;
}

/** Times this close are a tie, because the harness's sleeps vary by as much. */
export const TIME_BAND = { share: 0.03, seconds: 0.15 } as const;

/** Numbers of calls this close are a tie. */
export const CALLS_BAND = { share: 0.05, calls: 2 } as const;

/** The goal for bytes, as a share of the reference's. */
export const BYTES_SHARE = 0.25;

/**
 * The goal for the row "RPC byte count", in bytes. It sends 10 x 5,000 bytes to two followers,
 * which no encoding can make smaller.
 */
export const PAYLOAD_BYTES_GOAL = 101_500;

const PAYLOAD_ROW = 5;

/** Rows where clients commit as much as they can. */
const CHURN_ROWS: ReadonlySet<number> = new Set([18, 19]);

/** Undefined for scenarios that are not in the reference table. */
export function judge(number: number, figures: Figures): Verdict | undefined {
  const reference = referenceRow(number);
  if (reference === undefined) return undefined;
  const isChurn = CHURN_ROWS.has(number);
  // A run without commits counts as one with a single commit.
  const scale = isChurn ? reference.commits / Math.max(1, figures.commits) : 1;
  return {
    time: compare(figures.ms / 1000, reference.seconds, timeBand(reference)),
    calls: compare(figures.calls * scale, reference.calls, callsBand(reference)),
    bytes: figures.bytes * scale <= bytesGoal(number, reference) ? "better" : "worse",
    commits: isChurn ? compare(-figures.commits, -reference.commits, 0) : undefined,
  };
}

/** The most bytes that count as better. */
function bytesGoal(number: number, reference: ReferenceRow): number {
  return number === PAYLOAD_ROW ? PAYLOAD_BYTES_GOAL : reference.bytes * BYTES_SHARE;
}

/** True if even a perfect Raft could not be judged faster than the reference. */
export function isFloorBound(number: number, figures: Figures): boolean {
  const reference = referenceRow(number);
  return (
    reference !== undefined && figures.floorMs / 1000 > reference.seconds - timeBand(reference)
  );
}

/** Less is better. */
function compare(value: number, reference: number, band: number): Mark {
  if (value < reference - band) return "better";
  return value <= reference + band ? "tie" : "worse";
}

function timeBand({ seconds }: ReferenceRow): number {
  return Math.max(TIME_BAND.seconds, TIME_BAND.share * seconds);
}

function callsBand({ calls }: ReferenceRow): number {
  return Math.max(CALLS_BAND.calls, CALLS_BAND.share * calls);
}
