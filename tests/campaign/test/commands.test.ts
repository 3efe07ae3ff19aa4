/** The commands for campaigns, replays and shrinking, with an engine that fails for some seeds. */

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Plan } from "@holdfast/sim";
import { allCommand } from "../src/all-command.ts";
import { type CampaignRequest, campaignCommand } from "../src/campaign-command.ts";
import type { CommandContext } from "../src/command-context.ts";
import { SIM_ENGINE } from "../src/engine.ts";
import { type ReplayRequest, replay } from "../src/replay-command.ts";
import { type ShrinkRequest, shrinkCommand } from "../src/shrink-command.ts";
import { BAD, ENGINE } from "./fake-engine.ts";
import { somePlan } from "./some-plan.ts";

/** A context that collects the output, and a directory for files. */
function setUp(t: TestContext) {
  const printed: string[] = [];
  const shown: string[] = [];
  const stop = new AbortController();
  const directory = mkdtempSync(join(tmpdir(), "holdfast-campaign-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const context: CommandContext = {
    write: (text) => void printed.push(text),
    screen: { isTerminal: false, width: 100, write: (text) => void shown.push(text) },
    engine: ENGINE,
    regressions: join(directory, "regressions"),
    command: "npm run sim --",
    signal: stop.signal,
  };
  return {
    context,
    stop,
    output: () => printed.join(""),
    progress: () => shown.join(""),
    file: (name: string) => join(directory, name),
  };
}

const CAMPAIGN: CampaignRequest = {
  profile: {},
  from: 1,
  to: 60,
  timeMs: Number.POSITIVE_INFINITY,
  workers: 2,
  limitMs: 20_000,
  failuresMax: 5,
  twiceEvery: 20,
  marksFrom: 2000,
  jsonPath: undefined,
  remembers: false,
  shrinks: false,
};

test("a campaign without failures prints its figures and exits with 0", async (t) => {
  const { context, output, progress, file } = setUp(t);
  const code = await campaignCommand({ ...CAMPAIGN, jsonPath: file("runs.ndjson") }, context);
  assert.equal(code, 0);
  assert.match(progress(), /^first seed 1, 2 threads\n/);
  assert.match(output(), /^seeds +60 starting at 1, 2 threads$/m);
  assert.match(output(), /^marks +3 of 3 reached$/m);
  assert.match(output(), /all 60 seeds passed\n$/);
  const lines = readFileSync(file("runs.ndjson"), "utf8").trimEnd().split("\n");
  const runs = lines.map((line) => JSON.parse(line) as { seed: number; hash: string });
  assert.equal(new Set(runs.map(({ seed }) => seed)).size, 60);
  assert.ok(runs.every(({ hash }) => hash.length > 0));
});

test("a resumed campaign runs only the seeds that have failed or have no result", async (t) => {
  const { context, output, file } = setUp(t);
  const jsonPath = file("runs.ndjson");
  writeFileSync(jsonPath, '{"seed":1}\n{"seed":2,"failure":{}}\n{"seed":3}\n{"seed":4,"wal');
  const request = { ...CAMPAIGN, to: 5, workers: 1, jsonPath, resumes: true };
  const ran: number[] = [];
  for (const _ of ["resumed", "complete"]) {
    assert.equal(await campaignCommand(request, context, (seed) => ran.push(seed)), 0);
    assert.deepEqual(ran, [2, 4, 5]);
  }
  assert.match(output(), /^2 seeds passed before.*\n5 seeds passed before/s);
  const other = { ...request, profile: { nodes: 3 } };
  await assert.rejects(campaignCommand(other, context), /is from another campaign \(.*--seed 2\)/);
});

test("--all goes on after a world has failed, keeps its plan, and counts lines that ran", async (t) => {
  const { context, output } = setUp(t);
  const request = { ...CAMPAIGN, from: BAD.fails, to: BAD.fails, workers: 1, remembers: true };
  const real = { ...context, engine: SIM_ENGINE };
  const profile = { nodes: 3, safetyMs: 1000, faults: "none" } as const;
  assert.equal(
    await allCommand({ ...request, profile, limitMs: 120_000 }, [context, real], context.write),
    1,
  );
  assert.match(output(), /1 of 2 campaigns passed\n$/);
  const source = {
    kind: "file",
    path: join(context.regressions, `${BAD.fails}.plan.json`),
  } as const;
  assert.equal(await replay({ ...REPLAY, source, isBrief: true }, setUp(t).context), 1);
  const percentOf = (name: string): number =>
    Number(new RegExp(` ${name} +([\\d.]+) % of`).exec(output())?.[1]);
  // One calm run of bare replicas uses much of the core, and only loads the store.
  assert.ok(percentOf("raft") > 35 && percentOf("raft") < 90 && percentOf("kv") < 35, output());
});

test("--all gives each recipe of a world a twentieth of the seeds", async (t) => {
  const { context, output } = setUp(t);
  const world = { ...context, recipes: ["scripted"] };
  assert.equal(await allCommand({ ...CAMPAIGN, workers: 1 }, [world], context.write), 0);
  assert.match(output(), /all 60 seeds passed.*--recipe scripted\n.*all 3 seeds passed.*2 of 2/s);
});

test("a failing seed is printed with the command to replay it, and the exit code is 1", async (t) => {
  const { context, output, progress } = setUp(t);
  const request = { ...CAMPAIGN, from: BAD.fails, to: BAD.fails, profile: { safetyMs: 5000 } };
  assert.equal(await campaignCommand(request, context), 1);
  const command = "replay: npm run sim -- --seed 1007 --seconds 5";
  assert.ok(progress().includes(`  seed 1007 at 12.500 ms, node 2: two of 1007\n    ${command}\n`));
  assert.match(output(), /^FAILED fake: broken \(1 seed\)$/m);
  assert.ok(output().includes(command));
});

test("a large campaign fails if it doesn't reach every mark, unless it has a profile", async (t) => {
  const request = { ...CAMPAIGN, to: 20, marksFrom: 20 };
  const whole = setUp(t);
  assert.equal(await campaignCommand(request, whole.context), 1);
  assert.match(whole.output(), /FAILED, never reached:\n +- a mark that only seed 50 reaches$/m);
  const small = setUp(t);
  assert.equal(await campaignCommand({ ...request, marksFrom: 21 }, small.context), 0);
  const narrow = setUp(t);
  const profile = { nodes: 3 };
  assert.equal(await campaignCommand({ ...request, profile }, narrow.context), 0);
});

test("an impossible profile is rejected before anything runs", async (t) => {
  const { context, output } = setUp(t);
  const request = { ...CAMPAIGN, from: BAD.hasNoPlan };
  await assert.rejects(campaignCommand(request, context), /^RangeError: no plan for this$/);
  assert.equal(output(), "");
});

test("a stopped campaign still prints its summary, and the exit code is 1", async (t) => {
  const { context, stop, output } = setUp(t);
  const request = { ...CAMPAIGN, from: 5000, to: Number.POSITIVE_INFINITY };
  const code = campaignCommand(request, context);
  setTimeout(() => stop.abort(), 500);
  assert.equal(await code, 1);
  assert.match(output(), /threads?, stopped$/m);
});

const REPLAY: ReplayRequest = {
  source: { kind: "seed", seed: 42 },
  profile: {},
  isBrief: false,
  isTwice: false,
  tracePath: undefined,
  limitMs: 20_000,
};

test("a replay prints plan, events and result, and writes the trace", async (t) => {
  const { context, output, file } = setUp(t);
  const code = await replay({ ...REPLAY, isTwice: true, tracePath: file("t") }, context);
  assert.equal(code, 0);
  const lines = output().split("\n");
  assert.deepEqual(lines.slice(0, 3), ["a plan of 5 nodes", "with 0 faults", ""]);
  assert.equal(lines.filter((line) => line.startsWith("event ")).length, 100);
  assert.match(output(), /^passed\nhash +[0-9a-f]+\nsimulated +20\.0 s, 100 events$/m);
  assert.match(output(), /^twice +equal on another thread$/m);
  assert.equal(readFileSync(file("t"), "utf8").split("\n").length, 101);
});

test("a replay works for a failing seed, a plan in a file, and a run that isn't deterministic", async (t) => {
  const failing = setUp(t);
  const source = { kind: "seed", seed: BAD.fails } as const;
  assert.equal(await replay({ ...REPLAY, source, isBrief: true }, failing.context), 1);
  assert.match(failing.output(), /^FAILED fake: broken\n {2}at 12\.500 ms, node 2: two of 1007$/m);
  assert.doesNotMatch(failing.output(), /^event /m);

  const stored = setUp(t);
  const path = stored.file("some.plan.json");
  writeFileSync(path, JSON.stringify(somePlan({ seed: String(BAD.fails), nodes: 4 })));
  const file = { kind: "file", path } as const;
  assert.equal(await replay({ ...REPLAY, source: file }, stored.context), 1);
  assert.match(stored.output(), /^a plan of 4 nodes\n/);

  const differing = setUp(t);
  const odd = { kind: "seed", seed: BAD.differs } as const;
  assert.equal(await replay({ ...REPLAY, source: odd, isTwice: true }, differing.context), 1);
  assert.match(differing.output(), /^twice +DIFFERENT on another thread$/m);
  assert.match(differing.output(), /event 51 is .* in one run and /);
});

const SHRINK: ShrinkRequest = {
  source: { kind: "seed", seed: BAD.fails },
  profile: {},
  workers: 2,
  runsMax: 200,
  limitMs: 20_000,
  out: undefined,
};

test("shrinking writes the smallest plan and the command that replays it", async (t) => {
  const { context, output, progress, file } = setUp(t);
  const out = file("small.json");
  assert.equal(await shrinkCommand({ ...SHRINK, out }, context), 0);
  const plan = JSON.parse(readFileSync(out, "utf8")) as Plan;
  assert.equal(plan.seed, String(BAD.fails));
  assert.equal(plan.nodes, 1);
  assert.equal(plan.load.clients, 1);
  assert.deepEqual(plan.knobs, {});
  assert.match(output(), /^FAILED fake: broken$/m);
  assert.match(output(), /became 0 faults, 1 node, 1 client, .*it can't be smaller$/m);
  assert.ok(output().endsWith(`replay: npm run sim -- --plan ${out}\n`));
  assert.match(progress(), /^shrinking: shorter \| 1 run /);

  const again = setUp(t);
  const source = { kind: "file", path: out } as const;
  assert.equal(await replay({ ...REPLAY, source, isBrief: true }, again.context), 1);
});

test("a run that passes can't be shrunk", async (t) => {
  const { context, output, file } = setUp(t);
  const out = file("none.json");
  const source = { kind: "seed", seed: 1 } as const;
  assert.equal(await shrinkCommand({ ...SHRINK, source, out }, context), 1);
  assert.match(output(), /^nothing to shrink, the run passes: npm run sim -- --seed 1$/m);
  assert.ok(!existsSync(out));
});
