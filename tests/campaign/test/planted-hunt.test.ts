/** Hunts for a fixed sample of the bugs, and tests the rest of the command with made-up results. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Failure } from "@holdfast/sim";
import { tmpDir } from "@holdfast/testkit";
import type { PlantedBug } from "../src/bugs/bug.ts";
import {
  type BugsOptions,
  bugsCommand,
  huntLine,
  UnknownBugError,
} from "../src/bugs/bugs-command.ts";
import { PLANTED_BUGS, plantedBug } from "../src/bugs/catalogue.ts";
import { FREQUENT_BUGS } from "../src/bugs/frequent.ts";
import { type Hunt, runBug, type Verdict } from "../src/bugs/hunt.ts";
import { BUG_SEEDS_FILE, keptSeeds } from "../src/bugs/kept-seeds.ts";
import { withPlantedBuild } from "../src/bugs/planted-build.ts";

const ONE = { from: 1, workers: 1 };

function bugCalled(name: string): PlantedBug {
  const bug = plantedBug(name);
  assert(bug !== undefined, name);
  return bug;
}

for (const name of ["commit-quorum-short", "packet-memory-reused", "version-not-reset"]) {
  test(`the campaign finds ${name} within a few seeds`, async () => {
    const hunt = await runBug(bugCalled(name), { ...ONE, seedsMax: 10 });
    assert.equal(hunt.verdict, "found", huntLine(hunt));
    assert.equal(hunt.seeds <= 10, true);
  });
}

/**
 * Any change to the simulator changes which seeds find a bug, so no particular seed is expected to.
 * A frequent bug takes a few seeds on average, and can't outlast this many by chance.
 */
const FREQUENT_SEEDS = 300;

/**
 * Bugs from different packages and worlds. They are named here, so that neither a commit's hash nor
 * a new bug in the catalogue changes what this file tests.
 */
const SAMPLE = [
  "commit-old-term",
  "identity-before-sync",
  "idle-cluster-keeps-leases",
  "pack-not-synced",
  "backup-without-read",
  "restore-ends-leases",
  "semaphore-one-too-many",
  "root-methods-for-users",
  "compacted-events-dropped",
  "restorer-is-forgotten",
];

test("the ten bugs of the sample are found", async (t) => {
  const isFound = async (bug: PlantedBug): Promise<void> => {
    assert.ok(
      bug.coveredBy !== undefined || FREQUENT_BUGS.has(bug.name),
      "it may survive by chance",
    );
    const seedsMax = FREQUENT_SEEDS;
    const limit = bug.coveredBy === undefined ? { seedsMax } : {};
    const kept = keptSeeds(BUG_SEEDS_FILE).get(bug.name);
    const hunt = await runBug(bug, { ...ONE, ...limit, kept });
    t.diagnostic(huntLine(hunt));
    // Which check notices a bug first depends on the seeds, too.
    const allowed = ["found", "unexpected"];
    const again = `npm run sim -- --bug ${bug.name}${hunt.seeds > 0 ? ` --seeds ${seedsMax}` : ""}`;
    assert.equal(allowed.includes(hunt.verdict), true, `${huntLine(hunt)}\nRepeat it: ${again}`);
  };
  // Each has its own time limit.
  for (const name of SAMPLE) await t.test(name, () => isFound(bugCalled(name)));
});

test("a covered bug is found by its test, and survives one that doesn't notice it", async () => {
  const bug = bugCalled("read-outlives-guard");
  assert.deepEqual(await runBug(bug, ONE), { bug, verdict: "found", seeds: 0 });
  const misfiled = { ...bugCalled("read-off-by-one"), changes: bug.changes };
  assert.equal((await runBug(misfiled, ONE)).verdict, "survived");
});

test("a harmless bug survives all seeds", async () => {
  const harmless = {
    ...bugCalled("votes-twice"),
    changes: [{ file: "raft/trace.js", find: "pre-candidate in term", put: "pre-vote in term" }],
  };
  const hunt = await runBug(harmless, { ...ONE, seedsMax: 2 });
  assert.deepEqual(hunt, { bug: harmless, verdict: "survived", seeds: 2 });
});

test("a bug that is found by another check than expected has its own verdict", async () => {
  const bug = { ...bugCalled("ack-before-fsync"), expect: ["liveness:"] };
  const hunt = await runBug(bug, { ...ONE, seedsMax: 3 });
  assert.equal(hunt.verdict, "unexpected");
  assert.match(hunt.catch?.failure.check ?? "", /^cluster:/);
});

test("a seed that also fails without the bug is unrelated to it", async () => {
  const bug = bugCalled("ack-before-fsync");
  const verdict = await withPlantedBuild(bug, async (original) => {
    const hunt = await runBug(bug, { ...ONE, seedsMax: 3, original });
    return hunt.verdict;
  });
  assert.equal(verdict, "unrelated");
});

function failure(check: string): Failure {
  return { check, message: "made up", at: 1, node: 1, stack: "" };
}

function madeUp(bug: PlantedBug, seeds: number, verdict: Verdict): Hunt {
  if (verdict === "survived") return { bug, verdict, seeds };
  return { bug, verdict, seeds, catch: { seed: seeds, failure: failure("x: y") } };
}

async function command(options: Partial<BugsOptions>): Promise<{ code: number; text: string }> {
  let text = "";
  const code = await bugsCommand({ ...ONE, names: [], ...options }, (more) => {
    text += more;
  });
  return { code, text };
}

test("the command prints a line for each bug, and succeeds if all are found", async () => {
  const { code, text } = await command({ hunt: async (bug) => madeUp(bug, 4, "found") });
  assert.equal(code, 0);
  assert.deepEqual(
    text.match(/^\S+(?= +found +4 {2}x: y$)/gm),
    PLANTED_BUGS.map(({ name }) => name),
  );
  assert.match(text, new RegExp(`${PLANTED_BUGS.length} of ${PLANTED_BUGS.length} bugs found\n$`));
});

for (const verdict of ["survived", "unexpected", "unrelated"] as const) {
  test(`the command fails if the verdict on a bug is ${verdict}`, async () => {
    const names = ["votes-twice", "ack-before-fsync"];
    const { code, text } = await command({
      names,
      hunt: async (bug) => madeUp(bug, 9, bug.name === "votes-twice" ? verdict : "found"),
    });
    assert.equal(code, 1);
    assert.match(text, /1 of 2 bugs found\nnot found: votes-twice: /);
  });
}

test("a kept seed is tried first, and a search replaces it once it has stopped finding its bug", async (t) => {
  const seedsFile = join(tmpDir(t), "seeds.txt");
  const find = "drawPlan(seed, profile)";
  const put = `seed === 2 || seed === 50 ? undefined : ${find}`;
  const planted = {
    changes: [{ file: "campaign/sim-engine.js", find, put }],
    expect: ["campaign:"],
  };
  const profile = { nodes: 1, safetyMs: 1000, faults: "none" } as const;
  for (const [before, after] of [
    [50, 50],
    [49, 2],
  ]) {
    writeFileSync(seedsFile, `another-bug 7\nvotes-twice ${before}\n`);
    const { code } = await command({
      ...{ names: ["votes-twice"], seedsFile, remembersIn: seedsFile, profile },
      hunt: ({ recipe: _, ...bug }, options) => runBug({ ...bug, ...planted }, options),
    });
    assert.equal(code, 0);
    assert.equal(readFileSync(seedsFile, "utf8"), `another-bug 7\nvotes-twice ${after}\n`);
  }
});

test("the command rejects an unknown name", async () => {
  await assert.rejects(command({ names: ["no-such-bug"] }), (error) => {
    assert(error instanceof UnknownBugError);
    assert.equal(error.code, "CAMPAIGN_UNKNOWN_BUG");
    assert.equal(error.message, "No planted bug is called no-such-bug");
    return true;
  });
});

test("--write adds a table to a document, and later replaces only the rows of its bugs", async (t) => {
  const writesTo = join(tmpDir(t), "bugs.md");
  writeFileSync(writesTo, "# Bugs\n");
  const names = ["ack-before-fsync", "votes-twice"];
  await command({ names, writesTo, hunt: async (bug) => madeUp(bug, 7, "found") });
  const { code } = await command({
    names: ["votes-twice"],
    writesTo,
    ranges: 3,
    hunt: async (bug, { from }) => madeUp(bug, from, from > 2_000_000 ? "survived" : "found"),
  });
  assert.equal(code, 1);
  const lines = readFileSync(writesTo, "utf8").split("\n");
  assert.deepEqual(lines.slice(0, 3), ["# Bugs", "", "<!-- table: begin -->"]);
  assert.match(
    lines[5] ?? "",
    /^\| `votes-twice` .* x: y \| 1000001 \/ 2000001, 1 of 3 not found \|$/,
  );
  assert.match(lines[6] ?? "", /^\| `ack-before-fsync` .* 7 \/ 7 \|$/);
  assert.deepEqual(lines.slice(7), ["<!-- table: end -->", ""]);
});
