/** A member whose code doesn't fit the data stops, and says what it lacks. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Machine, machine, nextVersion } from "@holdfast/library";
import { foundedBy } from "@holdfast/testkit";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { afterPlaceholder, withoutLedgerFormat } from "./old-entries.ts";

const v1 = machine({
  state: () => ({ money: 0 }),
  commands: { add: (state, n: number) => (state.money += n) },
  queries: { money: ({ money }) => money },
});
const v2 = nextVersion(v1, { upgrade: ({ money }) => ({ money: money * 100 }) });
const dropped = machine({
  version: 2,
  state: v1.state,
  commands: v1.commands,
  queries: { money: ({ money }) => money },
});
const withTips = { ...v1, state: () => ({ money: 0, tips: 0 }) };

function alone(scene: (stage: MemberScene) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    await scene(stage);
  });
}

/** Restarts a member. Resolves with the message with which it stops, or with "runs". */
async function outcomeOf(
  stage: MemberScene,
  id: number,
  declared: Machine<object, object, object>,
) {
  await stage.kill(id);
  try {
    const { failures } = await stage.start(id, declared);
    await stage.clock.sleep(5000);
    return failures[0]?.message ?? "runs";
  } catch (error) {
    assert.equal(Object(error).code, "MACHINE_VERSION");
    return String(error);
  }
}

/** Members 1 and 2 switch to version 2, which member 3 has announced just before its crash. */
async function switchWithoutThird(stage: MemberScene) {
  await (await stage.startAll(v1))[0].cluster.do.add(7);
  for (const id of [1, 2, 3]) await stage.kill(id);
  const [one] = await stage.startAll(v2);
  while (one.replica.releases.get(3) === undefined) await stage.clock.sleep(1);
  await stage.crash(3);
  await stage.clock.sleep(5000);
  assert.equal(await one.cluster.do.add(1), 701);
  return one;
}

for (const [way, trailingEntries] of [
  ["entry", 1000],
  ["snapshot", 0],
] as const) {
  test(`application-22 a member that skips a version stops at the ${way} that has it`, () =>
    withMembers(async (stage) => {
      stage.config = { trailingEntries };
      const one = await switchWithoutThird(stage);
      const upgrade = ({ money }: { money: number }) => ({ money: -money });
      const skipping = [nextVersion(v1, { version: 3, upgrade }), nextVersion(v1, { version: 3 })];
      for (const declared of skipping) {
        const outcome = await outcomeOf(stage, 3, declared);
        assert.match(outcome, /reached version 2 .* lacks: derive version 3 from version 2/);
      }
      assert.equal(await one.cluster.do.add(1), 702);
      await stage.kill(3);
      assert.equal(await (await stage.start(3, v2)).cluster.ask.money(), 702);
    }));
}

test("application-22 a member that has dropped an upgrade which it still needs stops", () =>
  withMembers(async (stage) => {
    stage.config = { trailingEntries: 1000 };
    await switchWithoutThird(stage);
    assert.match(await outcomeOf(stage, 3, dropped), /from version 1 to version 2, .* lacks/);
    await stage.kill(3);
    assert.equal(await (await stage.start(3, v2)).cluster.ask.money(), 701);
  }));

test("application-22 old versions can be dropped after the switch, and new ones derived", () =>
  withMembers(async (stage) => {
    await switchWithoutThird(stage);
    await stage.start(3, v2);
    await stage.clock.sleep(5000);
    const v3 = nextVersion(dropped, { upgrade: ({ money }) => ({ money: money + 0.5 }) });
    for (const id of [1, 2, 3]) assert.equal(await outcomeOf(stage, id, dropped), "runs");
    for (const id of [1, 2]) assert.equal(await outcomeOf(stage, id, v3), "runs");
    await stage.kill(3);
    const { cluster, events } = await stage.start(3, v3);
    await stage.clock.sleep(5000);
    assert.deepEqual(
      [await cluster.ask.money(), events.map(({ kind }) => kind)],
      [701.5, ["upgraded"]],
    );
  }));

for (const isConfirmed of [true, false]) {
  test(`application-22 a new member without the old versions takes the state of another (${isConfirmed ? "all" : "two"} have run)`, () =>
    withMembers(async (stage) => {
      stage.founding = undefined;
      stage.options = { addresses: { 1: "1", 2: "2", 3: "3" }, replaceAfterMs: 2000 };
      const one = await switchWithoutThird(stage);
      // Without member 3, no comparison has confirmed the states of the others since their start.
      if (isConfirmed) await stage.start(3, v2);
      await stage.clock.sleep(5000);
      await stage.kill(3);
      stage.disks.delete(3);

      const { cluster, failures } = await stage.start(3, dropped);

      const money = await cluster.with({ timeoutMs: 30_000 }).ask.money();
      assert.deepEqual([money, failures, one.parts.problems], [701, [], []]);
    }));
}

test("application-22 a new member of a cluster that has begun with version 2 needs no copy", () =>
  withMembers(async (stage) => {
    stage.founding = undefined;
    stage.options = { addresses: { 1: "1", 2: "2", 3: "3" }, replaceAfterMs: 2000 };
    const [one] = await stage.startAll(v2);
    await one.cluster.with({ timeoutMs: 30_000 }).do.add(7);
    await stage.kill(3);
    stage.disks.delete(3);

    const { cluster, events } = await stage.start(3, v2);

    assert.equal(await cluster.with({ timeoutMs: 30_000 }).ask.money(), 7);
    assert.deepEqual(events, []);
  }));

test("application-22 a placeholder doesn't replay the commands of an atomic version", () =>
  alone(async (stage) => {
    await (await stage.start(1, v1)).cluster.do.add(7);
    const outcome = await outcomeOf(
      stage,
      1,
      afterPlaceholder(v1, (old) => old),
    );
    assert.match(outcome, /only a placeholder for version 1/);
  }));

for (const end of ["kill", "close", "snapshot"] as const) {
  test(`application-8 a new field needs a version, and the earlier code starts again (${end})`, () =>
    alone(async (stage) => {
      const { cluster, replica } = await stage.start(1, v1);
      await cluster.do.add(7);
      if (end === "snapshot") await replica.snapshot();
      await (end === "close" ? stage.close(1) : stage.kill(1));

      const message = /version 1 has the new field tips.*nextVersion/;
      await assert.rejects(stage.start(1, withTips), { code: "MACHINE_VERSION", message });
      const derived = nextVersion(v1, { state: withTips.state } as never);
      for (const declared of [derived, { ...withTips, version: 2 }])
        assert.match(
          await outcomeOf(stage, 1, declared),
          /version 2 has the new field tips.*upgrade/,
        );

      await stage.kill(1);
      assert.equal(await (await stage.start(1, v1)).cluster.do.add(1), 8);
      const right = nextVersion(v1, { upgrade: (old) => ({ ...old, tips: 0 }) });
      for (const _ of ["switches", "restarts"])
        assert.equal(await outcomeOf(stage, 1, right), "runs");
      const edited = nextVersion(v1, { upgrade: (old) => ({ ...old, tips: 0, fees: 0 }) });
      assert.match(await outcomeOf(stage, 1, edited), /version 2 has the new field fees/);
    }));
}

test("application-8 a member with a new field stops no other, and neither does a new member", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll(v1);
    await one.cluster.do.add(7);
    assert.match(await outcomeOf(stage, 3, withTips), /new field tips/);
    assert.equal(await one.cluster.do.add(1), 8);
    assert.equal(await outcomeOf(stage, 3, v1), "runs");
    assert.deepEqual([one.failures, two.failures], [[], []]);
  }));

test("application-8 a cluster of 0.10 keeps the fields that it has gained, and records them unasked", (t) =>
  alone(async (stage) => {
    const upgradeHoldfast = withoutLedgerFormat(t);
    await (await stage.start(1, v1)).cluster.do.add(7);
    await stage.kill(1);
    upgradeHoldfast();
    const { events } = await stage.start(1, withTips);
    await stage.clock.sleep(5000);
    assert.match(events[0]?.text ?? "", /ignores tips of state\(\).*add it in upgrade/);

    assert.equal(await outcomeOf(stage, 1, withTips), "runs");
    const more = { ...v1, state: () => ({ money: 0, tips: 0, fees: 0 }) };
    assert.match(await outcomeOf(stage, 1, more), /new field fees/);
  }));

test("application-8 what commands add to the state or delete from it doesn't count", () =>
  alone(async (stage) => {
    const names = machine({
      state: (): Record<string, number> => ({ ann: 1 }),
      commands: {
        swap(state) {
          delete state["ann"];
          state["bob"] = 1;
        },
      },
    });
    const { cluster, replica } = await stage.start(1, names);
    await cluster.do.swap();
    await replica.snapshot();
    assert.equal(await outcomeOf(stage, 1, names), "runs");
  }));

test("application-8 only fields count as new, and not the data in a first state", async () => {
  let draws = 0;
  const wide = (count: number) => () =>
    Object.fromEntries(Array.from({ length: count }, (_, nth) => [`${"k".repeat(nth)}x`, 0]));
  const changes: readonly (readonly [() => object, () => object, RegExp])[] = [
    [() => ({}), () => ({ count: 0 }), /new field count,/],
    [() => ({ totals: { sold: 0 } }), () => ({ totals: { sold: 0, tips: 0 } }), /totals\.tips,/],
    [() => ({ a: 0, b: 0 }), () => ({ b: 1 }), /^runs/],
    [() => ({ users: {} }), () => ({ users: { ann: 1 } }), /^runs/],
    [() => ({ last: null }), () => ({ last: { id: 1 } }), /^runs/],
    [() => new Map(), () => new Map([["ann", 1]]), /^runs/],
    [() => [], () => ["ann"], /^runs/],
    [() => ({ "2027-01-05": 0 }), () => ({ "2027-01-06": 0 }), /^runs/],
    [() => ({ a: 0 }), () => ({ [`id${"x".repeat(++draws)}`]: 0 }), /^runs/],
    [wide(200), wide(201), /^runs/],
  ];
  for (const [before, after, outcome] of changes) {
    await alone(async (stage) => {
      const commands = { touch() {} };
      await (await stage.start(1, { state: before, commands })).cluster.do.touch();
      assert.match(await outcomeOf(stage, 1, { state: after, commands }), outcome, `${after}`);
    });
  }
});
