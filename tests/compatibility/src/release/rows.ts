/**
 * What a release must pass: the other commands of this repository. They are cut into steps, so that
 * a run that was stopped can be resumed.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DEFAULT_ENGINE } from "@holdfast/campaign/bugs/bug";
import { PLANTED_BUGS } from "@holdfast/campaign/bugs/catalogue";
import { MARKS_FROM, WORLDS, type World } from "@holdfast/campaign/worlds";
import { PREVIOUS_RELEASE, WORKING_TREE } from "../checkout.ts";
import { SUITES } from "../consumers/consumers.ts";
import { RUNS } from "../upgrade/upgrade.ts";
import type { Counts } from "./journal.ts";
import type { Row, Step } from "./steps.ts";

export interface Seeds {
  readonly from: number;
  /** In all worlds together. The recipes that no seed draws by itself come on top. */
  readonly count: number;
  /** Gets the results of campaigns. */
  readonly dir: string;
}

const PROGRAMS = {
  sim: ["tests/campaign/dist/src/main.js", "sim"],
  explore: ["tests/campaign/dist/src/main.js", "explore"],
  soak: ["tests/campaign/dist/src/main.js", "soak"],
  upgrade: ["tests/compatibility/dist/src/main.js", "upgrade"],
  consumers: ["tests/compatibility/dist/src/main.js", "consumers"],
  lab: ["tests/lab/dist/src/main.js"],
  bench: ["bench/dist/main.js"],
  "test:long": ["tools/dist/src/test.js", "long"],
  "test:site": ["tools/bootstrap.mjs", "test:site"],
  "test:on": ["tools/dist/src/test-on-node.js"],
} as const;

/** No core is free for parallel garbage collection, and much inlining doesn't pay off in a step. */
const SIM_V8_FLAGS = [
  "--single-threaded-gc",
  "--min-semi-space-size=16",
  "--initial-old-space-size=256",
  "--no-flush-bytecode",
  "--max-inlined-bytecode-size=100",
  "--max-inlined-bytecode-size-cumulative=200",
];

/** The new seeds that a release must pass. They are enough for each world to reach its marks. */
export const RELEASE_SEEDS: number = MARKS_FROM * WORLDS.length;
/** In its first minute, a step spends up to half of its CPU time in the JIT compiler. */
const SEEDS_PER_STEP = 1000;
const RECIPE_SHARE = 1 / 250;
const BUGS_PER_STEP = 12;
const COURSE_SEEDS = 1000;
const COURSE_SEEDS_PER_STEP = 100;
const NODE_VERSIONS = [20, 22, 24, 26];

export function releaseRows(seeds: Seeds): readonly Row[] {
  const consumers = Object.keys(SUITES).map((name) => stepOf("consumers", name));
  const kills = { ...stepOf("bench", "kills"), count: counter(/was lost in (\d+) kills/) };
  const soak = { ...stepOf("soak", ""), count: counter(/([\d,]+) requests.*none failed/) };
  return [
    ...WORLDS.map((world) => seedRow(world, seeds)),
    recipeRow(seeds),
    keptRow(),
    courseRow(seeds),
    exploreRow(seeds),
    ...WORLDS.map(bugRow),
    testRow("long"),
    testRow("site"),
    ...NODE_VERSIONS.map(nodeRow),
    { name: "consumers", unit: "suites", lane: "real", steps: consumers },
    upgradeRow(PREVIOUS_RELEASE),
    { name: "kills", unit: "kills", lane: "real", steps: [kills] },
    { name: "soak", unit: "requests", lane: "soak", steps: [soak] },
  ];
}

function stepOf(command: keyof typeof PROGRAMS, flags: string): Step {
  const [file, ...before] = PROGRAMS[command];
  const words = flags.split(" ").filter((word) => word !== "");
  const name = ["npm run", command, "--", ...words].join(" ");
  return {
    name,
    args: [
      ...(command === "sim" || command === "lab" ? SIM_V8_FLAGS : []),
      join(WORKING_TREE, file),
      ...before,
      ...words,
    ],
  };
}

/** The pattern captures how many have passed, and optionally of how many. */
function counter(pattern: RegExp): (output: string) => Counts {
  return (output) => {
    const [, ...found] = pattern.exec(output) ?? assert.fail(`The output lacks ${pattern}`);
    const [passed = 0, all = passed] = found.map((text) => Number(text.replaceAll(",", "")));
    return { passed, failed: all - passed };
  };
}

function nameOf({ flag }: World): string {
  return flag ?? "replicas";
}

function seedRow(world: World, seeds: Seeds): Row {
  const all = Math.ceil(seeds.count / WORLDS.length);
  const steps = Array.from({ length: Math.ceil(all / SEEDS_PER_STEP) }, (_, at) => {
    const before = at * SEEDS_PER_STEP;
    const count = Math.min(SEEDS_PER_STEP, all - before);
    return campaignStep(world, { ...seeds, from: seeds.from + before, count });
  });
  return {
    name: `seeds/${nameOf(world)}`,
    unit: "seeds",
    lane: "simulated",
    steps,
    ...(all >= MARKS_FROM
      ? { demandsMarks: true }
      : { shortfall: `${fewerSeeds(all, MARKS_FROM)} and no check of marks` }),
  };
}

function fewerSeeds(count: number, demanded: number): string {
  return `only ${count.toLocaleString("en-US")} of ${demanded.toLocaleString("en-US")} seeds`;
}

function keptRow(): Row {
  const text = readFileSync(join(WORKING_TREE, "tests/campaign/kept-seeds.txt"), "utf8");
  const lines = text.split("\n").map((line) => line.replace(/#.*/, "").trim());
  const steps = lines
    .filter((line) => line !== "")
    .map((line) => {
      const [, command, flags = ""] = /^(sim|lab) (.*)/.exec(line) ?? assert.fail(line);
      return command === "lab"
        ? stepOf("lab", flags)
        : stepOf("sim", `${flags} --brief --limit 900`);
    });
  return { name: "seeds/kept", unit: "seeds", lane: "simulated", steps };
}

function courseRow({ from }: Seeds): Row {
  const steps = Array.from({ length: COURSE_SEEDS / COURSE_SEEDS_PER_STEP }, (_, at) => {
    const seed = from + at * COURSE_SEEDS_PER_STEP;
    const step = stepOf("lab", `--seed ${seed} --repeat ${COURSE_SEEDS_PER_STEP} --jobs 1`);
    return { ...step, count: counter(/^(\d+) of (\d+) runs passed/m) };
  });
  return { name: "course", unit: "runs", lane: "simulated", steps };
}

/** The coarse search of the core, for ten minutes in all. */
function exploreRow({ from }: Seeds): Row {
  const searches = [
    "--voters 5 --cost 5 --seconds 150",
    "--voters 3 --spares 1 --cost 5 --seconds 150",
    `--walks 1000000 --seed ${from} --seconds 300`,
  ];
  const steps = searches.map((flags) => stepOf("explore", `--coarse ${flags}`));
  return { name: "explore", unit: "searches", lane: "simulated", steps };
}

function recipeRow(seeds: Seeds): Row {
  const share = { ...seeds, count: Math.ceil(seeds.count * RECIPE_SHARE) };
  const steps = WORLDS.flatMap((world) =>
    (world.recipes ?? []).map((recipe) => campaignStep(world, share, recipe)),
  );
  const row: Row = { name: "seeds/recipes", unit: "seeds", lane: "simulated", steps };
  const demanded = Math.ceil(RELEASE_SEEDS * RECIPE_SHARE);
  if (share.count >= demanded) return row;
  return { ...row, shortfall: `${fewerSeeds(share.count, demanded)} for each recipe` };
}

function campaignStep(world: World, { from, count, dir }: Seeds, recipe?: string): Step {
  const choice = `${world.flag ? `--${world.flag}` : ""} ${recipe ? `--recipe ${recipe}` : ""}`;
  const { name, args } = stepOf("sim", `${choice} --from ${from} --seeds ${count}`);
  const json = join(dir, `${nameOf(world)}-${recipe ?? "any"}-${from}-${count}.ndjson`);
  return {
    name,
    // The limit is long, because real servers may leave a simulation little CPU time.
    args: [...args, "--workers=1", "--limit=900", "--keep-going=20", `--resume=${json}`],
    progressFile: json,
    async count() {
      const lines = readFileSync(json, "utf8").trim().split("\n");
      const runs = lines.map(
        (line) => JSON.parse(line) as { wallMs: number; failure?: object; marks?: string[] },
      );
      const reached = new Set(runs.flatMap((run) => run.marks ?? []));
      const marks: readonly string[] = (await import(world.engine)).engine.marks;
      const failed = runs.filter(({ failure }) => failure !== undefined).length;
      return {
        passed: runs.length - failed,
        failed,
        seconds: Math.round(runs.reduce((sum, run) => sum + run.wallMs, 0) / 1000),
        missed: marks.filter((one) => !reached.has(one)),
      };
    },
  };
}

function bugRow(world: World): Row {
  const names = PLANTED_BUGS.filter(({ engine = DEFAULT_ENGINE }) =>
    world.engine.endsWith(`/${engine}`),
  ).map(({ name }) => name);
  const steps = Array.from({ length: Math.ceil(names.length / BUGS_PER_STEP) }, (_, at) => {
    const some = names.slice(at * BUGS_PER_STEP, (at + 1) * BUGS_PER_STEP);
    const step = stepOf("sim", `--bug ${some.join(",")} --remember --workers 1`);
    return { ...step, count: counter(/^(\d+) of (\d+) bugs found/m) };
  });
  return { name: `bugs/${nameOf(world)}`, unit: "bugs found", lane: "simulated", steps };
}

function testsIn(output: string): Counts {
  const last = [...output.matchAll(/^(\d+) passed, (\d+) failed/gm)].at(-1);
  const [, passed, failed] = last ?? assert.fail("The output lacks the counts");
  return { passed: Number(passed), failed: Number(failed) };
}

/** Tests that take too long for CI. */
function testRow(name: "long" | "site"): Row {
  const step = { ...stepOf(`test:${name}`, ""), count: testsIn };
  return { name, unit: "tests", lane: "real", steps: [step] };
}

function nodeRow(version: number): Row {
  const steps = ["npm", "conda-forge"].map((source) => ({
    ...stepOf("test:on", `${version} ${source}`),
    count: testsIn,
  }));
  return { name: `nodes/${version}`, unit: "tests", lane: "real", steps };
}

function upgradeRow(version: string): Row {
  // A run is skipped if it is about something that the old release lacks.
  const count = (output: string): Counts => ({
    passed: Number(output.includes("has kept all promises") && !/^ {2}skipped: /m.test(output)),
    failed: 0,
  });
  const steps = [...RUNS.keys()].map((run) => ({
    ...stepOf("upgrade", `--from ${version} --only ${run}`),
    count,
  }));
  return { name: `upgrades/${version}`, unit: "runs", lane: "real", steps };
}
