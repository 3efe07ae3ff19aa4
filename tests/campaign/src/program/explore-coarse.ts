/** `npm run explore -- --coarse`: searches changes of members, hand-overs, reads and snapshots. */

import { spawnSync } from "node:child_process";
import type { Command, Settings } from "@holdfast/cli";
import { EXIT_FAILED, printLine, UsageError, wholeNumber } from "@holdfast/cli";
import { type CoarsePlan, searchCoarsely } from "@holdfast/explorer";
import { plantedBug } from "../bugs/catalogue.ts";
import { plantingFlag } from "../bugs/covering-test.ts";

const SERVERS_MAX = 6;
/** Set in the process that has a planted bug, so that it doesn't start another one. */
const PLANTED = "HOLDFAST_PLANTED_BUG";

export const exploreCoarse: Command = {
  call: "npm run explore -- --coarse",
  summary: "Search histories with changes of members, hand-overs, reads, snapshots and crashes",
  flags: [
    { name: "voters", value: "N", help: "Voters at the start (default 5)" },
    { name: "spares", value: "N", help: "Further servers that can be added (default 0)" },
    { name: "cost", value: "N", help: "Try all histories up to this cost (default 4)" },
    { name: "walks", value: "N", help: "Instead, draw this many clusters and histories at random" },
    { name: "seed", value: "N", help: "Seed of the first walk (default 1)" },
    { name: "seconds", value: "N", help: "Stop after this time (default: no limit)" },
    { name: "bug", value: "NAME", help: "Plant this bug of npm run sim -- --bugs in the core" },
  ],
  examples: [
    "npm run explore -- --coarse --voters 3 --spares 1",
    "npm run explore -- --coarse --bug late-vote-for-new-members",
    "npm run explore -- --coarse --walks 10000",
  ],
  async run(settings) {
    const plan = readPlan(settings);
    const seconds = wholeNumber(settings, "seconds", { fallback: 1e7, min: 1, max: 1e7 });
    const bug = settings.get("bug");
    if (bug !== undefined && process.env[PLANTED] !== bug) return runWithBug(bug);
    const startedAt = performance.now();
    const elapsed = (): number => (performance.now() - startedAt) / 1000;
    const { moves, completed, finding } = searchCoarsely(plan, () => elapsed() >= seconds);
    const done = "cost" in plan ? `all histories up to cost ${completed}` : `${completed} walks`;
    printLine(`passed    ${done}\nmoves     ${moves} checked in ${elapsed().toFixed(1)} s`);
    printLine(`violated  ${finding?.violation ?? "nothing"}`);
    if (finding === undefined) return 0;
    if ("seed" in plan) printLine(`repeat    --walks 1 --seed ${plan.seed + completed}`);
    for (const line of finding.story) printLine(line);
    return EXIT_FAILED;
  },
};

function readPlan(settings: Settings): CoarsePlan {
  const read = (name: string, fallback: number, min: number, max: number): number =>
    wholeNumber(settings, name, { fallback, min, max });
  if (settings.has("walks")) {
    const unused = ["voters", "spares", "cost"].find((name) => settings.has(name));
    if (unused !== undefined)
      throw new UsageError(`Leave out --${unused}: each walk draws its own`);
    return { walks: read("walks", 1, 1, 1e9), seed: read("seed", 1, 0, 2 ** 32) };
  }
  if (settings.has("seed")) throw new UsageError("--seed needs --walks");
  const voters = read("voters", 5, 1, SERVERS_MAX);
  return {
    voters,
    spares: read("spares", 0, 0, SERVERS_MAX - voters),
    cost: read("cost", 4, 1, 9),
  };
}

/** Repeats this command in a new process, because this one has already loaded the core. */
function runWithBug(name: string): number {
  const bug = plantedBug(name);
  if (bug === undefined) throw new UsageError(`No planted bug is called ${name}`);
  if (!bug.changes.every(({ file }) => file.startsWith("raft/"))) {
    throw new UsageError(`${name} is not in the core: hunt it with npm run sim -- --bug ${name}`);
  }
  const args = [plantingFlag(bug), ...process.argv.slice(1)];
  const env = { ...process.env, [PLANTED]: name };
  return spawnSync(process.execPath, args, { env, stdio: "inherit" }).status ?? EXIT_FAILED;
}
