/** Whole runs with processes that stop, pause and crash: which faults count, and when. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "@holdfast/sim";
import { drawPlan, type Fault, type Outcome, runPlan } from "@holdfast/sim";
import type { TraceEvent } from "@holdfast/trace";
import { FAIR, hostPump } from "@holdfast/virtual";

interface Traced {
  readonly outcome: Outcome;
  /** Events of node 3, without its steps. */
  readonly own: readonly { readonly at: number; readonly kind: string }[];
  /** Times at which the trace reports a fault, by its id. */
  readonly beganAt: (id: number) => readonly number[];
}

const LIVES: ReadonlySet<string> = new Set(["opened", "closed", "crashed", "paused", "resumed"]);

async function traced(plan: Plan): Promise<Traced> {
  const events: TraceEvent[] = [];
  const trace = (event: TraceEvent): void => void events.push(event);
  const outcome = await runPlan(plan, { pump: hostPump, trace });
  const own = events.filter(({ node, kind }) => node === 3 && LIVES.has(kind));
  const beganAt = (id: number): number[] =>
    events.flatMap((event) =>
      event.kind === "fault" && event.id === id && event.phase === "begins" ? [event.at] : [],
    );
  return { outcome, own, beganAt };
}

/** Three nodes with no faults except these. All of them heal. */
function quiet(seed: number, faults: readonly Fault[], safetyMs = 6000): Plan {
  const load = { clients: 4, thinkMs: 50 };
  const plan = drawPlan(seed, { nodes: 3, faults: "none", recipe: "none", safetyMs, load });
  return { ...plan, faults, healing: { core: [1, 2, 3], others: {}, calmTimeouts: 0 } };
}

/** With the default timeouts, the time from the leader's crash to the next one, in ms. */
async function failoverMs(seed: number, power: boolean): Promise<number> {
  const at = 3000;
  const crash: Fault = { id: 1, at, kind: "crash", who: "leader", power, keep: "all" };
  const plan: Plan = {
    ...quiet(seed, [crash], 5500),
    knobs: { segmentBytes: 65_536 },
    nodeKnobs: {},
    maybe: {},
    weather: FAIR,
    disks: { syncMs: 1, syncJitterMs: 1, afterFailedSync: "keeps" },
  };
  let ledAt = Number.POSITIVE_INFINITY;
  const trace = (event: TraceEvent): void => {
    if (event.kind === "became-leader" && event.at > at) ledAt = Math.min(ledAt, event.at);
  };
  const { failure, figures } = await runPlan(plan, { pump: hostPump, trace });
  assert.deepEqual([failure, figures.faults], [undefined, { crash: 1 }], `seed ${seed}`);
  return ledAt - at;
}

test("failover-1 a leader whose process ends is replaced early, one without power isn't", async () => {
  for (const seed of [330, 331]) {
    const [exitMs, silenceMs] = [await failoverMs(seed, false), await failoverMs(seed, true)];
    assert.ok(exitMs < 100 && silenceMs > 850, `seed ${seed}: ${exitMs} and ${silenceMs} ms`);
  }
});

const SUDDEN = { power: false, keep: "all", downMs: 100 } as const;
const AT_SYNC = { on: "disk", operation: "sync", side: "after" } as const;

for (const [how, first] of [
  ["sleeps", { kind: "pause", forMs: 5000 }],
  ["waits for its disk", { kind: "disk-hang", forMs: 5000 }],
] as const) {
  test(`a node that is closing at the healing because it ${how} restarts at once`, async () => {
    for (let seed = 300; seed < 306; seed++) {
      const stop: Fault = { id: 2, at: 2400, kind: "stop", who: 3, downMs: 60_000 };
      const { outcome, own } = await traced(
        quiet(seed, [{ id: 1, at: 1500, who: 3, ...first }, stop], 2500),
      );
      assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
      const late = own.filter(({ at }) => at >= 2500);
      const end = late.find(({ kind }) => kind === "crashed")?.at ?? 0;
      const back = late.find(({ kind }) => kind === "opened")?.at ?? Number.POSITIVE_INFINITY;
      assert.ok(end >= 2500 && end <= back, `seed ${seed}: ended at ${end}, back at ${back}`);
      assert.ok(back < end + 1000, `seed ${seed}: ended at ${end}, back at ${back}`);
    }
  });
}

test("a paused process closes when it resumes, and restarts after its down time", async () => {
  for (let seed = 310; seed < 314; seed++) {
    const { outcome, own } = await traced(
      quiet(seed, [
        { id: 1, at: 3000, kind: "pause", who: 3, forMs: 1000 },
        { id: 2, at: 3500, kind: "stop", who: 3, downMs: 200 },
      ]),
    );
    assert.equal(outcome.failure, undefined, `seed ${seed}`);
    const kinds = own.filter(({ at }) => at >= 3000).map(({ kind }) => kind);
    assert.deepEqual(kinds, ["paused", "resumed", "closed", "crashed", "opened"], `seed ${seed}`);
    const at = (kind: string): number => own.findLast((event) => event.kind === kind)?.at ?? 0;
    assert.ok(at("closed") >= 4000 && at("opened") >= at("crashed") + 200, `seed ${seed}`);
  }
});

test("a crash at a chosen moment counts when it happens, and not if the moment never comes", async () => {
  const { outcome, own, beganAt } = await traced(
    quiet(320, [
      { id: 1, at: 1000, kind: "crash-on", who: 3, moment: AT_SYNC, nth: 1_000_000, ...SUDDEN },
      { id: 2, at: 1000, kind: "crash-on", who: 3, moment: AT_SYNC, nth: 4, ...SUDDEN },
    ]),
  );
  assert.equal(outcome.failure, undefined);
  assert.deepEqual(outcome.figures.faults, { "crash-on": 1 });
  const crash = own.find(({ kind }) => kind === "crashed");
  assert.ok(crash !== undefined && crash.at > 1000);
  assert.deepEqual([beganAt(1), beganAt(2)], [[], [crash.at]]);
});

test("several crashes at chosen moments wait independently, also through other crashes", async () => {
  const { outcome, beganAt } = await traced(
    quiet(321, [
      { id: 1, at: 1000, kind: "crash-on", who: 3, moment: AT_SYNC, nth: 6, ...SUDDEN },
      { id: 2, at: 1000, kind: "crash-on", who: 3, moment: AT_SYNC, nth: 12, ...SUDDEN },
      {
        id: 3,
        at: 1000,
        kind: "crash-on",
        who: 3,
        moment: { on: "send", message: "append-response" },
        nth: 20,
        ...SUDDEN,
      },
      { id: 4, at: 1001, kind: "crash", who: 3, ...SUDDEN },
    ]),
  );
  assert.equal(outcome.failure, undefined);
  assert.deepEqual(outcome.figures.faults, { "crash-on": 3, crash: 1 });
  for (const id of [1, 2, 3])
    assert.ok((beganAt(id)[0] ?? 0) > 1101, `fault ${id}: ${beganAt(id)}`);
});

test("of overlapping pauses the latest end counts, and a pause inside another has no effect", async () => {
  const { outcome, own, beganAt } = await traced(
    quiet(330, [
      { id: 1, at: 2000, kind: "pause", who: 3, forMs: 500 },
      { id: 2, at: 2100, kind: "pause", who: 3, forMs: 100 },
      { id: 3, at: 2200, kind: "pause", who: 3, forMs: 1000 },
    ]),
  );
  assert.equal(outcome.failure, undefined);
  assert.deepEqual(outcome.figures.faults, { pause: 2 });
  assert.deepEqual([beganAt(1), beganAt(2), beganAt(3)], [[2000], [], [2200]]);
  const sleep = own.filter(({ kind }) => kind === "paused" || kind === "resumed");
  assert.deepEqual(
    sleep.map(({ at, kind }) => [at, kind]),
    [
      [2000, "paused"],
      [3200, "resumed"],
    ],
  );
});

test("a fault without a target doesn't count: a node that is starting or closing, no candidate, all down", async () => {
  const { outcome } = await traced({
    ...quiet(340, [
      { id: 1, at: 2000, kind: "flap", shape: CANDIDATE, periodMs: 100, times: 3 },
      { id: 2, at: 3000, kind: "crash", who: 3, ...SUDDEN },
      // Opening takes at least three disk operations.
      { id: 3, at: 3120, kind: "stop", who: 3, downMs: 10 },
      { id: 4, at: 4000, kind: "disk-hang", who: 3, forMs: 300 },
      { id: 5, at: 4100, kind: "stop", who: 3, downMs: 10 },
      { id: 6, at: 4200, kind: "stop", who: 3, downMs: 10 },
      { id: 7, at: 5000, kind: "outage", ...SUDDEN },
      { id: 8, at: 5050, kind: "outage", ...SUDDEN },
      { id: 9, at: 5060, kind: "crash", who: 3, ...SUDDEN },
    ]),
    disks: { syncMs: 1, syncJitterMs: 0, otherMs: 10, afterFailedSync: "keeps" },
  });
  assert.equal(outcome.failure, undefined);
  assert.deepEqual(outcome.figures.faults, { crash: 1, "disk-hang": 1, stop: 1, outage: 1 });
});

const CANDIDATE = { kind: "isolate", who: "candidate" } as const;

test("a flapping link chooses its node each time, and counts from the first time there is one", async () => {
  const { outcome, beganAt } = await traced(
    quiet(341, [
      { id: 1, at: 1900, kind: "outage", ...SUDDEN },
      {
        id: 2,
        at: 1950,
        kind: "flap",
        shape: { kind: "isolate", who: "leader" },
        periodMs: 200,
        times: 10,
      },
    ]),
  );
  assert.equal(outcome.failure, undefined);
  assert.deepEqual(outcome.figures.faults, { outage: 1, flap: 1 });
  assert.ok((beganAt(2)[0] ?? 0) > 1950, `began at ${beganAt(2)}`);
});

test("clocks that differ by hours, drift and jump cost no acknowledged write, and no leader for long", async () => {
  const aheadMs = 3_600_000;
  for (let seed = 320; seed < 326; seed++) {
    const plan = quiet(seed, [
      { id: 1, at: 1000, kind: "clock-jump", who: 1, aheadMs },
      { id: 2, at: 2000, kind: "clock-drift", who: 2, ppm: 20_000 },
      { id: 3, at: 3000, kind: "clock-jump", who: 3, aheadMs },
    ]);
    const clocks = [0, 2 * aheadMs, 5 * aheadMs].map((offsetMs) => ({ offsetMs, driftPpm: 0 }));
    const { outcome } = await traced({ ...plan, clocks });
    assert.equal(outcome.failure, undefined, `seed ${seed}: ${outcome.failure?.message}`);
    const { faults, elections, committed } = outcome.figures;
    assert.deepEqual([faults["clock-jump"], faults["clock-drift"]], [2, 1]);
    assert.ok(elections <= 4 && committed > 20, `seed ${seed}: ${elections}, ${committed}`);
  }
});
