/** Finds the first difference between two runs of a plan. */

import type { Observer } from "./engine.ts";
import type { RunResult } from "./job.ts";

/** Number of events to compare; more need too much memory. */
const LINES_MAX = 1_000_000;

/** Runs a plan twice and describes the first event that differs, if there is one this time. */
export async function firstDifference(
  run: (observer: Observer) => Promise<RunResult>,
): Promise<string> {
  const lines: string[] = [];
  await run({
    record: (line) => {
      if (lines.length < LINES_MAX) lines.push(line);
    },
  });
  let at = 0;
  let found: string | undefined;
  await run({
    record: (line) => {
      if (found === undefined && at < lines.length && line !== lines[at]) found = line;
      if (found === undefined) at++;
    },
  });
  if (found !== undefined)
    return `event ${at} is ${lines[at]} in one run and ${found} in the other`;
  if (at < lines.length) return `the second run ends after ${at} equal events`;
  return at === 0 ? "nothing was recorded" : `the first ${at} events are equal`;
}
