/** Plans from seeds are deterministic, valid, within the fault budget, and varied. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfigError, majorityOf, makeConfig, membersOf } from "@holdfast/raft";
import { openReplica } from "@holdfast/replica";
import {
  checkPlan,
  drawPlan,
  FAULT_KINDS,
  MAYBE_POINTS,
  type Plan,
  PlanError,
  RECIPE_NAMES,
} from "@holdfast/sim";
import { foundedBy } from "@holdfast/testkit";
import { hostPump, Random, Scheduler, SimDisk, SimNetwork, VirtualClock } from "@holdfast/virtual";
import { destroyedNodes, FAULTS } from "../src/faults/faults.ts";
import { KeyValueMachine } from "../src/key-value/machine.ts";
import { knobsOf } from "../src/plan/draw-knobs.ts";

const SEEDS = 2500;
const PLANS: readonly Plan[] = Array.from({ length: SEEDS }, (_, seed) => drawPlan(seed));

function idsOf(plan: Plan): number[] {
  return Array.from({ length: plan.nodes }, (_, at) => at + 1);
}

function isError(field: string, text: RegExp): (error: unknown) => boolean {
  return (error) =>
    error instanceof PlanError &&
    error.code === "SIM_PLAN" &&
    error.field === field &&
    text.test(error.message);
}

test("a plan follows from its seed, and a number is the same seed as its digits", () => {
  for (const seed of [0, 1, 42, "figure", 2 ** 40]) {
    assert.deepEqual(drawPlan(seed), drawPlan(seed));
    assert.deepEqual(drawPlan(seed), drawPlan(String(seed)));
  }
  assert.notDeepEqual(drawPlan(1), { ...drawPlan(2), seed: "1" });
});

test("fixing one setting changes no others", () => {
  for (let seed = 0; seed < 50; seed++) {
    const plan = drawPlan(seed);
    const other = drawPlan(seed, { load: { keys: 1234 }, knobs: { applySliceMs: 77 } });
    assert.deepEqual(other.faults, plan.faults);
    assert.deepEqual(other.healing, plan.healing);
    assert.deepEqual(other.clocks, plan.clocks);
    assert.equal(other.load.keys, 1234);
    assert.equal(other.knobs.applySliceMs, 77);
  }
});

test(`${SEEDS} plans are valid as stored plans, and the core accepts their options`, () => {
  for (const plan of PLANS) {
    checkPlan(plan);
    const voters = idsOf(plan);
    for (const id of voters) makeConfig({ ...knobsOf(plan, id), id, members: membersOf(voters) });
  }
});

test("a replica opens with the drawn options", async () => {
  for (const plan of PLANS.slice(0, 60)) {
    const scheduler = new Scheduler({ eventsMax: 100_000 });
    const clock = new VirtualClock(scheduler);
    const random = new Random(plan.seed);
    const voters = idsOf(plan);
    const id = plan.nodes;
    const knobs = knobsOf(plan, id);
    const status = await scheduler.run(async () => {
      const replica = await openReplica({
        ...knobs,
        config: makeConfig({ ...knobs, id, members: membersOf(voters) }),
        founding: foundedBy(voters),
        disk: new SimDisk({ random: () => random.fraction() }),
        network: new SimNetwork(scheduler, random).attach(id),
        clock,
        machine: new KeyValueMachine(),
        random: () => random.word(),
      });
      const { state } = replica.status();
      await replica.close();
      return state;
    }, hostPump);
    assert.equal(status, "running");
  }
});

test("heartbeats arrive before the shortest election timeout, whatever the clocks", () => {
  for (const plan of PLANS) {
    const drifts = plan.clocks.map(({ driftPpm }) => Math.abs(driftPpm));
    const stretch = (1 + Math.max(...drifts) / 1e6) / (1 - Math.max(...drifts) / 1e6);
    const all = idsOf(plan).map((id) => knobsOf(plan, id));
    const shortest = Math.min(...all.map(({ electionTimeoutMs = 0 }) => electionTimeoutMs));
    for (const { heartbeatMs = 0, electionTimeoutMaxMs = 0 } of all) {
      assert.ok(heartbeatMs * stretch * 2 <= shortest, `seed ${plan.seed}`);
      // All bounds of the healing use the common timeout.
      assert.ok(electionTimeoutMaxMs <= (plan.knobs.electionTimeoutMaxMs ?? 0));
    }
  }
});

test("packets are no longer replayed soon after the healing", () => {
  let replays = 0;
  for (const { weather, faults, knobs, safetyMs } of PLANS) {
    const echoMs = 2 * (knobs.electionTimeoutMaxMs ?? 0) + 1;
    assert.ok((weather.replayMs ?? 0) <= echoMs);
    for (const fault of faults) {
      if (fault.kind !== "weather" || fault.weather.replayMs === undefined) continue;
      replays++;
      const last = fault.at + fault.forMs + fault.weather.replayMs;
      assert.ok(last <= safetyMs + echoMs || fault.weather.replayMs === 1);
    }
  }
  assert.ok(replays > 100, String(replays));
});

test("a disk only dies permanently if the core doesn't need it", () => {
  let dead = 0;
  const fates = new Set<string>();
  for (const { faults, healing } of PLANS) {
    for (const fate of Object.values(healing.others)) fates.add(fate);
    for (const fault of faults) {
      if (fault.kind !== "disk-dead") continue;
      dead++;
      assert.equal(healing.core.includes(fault.who), false);
    }
  }
  assert.ok(dead > SEEDS / 50, String(dead));
  assert.ok(fates.has("dead-disk"), [...fates].join());
});

test("some faults affect one or two lanes of their links, most affect all", () => {
  const counts = { all: 0, some: 0 };
  const named = new Set<string>();
  for (const { faults } of PLANS) {
    for (const { kind, ...fault } of faults) {
      if (kind !== "clog" && kind !== "break") continue;
      const { lanes } = fault as { readonly lanes?: readonly string[] };
      counts[lanes === undefined ? "all" : "some"]++;
      if (lanes === undefined) continue;
      assert.ok(lanes.length === 1 || lanes.length === 2, lanes.join());
      named.add(`${kind} ${lanes}`);
    }
  }
  assert.equal(named.size, 2 * 6, [...named].sort().join("; "));
  assert.ok(counts.some > 100 && counts.some < counts.all, JSON.stringify(counts));
});

test("pauses last up to twenty timeouts, rarely that long, and at most a third of the phase", () => {
  let pauses = 0;
  let long = 0;
  let longest = 0;
  for (const { faults, knobs, safetyMs } of PLANS) {
    for (const fault of faults) {
      if (fault.kind !== "pause") continue;
      const timeouts = fault.forMs / (knobs.electionTimeoutMaxMs ?? 0);
      assert.ok(fault.forMs <= Math.ceil(safetyMs / 3), `${fault.forMs} ms`);
      assert.ok(timeouts < 20.1, `${timeouts} timeouts`);
      pauses++;
      if (timeouts > 10.1) long++;
      longest = Math.max(longest, timeouts);
    }
  }
  assert.ok(longest > 15, `${longest} timeouts`);
  assert.ok(long > pauses / 100 && long < pauses / 10, `${long} of ${pauses}`);
});

test("some plans have misdirected writes", () => {
  const astray = PLANS.filter(({ faults }) =>
    faults.some((fault) => fault.kind === "disk-damage" && fault.damage === "misdirected-write"),
  );
  assert.ok(astray.length > SEEDS / 50, String(astray.length));
});

test("damage and loss affect a minority, chosen by id, and never the core", () => {
  let spending = 0;
  for (const { faults, healing, nodes } of PLANS) {
    const spent = destroyedNodes(faults);
    if (spent.size > 0) spending++;
    assert.ok(spent.size <= nodes - majorityOf(nodes));
    for (const id of healing.core) assert.equal(spent.has(id), false);
    for (const fault of faults) {
      const { kind } = fault;
      const isExclusive = faults.every((one) => one.kind === kind || one.kind === "partition");
      if (kind === "disk-rollback")
        assert.ok(isExclusive, "who restarts forgets what it remembers");
      if (FAULTS[kind].isDestructive === true)
        assert.equal("who" in fault && typeof fault.who, "number");
    }
  }
  assert.ok(spending > SEEDS / 50, String(spending));
});

test("no node is left deaf or with a bad disk if it would depose leaders or disrupt elections", () => {
  const left = { deaf: 0, "hung-disk": 0, "dead-disk": 0 };
  let rude = 0;
  for (const plan of PLANS) {
    const { others, calmTimeouts } = plan.healing;
    for (const [id, fate] of Object.entries(others)) {
      if (fate !== "deaf" && fate !== "hung-disk" && fate !== "dead-disk") continue;
      left[fate]++;
      const { preVote, checkQuorum } = knobsOf(plan, Number(id));
      assert.equal(checkQuorum, true);
      if (preVote === true) continue;
      rude++;
      // The term on its disk may depose a leader once, which a calm phase doesn't allow.
      assert.ok(fate !== "deaf" && calmTimeouts === 0, fate);
    }
  }
  const { deaf, "hung-disk": hung, "dead-disk": dead } = left;
  assert.ok(deaf > 100 && hung > 50 && dead > 50, JSON.stringify(left));
  assert.ok(rude > 10, `${rude} without pre-vote`);
});

test("every kind of fault and every recipe occurs, and no plan has too many faults", () => {
  const plansWith = new Map<string, number>();
  let faults = 0;
  for (const plan of PLANS) {
    const kinds = new Set<string>(plan.faults.map(({ kind }) => kind));
    if (plan.recipe !== undefined) kinds.add(`recipe ${plan.recipe}`);
    for (const kind of kinds) plansWith.set(kind, (plansWith.get(kind) ?? 0) + 1);
    faults += plan.faults.length;
    assert.ok(plan.faults.length <= 250, `seed ${plan.seed}: ${plan.faults.length}`);
  }
  for (const kind of FAULT_KINDS) {
    assert.ok((plansWith.get(kind) ?? 0) >= SEEDS / 100, `${kind} ${plansWith.get(kind)}`);
  }
  let recipes = 0;
  for (const name of RECIPE_NAMES) {
    const count = plansWith.get(`recipe ${name}`) ?? 0;
    assert.ok(count > 0, name);
    recipes += count;
  }
  assert.ok(recipes > SEEDS * 0.1 && recipes < SEEDS * 0.16, String(recipes));
  const mean = faults / SEEDS;
  assert.ok(mean > 10 && mean < 40, String(mean));
});

test("cluster sizes, lengths and loads are affordable for a campaign", () => {
  const sizes = new Map<number, number>();
  let longMs = 0;
  let busy = 0;
  let calm = 0;
  for (const { nodes, safetyMs, load, healing } of PLANS) {
    sizes.set(nodes, (sizes.get(nodes) ?? 0) + 1);
    assert.ok(safetyMs >= 20_000 && safetyMs <= 45_000);
    longMs += safetyMs;
    const perSecond = (load.clients * 1000) / load.thinkMs;
    assert.ok(perSecond <= 260, `${perSecond} operations a second`);
    if (perSecond > 70) busy++;
    if (healing.calmTimeouts > 0) calm++;
  }
  assert.deepEqual([...sizes.keys()].sort(), [1, 2, 3, 4, 5, 7]);
  assert.ok((sizes.get(3) ?? 0) + (sizes.get(5) ?? 0) > SEEDS * 0.75);
  assert.ok(longMs / SEEDS < 25_000, String(longMs / SEEDS));
  assert.ok(busy > 0 && busy < SEEDS * 0.12, String(busy));
  assert.ok(calm > SEEDS * 0.07 && calm < SEEDS * 0.13, String(calm));
});

test("options include extreme values", () => {
  const extremes: Readonly<Record<string, (plan: Plan) => boolean>> = {
    "one entry per message": ({ knobs }) => knobs.messageBytesMax === 1,
    "one message at a time": ({ knobs }) => knobs.windowMessages === 1,
    "a window of a few bytes": ({ knobs }) => (knobs.windowBytes ?? 0) <= 200,
    "segments of 4 KiB": ({ knobs }) => knobs.segmentBytes === 4096,
    "segments of one batch": ({ knobs }) => knobs.segmentBytes === 512,
    "a snapshot after three entries": ({ knobs }) => knobs.snapshotEveryEntries === 3,
    "no entry kept": ({ knobs }) => knobs.trailingEntries === 0,
    "a tail of few bytes": ({ knobs }) => (knobs.trailingBytes ?? 0) < 1000,
    "one snapshot kept": ({ knobs }) => knobs.snapshotsKept === 1,
    "chunks of a few bytes": ({ knobs }) => (knobs.snapshotChunkBytes ?? 0) < 8,
    "one proposal at a time": ({ knobs }) => knobs.proposalsMax === 1,
    "news that waits": ({ knobs }) => (knobs.coalesceMs ?? 0) > 0,
    "no pre-vote": ({ knobs }) => knobs.preVote === false,
    "no check-quorum": ({ knobs }) => knobs.checkQuorum === false,
    "no entry at the start of a term": ({ knobs }) => knobs.noop === false,
    "nodes that differ": ({ nodeKnobs }) => Object.keys(nodeKnobs).length > 0,
    "clocks off by a tenth": ({ clocks }) => clocks.some(({ driftPpm }) => driftPpm > 80_000),
  };
  for (const [name, isMet] of Object.entries(extremes)) {
    const count = PLANS.filter(isMet).length;
    assert.ok(count > SEEDS / 100 && count < SEEDS * 0.6, `${name}: ${count}`);
  }
});

test("a maybe point is on in a quarter of the plans, with a probability of 5 to 25 %", () => {
  const most = new Map(MAYBE_POINTS.map(({ name, oftenMax }) => [name, Math.min(oftenMax, 250)]));
  let on = 0;
  let calm = 0;
  for (const { maybe, healing } of PLANS.slice(0, 1000)) {
    for (const [point, odds] of Object.entries(maybe)) {
      const oftenMax = most.get(point) ?? 0;
      assert.ok(odds >= Math.min(50, oftenMax) && odds <= oftenMax, `${point} ${odds}`);
      on++;
    }
    if (healing.calmTimeouts === 0) continue;
    calm++;
    assert.deepEqual(maybe, {});
  }
  const share = on / (1000 - calm) / most.size;
  assert.ok(share > 0.23 && share < 0.27, String(share));
  assert.ok(calm > 50);
});

test("a profile fixes the settings that it names", () => {
  const sizes = new Set<number>();
  for (let seed = 0; seed < 40; seed++) {
    sizes.add(drawPlan(seed, { nodes: [2, 7] }).nodes);
    assert.equal(drawPlan(seed, { safetyMs: 1234 }).safetyMs, 1234);
    const only = drawPlan(seed, { nodes: 5, faults: ["crash", "disk-damage"] });
    assert.deepEqual([...new Set(only.faults.map(({ kind }) => kind))].sort(), [
      "crash",
      "disk-damage",
    ]);
    const all = new Set(drawPlan(seed, { nodes: 3, faults: "all" }).faults.map(({ kind }) => kind));
    assert.ok(all.size >= 0.7 * FAULT_KINDS.length, [...all].join(" "));
    const none = drawPlan(seed, { faults: "none" });
    assert.deepEqual(none.faults, []);
    assert.equal(none.healing.core.length, none.nodes);
    assert.equal(none.weather.lost, 0);
    assert.equal(drawPlan(seed, { recipe: "none" }).recipe, undefined);
    const fixed = { electionTimeoutMs: 500, electionTimeoutMaxMs: 700, preVote: false };
    const plan = drawPlan(seed, { knobs: fixed });
    for (const id of idsOf(plan)) {
      const { electionTimeoutMs, electionTimeoutMaxMs, preVote } = knobsOf(plan, id);
      assert.deepEqual({ electionTimeoutMs, electionTimeoutMaxMs, preVote }, fixed);
    }
    assert.equal(drawPlan(seed, { knobs: { heartbeatMs: 90 } }).knobs.heartbeatMs, 90);
  }
  assert.deepEqual([...sizes].sort(), [2, 7]);
});

test("an impossible profile is refused with field and value", () => {
  assert.throws(() => drawPlan(1, { nodes: 0 }), isError("nodes", /1 to 9, got 0/));
  assert.throws(() => drawPlan(1, { nodes: [3, 2.5] }), isError("nodes", /got 2.5/));
  assert.throws(() => drawPlan(1, { recipe: "bog" }), isError("recipe", /late-votes.*got "bog"/));
  const small = { recipe: "late-votes", nodes: 2 };
  assert.throws(() => drawPlan(1, small), isError("nodes", /3 or more .* late-votes, got 2/));
  const odd = { faults: ["flood"] as never };
  assert.throws(() => drawPlan(1, odd), isError("faults", /must be all, none.*got "flood"/));
  const knobs = { electionTimeoutMs: 100, heartbeatMs: 100 };
  assert.throws(
    () => drawPlan(1, { knobs }),
    (error: unknown) => error instanceof ConfigError && error.field === "heartbeatMs",
  );
});
