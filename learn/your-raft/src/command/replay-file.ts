/**
 * A replay file has a plan, and the version of Go for which the plan holds.
 *
 * A plan refers to places by number, and the numbers shift when the student adds a lock. So the
 * file also names each place by its function, and a replay finds it again by that name.
 */

import { existsSync, readFileSync } from "node:fs";
import { NoVerdict } from "../no-verdict.ts";
import { isPlan, type Plan } from "../world/plan.ts";

/** The contents of a replay file. */
export interface Replay {
  readonly goVersion: string;
  readonly plan: Plan;
  /** The name of the place of each of the plan's pauses. */
  readonly pausedAt: readonly string[];
}

/** Returns the text of the file. */
export function replayText(plan: Plan, goVersion: string, names: readonly string[]): string {
  const pausedAt = plan.pauses.map(({ place }) => names[place] ?? "");
  return `${JSON.stringify({ goVersion, plan, pausedAt } satisfies Replay)}\n`;
}

/** Returns a name, without its extension, under which the text replaces no other saved run. */
export function unusedName(stem: string, text: string): string {
  for (let number = 1; ; number++) {
    const name = number === 1 ? stem : `${stem}_${number}`;
    if (!existsSync(`${name}.json`) || readFileSync(`${name}.json`, "utf8") === text) return name;
  }
}

/** Throws {@link NoVerdict} unless the file is a replay. */
export function readReplay(file: string): Replay {
  let problem = "is not a replay file";
  try {
    const { goVersion, plan, pausedAt } = JSON.parse(readFileSync(file, "utf8").trim());
    if (typeof goVersion === "string" && isPlan(plan) && Array.isArray(pausedAt)) {
      return { goVersion, plan, pausedAt };
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== undefined) problem = `can't be read (${code})`;
  }
  throw new NoVerdict(`${file} ${problem}. Give the your-raft-N.json that a search has written`);
}

/** Returns the plan for today's code, without the pauses whose places are gone. */
export function planFor({ plan, pausedAt }: Replay, names: readonly string[]): Plan {
  const pauses = plan.pauses.map((pause, k) => ({
    ...pause,
    place: names.indexOf(pausedAt[k] ?? ""),
  }));
  return { ...plan, pauses: pauses.filter(({ place }) => place >= 0) };
}
