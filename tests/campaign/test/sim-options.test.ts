/** The command line of `npm run sim`: the meaning of flags, and which can be combined. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { parseFlags } from "@holdfast/cli";
import { INSTALLED } from "@holdfast/testkit";
import { BUG_SEEDS_FILE } from "../src/bugs/kept-seeds.ts";
import { SIM_FLAGS, type SimRequest, simRequest } from "../src/program/sim-options.ts";

function request(...argv: string[]): SimRequest {
  return simRequest(parseFlags("npm run sim --", SIM_FLAGS, argv), { seed: 1000, cores: 4 });
}

test("the default is a campaign of 200 seeds on all cores", () => {
  assert.deepEqual(request(), {
    kind: "campaign",
    profile: {},
    limitMs: 60_000,
    workers: 4,
    from: 1000,
    to: 1199,
    timeMs: Number.POSITIVE_INFINITY,
    failuresMax: 5,
    twiceEvery: 100,
    marksFrom: 2000,
    jsonPath: undefined,
    resumes: false,
    remembers: false,
    shrinks: false,
  });
});

test("the seeds of a campaign are a count, a range, or as many as fit into a time", () => {
  const range = (...argv: string[]): readonly number[] => {
    const one = request(...argv);
    assert.ok(one.kind === "campaign");
    return [one.from, one.to, one.timeMs];
  };
  const ever = Number.POSITIVE_INFINITY;
  assert.deepEqual(range("--seeds", "5"), [1000, 1004, ever]);
  assert.deepEqual(range("--from", "7", "--to", "9"), [7, 9, ever]);
  assert.deepEqual(range("--from", "7", "--time", "60"), [7, ever, 60_000]);
  assert.deepEqual(range("--seeds", "5", "--time", "60"), [1000, 1004, 60_000]);
});

test("flags for the profile limit the plans", () => {
  const { profile } = request(
    "--nodes=5",
    "--seconds=30",
    "--faults=crash, pause",
    "--recipe=bridge",
  );
  const faults = ["crash", "pause"];
  assert.deepEqual(profile, { nodes: 5, safetyMs: 30_000, faults, recipe: "bridge" });
  assert.deepEqual(request("--faults", "none").profile, { faults: "none" });
});

test("a seed or a plan is replayed or shrunk", () => {
  assert.deepEqual(request("--seed", "42", "--twice", "--trace", "t.ndjson"), {
    kind: "replay",
    source: { kind: "seed", seed: 42 },
    profile: {},
    limitMs: 60_000,
    isBrief: false,
    isTwice: true,
    tracePath: "t.ndjson",
  });
  assert.deepEqual(request("--plan", "p.json", "--shrink", "--runs", "50", "--limit", "5"), {
    kind: "shrink",
    source: { kind: "file", path: "p.json" },
    profile: {},
    limitMs: 5000,
    workers: 4,
    runsMax: 50,
    out: undefined,
  });
  assert.ok((request("--shrink") as { shrinks: boolean }).shrinks);
  assert.equal(
    (request("--marks", "off") as { marksFrom: number }).marksFrom,
    Number.POSITIVE_INFINITY,
  );
});

test("--bug selects planted bugs by name, --bugs all of them", () => {
  assert.deepEqual(request("--bug", "votes-twice,no-crc", "--workers", "1", "--seeds", "9"), {
    kind: "bugs",
    profile: {},
    workers: 1,
    names: ["votes-twice", "no-crc"],
    from: 1,
    seedsMax: 9,
  });
  const all = { kind: "bugs", profile: {}, workers: 4, names: [], from: 1 };
  assert.deepEqual(request("--bugs"), { ...all, seedsFile: BUG_SEEDS_FILE });
  assert.deepEqual(request("--bugs", "--from=1", "--remember"), {
    ...all,
    remembersIn: BUG_SEEDS_FILE,
  });
  assert.deepEqual(request("--bugs", "--write"), {
    ...all,
    ranges: 3,
    writesTo: "docs/internals/planted-bugs.md",
  });
});

const WRONG: readonly (readonly [argv: readonly string[], message: string | RegExp])[] = [
  [["--seed", "1", "--seeds", "5"], "--seeds can't be used with --seed"],
  [["--plan", "p", "--time", "5"], "--time can't be used with --plan"],
  [["--plan", "p", "--seed", "5"], "--seed can't be used with --plan"],
  [["--plan", "p", "--nodes", "5"], /can't change a --plan$/],
  [["--to", "5", "--from", "1", "--seeds", "3"], "--seeds can't be used with --to"],
  [["--twice"], "--twice needs --seed or --plan"],
  [["--out", "f"], "--out needs --seed or --plan"],
  [["--seed", "1", "--out", "f"], "--out needs --shrink"],
  [["--seed", "1", "--shrink", "--twice"], "--twice can't be used with --shrink"],
  [["--write"], "--write needs --bug or --bugs"],
  [["--bugs", "--bug", "x"], "--bug can't be used with --bugs"],
  [["--bugs", "--shrink"], "--shrink can't be used with planted bugs"],
  [["--from", "9", "--to", "8"], /^--to must be a whole number from 9 to /],
  [["--nodes", "0"], "--nodes must be a whole number from 1 to 9, got 0"],
  [["--marks", "all"], /^--marks must be a whole number from 1 /],
  [["--seed", "x"], /^--seed must be a whole number from 0 to \d+, got x$/],
];

for (const [argv, message] of WRONG) {
  test(`rejected: ${argv.join(" ")}`, () => {
    assert.throws(() => request(...argv), { code: "CLI_USAGE", message });
  });
}

function run(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  const main = join(INSTALLED, "node_modules/@holdfast/campaign/dist/src/main.js");
  return spawnSync(process.execPath, [main, ...args], { encoding: "utf8", timeout: 60_000 });
}

test("npm run explore checks a small scope completely and says so", () => {
  const { status, stdout, stderr } = run("explore", "--terms", "1");
  assert.equal(status, 0);
  assert.match(stdout, /^states +\d+, at most \d+ moves from the start; no more to check\nmoves /);
  assert.match(stdout, /^violated +nothing$/m);
  assert.match(stderr, /^depth 1: \d+ states, \d+ to check next$/m);
  const cut = run("explore", "--voters", "3", "--worlds", "50");
  assert.match(cut.stdout, /from the start; there are more$/m);
  const wrong = run("explore", "--delays", "some");
  assert.equal(wrong.status, 2);
  assert.match(wrong.stderr, /^npm run explore: --delays must be one of all, requests, none, got/);
});

test("npm run sim replays a run and prints its help, and other commands are rejected", () => {
  const replayed = run("sim", "--seed", "42", "--brief", "--seconds", "1");
  assert.equal(replayed.status, 0, replayed.stderr);
  assert.match(replayed.stdout, /^passed$/m);
  assert.match(run("sim", "--help").stdout, /^usage: npm run sim -- \[FLAGS\]\n/);
  assert.match(run("sim", "--sed", "1").stderr, /Unknown flag --sed; see npm run sim -- --help\n$/);
  assert.equal(run("simulate").status, 2);
});
