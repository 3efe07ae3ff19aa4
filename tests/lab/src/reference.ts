/** The reference figures, which are those of a Go solution from spring 2022. */

/** One row of the reference table. */
export interface ReferenceRow {
  readonly seconds: number;
  readonly calls: number;
  readonly bytes: number;
  readonly commits: number;
}

/** The sum of the 25 rows before they were rounded. */
export const REFERENCE_SUM_SECONDS = 497.5;

/** The project's goal for the sum. */
export const GOAL_SUM_SECONDS = 300;

// Seconds, calls, bytes, commits; the first line is the course's test 1.
const ROWS: readonly (readonly [number, number, number, number])[] = [
  [3.1, 59, 16106, 0],
  [4.5, 155, 28011, 0],
  [5.4, 767, 133311, 0],
  [0.9, 16, 4320, 3],
  [2.5, 47, 113548, 11],
  [6.0, 145, 36702, 8],
  [3.6, 264, 48573, 3],
  [0.7, 12, 3236, 6],
  [6.1, 206, 48674, 4],
  [26.9, 5161, 4229011, 102],
  [2.4, 47, 13426, 12],
  [5.8, 122, 31986, 7],
  [18.0, 1287, 244766, 16],
  [2.1, 41, 9575, 4],
  [27.6, 956, 188311, 8],
  [5.4, 268, 87648, 246],
  [34.5, 7867, 18847875, 414],
  [16.2, 940, 630034, 242],
  [16.2, 1038, 439758, 341],
  [6.9, 136, 48034, 234],
  [80.3, 1886, 763573, 349],
  [86.8, 2384, 848912, 312],
  [36.6, 852, 546126, 307],
  [68.0, 1863, 902888, 348],
  [31.0, 684, 183902, 60],
];

/** Undefined for scenarios that are not in the table. */
export function referenceRow(number: number): ReferenceRow | undefined {
  const row = ROWS[number - 1];
  if (row === undefined) return undefined;
  const [seconds, calls, bytes, commits] = row;
  return { seconds, calls, bytes, commits };
}
