/** Picks planted bugs by the hash of a commit, so that CI comes round to all of them over time. */

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import type { PlantedBug } from "./bug.ts";
import { PLANTED_BUGS } from "./catalogue.ts";

/** The hash of the checkout's commit. Without git it is a constant, so the pick is still fixed. */
export function currentCommit(): string {
  const cwd = new URL(".", import.meta.url);
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { cwd, encoding: "utf8" });
  return status === 0 ? stdout.trim() : "a checkout without git";
}

/** The same commit always gets the same bugs. */
export function pickBugs(commit: string, count: number): readonly PlantedBug[] {
  const ranked = PLANTED_BUGS.map((bug) => {
    const rank = createHash("sha256").update(`${commit} ${bug.name}`).digest("hex");
    return { bug, rank };
  });
  ranked.sort((one, other) => (one.rank < other.rank ? -1 : 1));
  return ranked.slice(0, count).map(({ bug }) => bug);
}
