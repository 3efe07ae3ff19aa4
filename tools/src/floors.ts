/** Minimum counts for the checks, so that none passes because it looked at nothing. */

import { readFileSync } from "node:fs";
import path from "node:path";
import type { Tier } from "./test-files.ts";

export interface Floors {
  readonly quickTests: number;
  readonly slowTests: number;
  readonly longTests: number;
  readonly tidyFiles: number;
  readonly citations: number;
  readonly errorCodes: number;
  readonly scenarioTests: number;
}

/** Reads `tools/floors.json`. */
export function readFloors(root: string): Floors {
  return JSON.parse(readFileSync(path.join(root, "tools", "floors.json"), "utf8"));
}

/**
 * Says what is wrong if a tier had `count` tests; undefined if nothing is. In CI its floor has to
 * grow with it, so that the loss of a twentieth is always noticed.
 */
export function floorFault(
  floors: Floors,
  tier: Tier,
  count: number,
  isCi: boolean,
): string | undefined {
  const name = `${tier}Tests` as const;
  const floor = floors[name];
  if (count < floor) return `${count} ${tier} tests ran, expected at least ${floor}`;
  if (!isCi || count - count / 20 < floor) return undefined;
  const raised = Math.floor(0.99 * count);
  return `${count} ${tier} tests ran: raise ${name} in tools/floors.json to ${raised}`;
}
