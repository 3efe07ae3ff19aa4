/** `simulate` with the machine itself: earlier results, timers, upgrades and untested commands. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { machine, nextVersion, Refused, simulated } from "@holdfast/library";
import { type EarlierCalls, type SimulationFailedError, simulate } from "@holdfast/sim";
import type { RandomStream } from "@holdfast/virtual";
import { encode, FleetingShop, order } from "./user-machines.ts";

const DAY_MS = 86_400_000;
const QUICK = { seed: 1, durationMs: 1000, shrinkRuns: 0 };

const hall = machine({
  state: () => ({ holds: new Map<string, number>(), sold: [] as number[] }),
  commands: {
    hold({ holds, sold }, seat: number, at) {
      if (sold.includes(seat)) throw new Refused("Sold");
      const id = at.uuid();
      holds.set(id, seat);
      at.schedule(id, { afterMs: 300_000, command: "free", input: id });
      return id;
    },
    pay({ holds, sold }, id: string) {
      const seat = holds.get(id);
      if (seat === undefined) throw new Refused("No such hold");
      // The mistake: two guests may hold the same seat.
      sold.push(seat);
      holds.delete(id);
    },
    free: ({ holds }, id: string) => holds.delete(id),
  },
});

function holdAndPay(
  random: RandomStream,
  _nth: number,
  earlier: EarlierCalls<typeof hall.commands>,
) {
  const held = random.chance(1, 3) ? earlier.hold.shift() : undefined;
  return held === undefined ? { hold: random.below(3) } : { pay: held.result };
}

const counter = machine({
  state: () => ({ total: 0, added: [] as number[] }),
  commands: {
    add(state, amount: number) {
      state.added.push(amount);
      state.total += amount;
    },
  },
});
const add = (random: RandomStream) => ({ add: 1 + random.below(9) });

/** A validator that accepts every input. */
const anyCents = {
  "~standard": {
    validate: (value: unknown) => ({ value }),
    types: undefined as { input: { cents: number }; output: { cents: number } } | undefined,
  },
};

async function failureOf(run: Promise<unknown>): Promise<SimulationFailedError> {
  const error = await run.then(
    () => assert.fail("The simulation has passed"),
    (thrown: SimulationFailedError) => thrown,
  );
  assert.equal(error.code, "SIM_FAILED", error.stack);
  return error;
}

function captureWarnings(t: TestContext): string[] {
  const printed: string[] = [];
  t.mock.method(console, "warn", (text: string) => printed.push(text));
  return printed;
}

test("a workload uses earlier results, and equal seeds give equal reports", async (t) => {
  const printed = captureWarnings(t);
  const run = () => simulate({ machine: hall, workload: holdAndPay, ...QUICK });

  const [one, other] = await Promise.all([run(), run()]);

  assert.deepEqual([one.neverSucceeded, printed], [[], []]);
  assert.deepEqual(one, other);
});

test("a seat that is sold twice is found, and the shrunk plan repeats that", async () => {
  const options = {
    machine: hall,
    workload: holdAndPay,
    invariant: ({ sold }: { sold: number[] }) => new Set(sold).size === sold.length,
  };

  const error = await failureOf(simulate({ ...options, seed: 1 }));
  const again = await failureOf(simulate({ ...options, plan: error.plan, shrinkRuns: 0 }));

  assert.match(
    error.message,
    /invariant broken.*It returned false\n {2}command .*"pay".*smallest/s,
  );
  assert.equal(again.failure.message, error.failure.message);
});

test("commands that never succeed are named with the reason, once for all seeds", async (t) => {
  const printed = captureWarnings(t);

  for (const seed of [1, 2]) {
    const workload = () => ({ pay: "a guess" });
    const report = await simulate({ machine: hall, workload, ...QUICK, seed });
    assert.deepEqual(report.neverSucceeded, ["hold", "pay", "free"]);
  }

  assert.equal(printed.length, 1);
  assert.match(printed.join(), /hold: never called\n {2}pay: refused \(No such hold\)\n {2}free/);
});

test("a command whose validator refuses every input is named with its message", async (t) => {
  const printed = captureWarnings(t);
  const never = { "~standard": { validate: () => ({ issues: [{ message: "Too small" }] }) } };
  const strict = { ...counter, inputs: { add: never } };

  await simulate({ machine: strict, workload: add, ...QUICK });

  assert.match(printed.join(), /add: refused \(input: Too small\)/);
});

test("a seed whose cluster gets no call through still tests every command", async () => {
  const report = await simulate({ machine: hall, workload: holdAndPay, seed: 1, durationMs: 1 });

  assert.deepEqual(report.neverSucceeded, []);
});

/** A timer that repeats each second, and one that runs `ring` after `afterMs`. */
function alarmAfter(afterMs: number, ring: () => number) {
  return machine({
    state: () => ({ ticks: 0, rung: 0 }),
    commands: {
      set(_state, _input: undefined, at) {
        at.schedule("tick", { afterMs: 1000, command: "tick" });
        at.schedule("first", { afterMs, command: "snooze" });
      },
      tick(state, _input: undefined, at) {
        state.ticks++;
        at.schedule("tick", { afterMs: 1000, command: "tick" });
      },
      snooze(_state, _input: undefined, at) {
        at.schedule("second", { afterMs, command: "ring" });
      },
      ring(state) {
        state.rung = ring();
      },
    },
  });
}
const set = () => ({ set: undefined });

test("a timer that a timer sets after a month fires, although another repeats forever", async () => {
  const alarm = alarmAfter(30 * DAY_MS, () => 1);

  const report = await simulate({ machine: alarm, workload: set, ...QUICK });

  assert.deepEqual(report.neverSucceeded, []);
});

test("a late timer that reads an outside variable is found, also through simulated", async () => {
  let outside = 0;
  const alarm = alarmAfter(DAY_MS, () => ++outside);

  const errors = [
    await failureOf(simulate({ machine: alarm, workload: set, ...QUICK })),
    await failureOf(simulate({ machine: () => simulated(alarm), workload: set, ...QUICK })),
  ];

  for (const { message } of errors) assert.match(message, /states differ.*a timer, .*"ring"/s);
});

test("a late timer that throws or breaks the invariant is found", async () => {
  const throwing = alarmAfter(DAY_MS, () => assert.fail("No bell"));
  const ringing = alarmAfter(DAY_MS, () => 1);

  const threw = await failureOf(simulate({ machine: throwing, workload: set, ...QUICK }));
  const broke = await failureOf(
    simulate({ machine: ringing, workload: set, invariant: ({ rung }) => rung === 0, ...QUICK }),
  );

  assert.match(threw.message, /Command "ring": No bell/);
  assert.match(broke.message, /invariant broken.*a timer, .*"ring"/s);
});

test("a timer whose delay doubles forever ends before its date is out of range", async () => {
  const backoff = machine({
    state: () => ({ last: "" }),
    commands: {
      retry(state, afterMs: number, at) {
        state.last = new Date(at.date).toISOString();
        at.schedule("retry", { afterMs, command: "retry", input: 2 * afterMs });
      },
    },
  });

  const report = await simulate({ machine: backoff, workload: () => ({ retry: 100 }), ...QUICK });

  assert.deepEqual(report.neverSucceeded, []);
});

test("a machine over bytes gets its last deadline too", async () => {
  class LateShop extends FleetingShop {
    override apply(...args: Parameters<FleetingShop["apply"]>): unknown {
      const result = super.apply(...args);
      this.deadline += DAY_MS;
      return result;
    }

    override expire(): void {
      throw new RangeError("Too late");
    }
  }
  const workload = (random: RandomStream): Uint8Array => encode(order(random));

  const error = await failureOf(simulate({ machine: () => new LateShop(), workload, ...QUICK }));

  assert.equal(error.failure.check, "machine: expire threw");
});

test("an upgrade that throws only for a filled state is found, with its error", async () => {
  const cause = new RangeError("Not empty");
  const broken = nextVersion(counter, {
    upgrade(old) {
      if (old.total > 0) throw cause;
      return old;
    },
  });

  const error = await failureOf(simulate({ machine: broken, workload: add, ...QUICK }));
  const again = await failureOf(simulate({ machine: broken, workload: add, plan: error.plan }));

  assert.match(error.message, /upgrade threw.*Not empty.*upgrade to version 2, on a state/s);
  assert.equal(error.cause, cause);
  assert.equal(again.failure.message, error.failure.message);
});

test("an upgrade that breaks the invariant is found, and the right one passes", async () => {
  const inCents = (factor: number) =>
    nextVersion(counter, {
      upgrade: (old) => ({ total: old.total * 100, added: old.added.map((one) => one * factor) }),
    });
  const invariant = ({ total, added }: ReturnType<typeof counter.state>) =>
    total === added.reduce((sum, one) => sum + one, 0);

  const report = await simulate({ machine: inCents(100), workload: add, invariant, ...QUICK });
  const run = simulate({ machine: inCents(1), workload: add, invariant, ...QUICK });

  assert.deepEqual(report.neverSucceeded, []);
  assert.match((await failureOf(run)).message, /invariant broken.*"upgrade to version 2"/s);
});

test("an upgrade that reads an outside variable is found, also in an earlier version", async () => {
  let outside = 0;
  const second = nextVersion(counter, {
    upgrade: (old) => ({ ...old, added: old.added.map(() => ++outside) }),
  });

  for (const newest of [second, nextVersion(second, {})]) {
    const error = await failureOf(simulate({ machine: newest, workload: add, ...QUICK }));
    assert.match(error.message, /states differ.*"upgrade to version 2"/s);
  }
});

test("the new version gets the old version's results and pending timers", async () => {
  const second = nextVersion(hall, {
    upgrade: (old) => ({ ...old, oldIds: new Set(old.holds.keys()) }),
    commands: {
      pay({ oldIds }, id: string) {
        if (!oldIds.has(id)) throw new Refused("Only old holds can be paid");
      },
      free({ oldIds }, id: string) {
        if (!oldIds.has(id)) throw new Refused("Only old holds can be freed");
      },
    },
  });

  const report = await simulate({
    machine: second,
    workload: (random, nth, { hold }) =>
      random.chance(1, 2) ? { hold: nth } : { pay: hold[random.below(hold.length)]?.result ?? "" },
    ...QUICK,
  });

  assert.deepEqual(report.neverSucceeded, []);
});

test("the mistakes of an old version don't fail the version that fixes them", async () => {
  let outside = 0;
  const first = machine({
    state: () => ({ total: 0 }),
    commands: {
      add(state, amount: number) {
        state.total += amount + outside++;
        if (amount > 5) throw new RangeError("Too much");
      },
    },
  });
  const fixed = nextVersion(first, {
    commands: { add: (state, amount: number) => (state.total += amount) },
  });

  const report = await simulate({ machine: fixed, workload: add, ...QUICK });

  assert.deepEqual(report.neverSucceeded, []);
  assert.ok(outside >= 100, `${outside} calls of the old command`);
});

test("an old command with another input is named until it has its own workload", async (t) => {
  const printed = captureWarnings(t);
  const totals: number[] = [];
  const second = nextVersion(counter, {
    upgrade(old) {
      if (old.added.length > 0) totals.push(old.total);
      return old;
    },
    inputs: { add: anyCents },
    commands: { add: (state, { cents }: { cents: number }) => (state.total += cents) },
  });
  const options = { machine: second, workload: () => ({ add: { cents: 5 } }), ...QUICK };

  const without = await simulate(options);
  assert.deepEqual([without.neverSucceeded, totals], [["add (version 1)"], []]);
  assert.match(printed.join(), /add \(version 1\): may take another input.*oldWorkloads/);

  const report = await simulate({ ...options, oldWorkloads: { 1: () => ({ add: 2 }) } });
  assert.deepEqual([report.neverSucceeded, totals[0]], [[], 200]);
});

test("a machine with a snapshot of its own is upgraded from that snapshot", async () => {
  const stored = {
    snapshot: (state: { total: number }) => [Uint8Array.of(state.total)],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const [total = 0] of chunks) return { total };
      return assert.fail("No chunk");
    },
  };
  const first = machine({
    state: () => ({ total: 0 }),
    commands: { set: (state, total: number) => (state.total = total) },
    ...stored,
  });
  const seen = new Set<number>();
  const second = nextVersion(first, {
    upgrade: ({ total }) => ({ total: seen.add(total).has(7) ? total : 0 }),
    ...stored,
  });

  await simulate({ machine: second, workload: () => ({ set: 7 }), ...QUICK });

  assert.ok(seen.has(7));
});

test("through simulated, upgrade doesn't run and is named", async (t) => {
  const printed = captureWarnings(t);
  const second = nextVersion(counter, { upgrade: (old) => old });

  const report = await simulate({
    machine: () => simulated(second),
    workload: (_random, _nth, earlier) => ({ add: earlier.add.at(-1)?.input ?? 1 }),
    invariant: (copy) => assert.ok(copy.state().total >= 0),
    ...QUICK,
  });

  assert.deepEqual(report.neverSucceeded, ["upgrade"]);
  assert.match(printed.join(), /upgrade: runs only if the option machine is the machine itself/);
});

test("a command may change the state before it refuses, unless atomic is false", async () => {
  const stock = machine({
    state: () => ({ left: 5 }),
    commands: {
      take(state, count: number, at) {
        state.left -= count;
        at.schedule("again", { afterMs: DAY_MS, command: "take", input: 9 });
        if (state.left < 0) throw new Refused("Sold out");
      },
    },
  });
  const options = { workload: () => ({ take: 2 }), ...QUICK };

  await simulate({ machine: stock, invariant: ({ left }) => left >= 0, ...options });
  const error = await failureOf(simulate({ machine: { ...stock, atomic: false }, ...options }));

  assert.match(error.message, /Command "take" refused, but had changed the state/);
});

test("a query that sorts a large state is found, and one that needs an input passes", async () => {
  const scores = (top: (all: { points: number }[]) => unknown) =>
    machine({
      state: () => ({ all: Array.from({ length: 1500 }, (_, points) => ({ points })) }),
      commands: { nothing: () => {} },
      queries: { byName: (_state, name: string) => name.trim(), top: ({ all }) => top(all) },
    });
  const sorted = (all: { points: number }[]) => all.sort((one, other) => other.points - one.points);
  const options = { workload: () => ({ nothing: undefined }), ...QUICK, durationMs: 1, nodes: 1 };

  await simulate({ machine: scores((all) => sorted([...all])), ...options });
  const error = await failureOf(simulate({ machine: scores(sorted), ...options }));

  assert.match(error.message, /Query "top" changes the state/);
});

test("a wrong machine or old workload is refused with what would be right", async () => {
  const second = nextVersion(counter, {});
  const wrong: readonly (readonly [object, RegExp])[] = [
    [{ machine: () => counter }, /^machine: must be the machine, not a function/],
    [{ machine: simulated(counter) }, /^machine: must come from machine\(\), or be a function/],
    [{ machine: { commands: {} } }, /^machine: is refused \(.*state: must be a function/],
    [{ machine: counter, oldWorkloads: { 1: add } }, /^oldWorkloads: needs a machine from next/],
    [{ machine: second, oldWorkloads: { 2: add } }, /^oldWorkloads: must have earlier .*\(1\)/],
    [{ machine: second, oldWorkloads: { 1: 5 } }, /^oldWorkloads: must have a function for/],
  ];
  for (const [options, message] of wrong) {
    const run = simulate({ machine: counter, workload: add, seed: 1, ...options });
    await assert.rejects(run, { code: "SIM_OPTION", message });
  }
  // @ts-expect-error: the workload must give the machine's own commands.
  const run = simulate({ machine: counter, workload: () => ({ plus: 1 }), seed: 1 });
  await assert.rejects(run, { code: "SIM_OPTION", field: "workload" });
});

const COUNTING = { workload: () => ({ add: undefined }), seed: 1, shrinkRuns: 0 };
const TALLY = machine({ state: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });

test("an upgrade may read the clock and draw, also for the state of a new cluster", async () => {
  const upgrade = (old: { total: number }) => ({ ...old, since: Date.now(), luck: Math.random() });
  const report = await simulate({ ...COUNTING, machine: nextVersion(TALLY, { upgrade }) });
  assert.deepEqual(report.neverSucceeded, []);
});

test("a new field without an upgrade is found, and an async invariant is refused", async () => {
  const grown = nextVersion(TALLY, { state: () => ({ total: 0, takings: 0 }) } as object);
  await assert.rejects(simulate({ ...COUNTING, machine: grown }), /new field takings/);
  const invariant = (async () => false) as never;
  await assert.rejects(simulate({ ...COUNTING, machine: TALLY, invariant }), /can't be async/);
});

test("a placeholder for code that is gone isn't upgraded", async () => {
  const gone = machine({ state: () => ({}) as { total: number }, commands: {} });
  const upgrade = (old: { total: number }) => ({ total: old.total * 100 });
  const next = nextVersion(gone, { state: TALLY.state, upgrade, commands: TALLY.commands });
  const invariant = ({ total }: { total: number }) => total >= 0;
  assert.ok((await simulate({ ...COUNTING, machine: next, invariant })).commands > 0);
});

test("a workload may repeat its calls with idempotency keys", async () => {
  const orders = machine({
    state: (): number[] => [],
    commands: { order: (ids, id: number) => ids.push(id) },
  });
  const run = (hasKey: boolean) =>
    simulate({
      ...QUICK,
      machine: orders,
      workload(random) {
        const id = random.below(5);
        return {
          order: id,
          idempotency: { key: hasKey ? `${id}` : undefined, rememberMs: DAY_MS },
        };
      },
      invariant: (ids) => new Set(ids).size === ids.length,
    });

  await run(true);
  await assert.rejects(run(false), /invariant broken/);
});
