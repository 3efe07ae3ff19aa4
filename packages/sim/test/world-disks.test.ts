/** Whole runs with disks that die, are slow, hold copies, or have misdirected writes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "@holdfast/sim";
import { drawPlan, type Fault, type Outcome, runPlan } from "@holdfast/sim";
import type { TraceEvent } from "@holdfast/trace";
import { hostPump } from "@holdfast/virtual";

interface Traced {
  readonly outcome: Outcome;
  readonly events: readonly TraceEvent[];
}

async function traced(plan: Plan): Promise<Traced> {
  const events: TraceEvent[] = [];
  const trace = (event: TraceEvent): void => void events.push(event);
  return { outcome: await runPlan(plan, { pump: hostPump, trace }), events };
}

/** Three nodes with no faults except these. */
function quiet(seed: number, faults: readonly Fault[], change: Partial<Plan> = {}): Plan {
  const load = { clients: 4, thinkMs: 50 };
  const plan = drawPlan(seed, { nodes: 3, faults: "none", recipe: "none", safetyMs: 6000, load });
  return { ...plan, faults, ...change };
}

/** The error codes with which servers refused to start. */
function refusalsIn(events: readonly TraceEvent[]): readonly string[] {
  return events.flatMap((event) => {
    const text = event.kind === "note" ? event.text : "";
    return /^refuses to start: (\w+)/.exec(text)?.[1] ?? [];
  });
}

const WITHOUT_THREE = { core: [1, 2], others: { 3: "cut" }, calmTimeouts: 0 } as const;

test("a dead disk ends its process with DISK_FAILED, later starts fail, and the others continue", async () => {
  for (const seed of [101, 102, 103]) {
    const dead: Fault = { id: 1, at: 2000, kind: "disk-dead", who: 3 };
    const plan = quiet(seed, [dead], { healing: WITHOUT_THREE, supervisorMs: 500 });
    const { outcome, events } = await traced(plan);

    assert.equal(outcome.failure, undefined, `seed ${seed}`);
    assert.ok(outcome.figures.recovery !== undefined);
    const own = events.filter(({ node, at }) => node === 3 && at >= 2000);
    const failures = own.filter((event) => event.kind === "failed");
    assert.deepEqual(
      failures.map(({ code }) => code),
      ["DISK_FAILED"],
      `seed ${seed}`,
    );
    assert.equal(own.filter(({ kind }) => kind === "opened").length, 0);
    const starts = own.filter((event) => event.kind === "crashed").length;
    assert.ok(starts > 5, `seed ${seed}: started ${starts} times`);
  }
});

test("a node outside the core whose disk dies at the healing blocks nothing, even as leader", async () => {
  let led = 0;
  for (let seed = 110; seed < 122; seed++) {
    const others = { 3: "dead-disk" } as const;
    const plan = quiet(seed, [], {
      safetyMs: 2000,
      healing: { core: [1, 2], others, calmTimeouts: 0 },
    });
    const { outcome, events } = await traced(plan);

    assert.equal(outcome.failure, undefined, `seed ${seed}`);
    const failed = events.find(({ node, kind }) => node === 3 && kind === "failed");
    assert.ok(failed !== undefined && failed.at >= plan.safetyMs, `seed ${seed}`);
    if ((outcome.figures.recovery?.leader ?? 0) === 0 && outcome.figures.elections > 1) led++;
  }
  assert.ok(led > 0, `${led} times the outsider led`);
});

test("a disk that is slow for a long time stays slow when a shorter slowdown ends", async () => {
  const long: Fault = { id: 1, at: 1000, kind: "disk-slow", who: 3, syncMs: 5000, forMs: 4000 };
  const brief: Fault = { id: 2, at: 1500, kind: "disk-slow", who: 3, syncMs: 400, forMs: 100 };
  const { outcome, events } = await traced(quiet(140, [long, brief]));

  assert.equal(outcome.failure, undefined);
  assert.equal(outcome.figures.faults["disk-slow"], 2);
  const syncs = events.filter((event) => event.kind === "disk" && event.operation === "sync");
  const between = (from: number, to: number): number =>
    syncs.filter(({ node, at }) => node === 3 && at > from && at < to).length;
  assert.ok(between(0, 1000) > 0);
  assert.equal(between(1600, 5000), 0, "each sync takes five seconds");
  assert.ok(between(5000, 12_000) > 0);
});

test("misdirected writes on a minority are refused with a code, and the others lose nothing", async () => {
  const codes = new Set<string>();
  let refused = 0;
  for (let seed = 160; seed < 180; seed++) {
    const faults = [1500, 3000, 4500].map(
      (at, nth): Fault => ({
        id: nth + 1,
        at,
        kind: "disk-damage",
        who: 3,
        area: (seed + nth) % 2 === 0 ? "snapshot" : "wal",
        place: nth === 0 ? "middle" : "tail",
        damage: "misdirected-write",
        downMs: 50,
      }),
    );
    const plan = quiet(seed, faults, { healing: WITHOUT_THREE, safetyMs: 5000 });
    const { outcome, events } = await traced({
      ...plan,
      knobs: { ...plan.knobs, snapshotEveryEntries: 10, segmentBytes: 4096 },
    });
    assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
    const began = outcome.figures.faults["disk-damage"] ?? 0;
    assert.ok(began > 0, `seed ${seed}`);
    const first = events.findIndex((event) => event.kind === "fault" && event.phase === "begins");
    const own = events.slice(first).filter(({ node }) => node === 3);
    const said = refusalsIn(own);
    for (const code of said) codes.add(code);
    assert.ok(said.length <= 1, `seed ${seed}: never started again`);
    const last = own.findLast(({ kind }) => kind === "opened" || kind === "note");
    if (last?.kind === "note" && said.length === 1) refused++;
  }
  assert.ok(refused > 10, `${refused} of 20`);
  assert.deepEqual([...codes].sort(), ["STORE_IDENTITY", "WAL_DAMAGED"]);
});

test("fault:founder-wiped a second cluster takes writes until it is reached, and its node joins again", async () => {
  for (const seed of [180, 181]) {
    const wiped: Fault = { id: 1, at: 500, kind: "founder-wiped", who: 3, downMs: 10, forMs: 2500 };
    const plan = quiet(seed, [wiped], { healing: WITHOUT_THREE });
    const knobs = {
      ...plan.knobs,
      electionTimeoutMs: 150,
      electionTimeoutMaxMs: 300,
      heartbeatMs: 50,
    };
    const { outcome, events } = await traced({ ...plan, knobs, supervisorMs: 100 });

    assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
    const own = events.filter(({ node, at }) => node === 3 && at > 500);
    const renamed = own.filter((event) => event.kind === "disk" && event.operation === "rename");
    assert.match(JSON.stringify(renamed), /identity\.joining/, `seed ${seed}`);
    const isNew = ({ node }: TraceEvent) => node === 3 || node > 2 ** 32;
    assert.ok(events.some((one) => isNew(one) && one.at > 3000 && one.kind === "committed"));
  }
});

test("a node repairs the files that rot while it runs, and has everything after a crash", async () => {
  const rots = (["wal", "snapshot", "identity"] as const).map(
    (area, nth): Fault => ({
      id: nth + 1,
      at: 2000 + nth,
      kind: "disk-rot",
      who: 3,
      area,
      place: "tail",
      damage: "zero-sector",
    }),
  );
  const crash: Fault = {
    id: 4,
    at: 5000,
    kind: "crash",
    who: 3,
    power: true,
    keep: "none",
    downMs: 50,
  };
  const plan = quiet(171, [...rots, crash], { healing: WITHOUT_THREE });
  for (const scrubEveryMs of [500, 0]) {
    const knobs = { ...plan.knobs, snapshotEveryEntries: 20, segmentBytes: 4096, scrubEveryMs };
    const { outcome, events } = await traced({ ...plan, knobs });

    assert.equal(outcome.failure, undefined);
    assert.equal(outcome.figures.faults["disk-rot"], 3);
    assert.deepEqual(refusalsIn(events), scrubEveryMs > 0 ? [] : ["IDENTITY_DAMAGED"]);
  }
});

test("a copy of another node's directory is refused with a code, and the others continue", async () => {
  for (let seed = 170; seed < 175; seed++) {
    const clone: Fault = { id: 1, at: 1500, kind: "disk-clone", who: 3, of: 1, downMs: 10 };
    const plan = quiet(seed, [clone], { healing: WITHOUT_THREE, safetyMs: 3000 });
    const { outcome, events } = await traced(plan);

    assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
    assert.equal(outcome.figures.faults["disk-clone"], 1);
    assert.deepEqual(refusalsIn(events), ["STORE_IDENTITY"], `seed ${seed}`);
    assert.ok(!events.some(({ node, at, kind }) => node === 3 && at > 1500 && kind === "opened"));
    assert.ok(outcome.figures.recovery !== undefined);
  }
});

test("a copy of a copy is not made, as it could be an older state of the same node", async () => {
  const there: Fault = { id: 1, at: 1500, kind: "disk-clone", who: 4, of: 5, downMs: 10 };
  const back: Fault = { id: 2, at: 3000, kind: "disk-clone", who: 5, of: 4, downMs: 10 };
  const load = { clients: 4, thinkMs: 50 };
  const drawn = drawPlan(176, { nodes: 5, faults: "none", recipe: "none", safetyMs: 6000, load });
  const others = { 4: "cut", 5: "cut" } as const;
  const healing = { core: [1, 2, 3], others, calmTimeouts: 0 };
  const { outcome, events } = await traced({ ...drawn, faults: [there, back], healing });

  assert.equal(outcome.failure, undefined, outcome.failure?.message);
  assert.equal(outcome.figures.faults["disk-clone"], 1);
  assert.deepEqual(refusalsIn(events), ["STORE_IDENTITY"]);
});

test("a start with an unreadable snapshot is repeated, or succeeds without the snapshot", async () => {
  const ending = { power: false, keep: "all", downMs: 50 } as const;
  const crash: Fault = { id: 1, at: 3000, kind: "crash", who: 2, ...ending };
  const failing = { kind: "disk-error", operation: "read", code: "io" } as const;
  const unread: Fault = { id: 2, at: 3010, who: 2, ...failing, times: 2, skip: 1 };
  const refusals: string[] = [];
  let withoutIt = 0;
  for (let seed = 190; seed < 200; seed++) {
    const plan = quiet(seed, [crash, unread], { supervisorMs: 100, safetyMs: 4000 });
    const { outcome, events } = await traced({
      ...plan,
      knobs: { ...plan.knobs, snapshotEveryEntries: 10 },
    });
    assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
    const said = refusalsIn(events);
    refusals.push(...said);
    if (said.length === 0) withoutIt++;
    assert.equal(outcome.figures.faults["disk-error"], 1);
  }
  assert.ok(refusals.includes("STORE_GAP"), refusals.join());
  assert.ok(withoutIt < 10, `${withoutIt} of 10 did without it`);
});
