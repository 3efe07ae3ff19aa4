/** The log decides which version of a machine runs, and with which state it began. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeInput, machine, nextVersion, Refused } from "@holdfast/library";
import type { LedgerEntry } from "../src/consistency/ledger-entries.ts";
import { MemberMachine } from "../src/state/member-machine.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const first = machine({
  state: () => ({ names: [] as string[], seats: 10 }),
  commands: {
    join(state, name: string, at) {
      if (state.names.length >= state.seats) throw new Refused("Full");
      state.names.push(name);
      return at.version;
    },
    clear: (state) => void state.names.splice(0),
  },
  queries: { count: ({ names }) => names.length },
});

type First = ReturnType<typeof first.state>;

const withPlans = (old: First) => ({ plans: new Map(old.names.map((name) => [name, "old"])) });

function secondWith(upgrade: typeof withPlans, version = 2) {
  return nextVersion(first, {
    version,
    state: () => ({ plans: new Map<string, string>() }),
    upgrade,
    commands: {
      join({ plans }, name: string, at) {
        plans.set(name, "new");
        return at.version;
      },
      clear: null,
      leave: ({ plans }, name: string) => plans.delete(name),
    },
    queries: { count: ({ plans }) => plans.size, plans: ({ plans }) => [...plans.values()].join() },
  });
}
const second = secondWith(withPlans);

async function restart<S extends object, C extends object, Q extends object>(
  stage: MemberScene,
  id: number,
  declared: Parameters<typeof stage.start<S, C, Q>>[1],
) {
  await stage.crash(id);
  return await stage.start(id, declared);
}

test("application-9 with previous, upgrade runs at one entry on all, wherever their snapshots are", () =>
  withMembers(async (stage) => {
    const old = await stage.startAll(first);
    for (const [nth, member] of old.entries()) {
      await member.cluster.do.join(`user ${nth}`);
      await member.replica.snapshot();
    }
    const one = await restart(stage, 1, second);
    // So that it replays the switch.
    one.parts.snapshots = undefined;
    assert.equal(await one.cluster.do.join("during"), 1);
    assert.equal(await one.cluster.ask.count(), 4);
    const early = one.cluster.with({ timeoutMs: 300 });
    await assert.rejects(early.do.leave("during"), { reason: "old-members" });
    await assert.rejects(early.ask.plans(), { reason: "old-members" });
    await old[1].cluster.do.join("old program");

    const all = [one, await restart(stage, 2, second), await restart(stage, 3, second)] as const;
    assert.equal(await all[2].cluster.do.join("after"), 2);
    await stage.clock.sleep(10_000);
    for (const { cluster, events, failures } of [
      ...all.slice(1),
      await restart(stage, 1, second),
    ]) {
      assert.equal(await cluster.ask.plans(), "old,old,old,old,old,new");
      assert.deepEqual([events.map(({ kind }) => kind), failures], [["upgraded"], []]);
    }
  }));

test("while previous runs, its snapshots are of the old version, so the way back stays open", () =>
  withMembers(async (stage) => {
    const [, , { cluster }] = await stage.startAll(first);
    await cluster.do.join("ann");
    const upgraded = await restart(stage, 1, second);
    await upgraded.cluster.do.join("bob");
    await upgraded.replica.snapshot();
    assert.equal(await (await restart(stage, 1, first)).cluster.ask.count(), 2);
  }));

test("a new cluster begins with the newest version", () =>
  withMembers(async (stage) => {
    const [{ cluster, events }] = await stage.startAll(second);
    assert.deepEqual(
      [await cluster.do.join("ann"), await cluster.ask.plans(), events],
      [2, "new", []],
    );
  }));

test("an upgrade that throws leaves the old version running, until a higher one is there", () =>
  withMembers(async (stage) => {
    const upgrade = (old: { names: string[] }): never => {
      old.names.length = 0;
      throw new Error("oops");
    };
    await (await stage.startAll(first))[0].cluster.do.join("ann");
    const broken = secondWith(upgrade);
    const one = await restart(stage, 1, broken);
    for (const id of [2, 3]) await restart(stage, id, broken);
    await stage.clock.sleep(5000);
    assert.deepEqual([await one.cluster.do.join("bob"), await one.cluster.ask.count()], [1, 2]);
    assert.deepEqual(
      one.events.map(({ kind }) => kind),
      ["upgrade-failed"],
    );
    assert.match(one.parts.problems[0]?.text ?? "", /stays at version 1/);

    await restart(stage, 3, first);
    await stage.clock.sleep(1000);
    assert.equal(one.port.application.rollout, undefined);

    const corrected = secondWith(withPlans, 3);
    for (const id of [1, 2]) await restart(stage, id, corrected);
    const { cluster } = await restart(stage, 3, corrected);
    await stage.clock.sleep(5000);
    assert.equal(await cluster.ask.plans(), "old,old");
  }));

test("application-2 a member that has heard nobody yet writes nothing that the others lack", () =>
  withMembers(async (stage) => {
    const later = { ...first, version: 2, commands: { ...first.commands, more: () => {} } };
    const [one] = await stage.startAll(first);
    await one.cluster.do.join("ann");
    await stage.crash(2);
    const { cluster } = await restart(stage, 3, later);
    const [known, unknown] = [cluster.do.join("bob"), cluster.with({ timeoutMs: 9000 }).do.more()];
    await assert.rejects(unknown, { reason: "old-members", message: /update member 1/ });
    assert.equal(await known, 1);

    const other = await restart(stage, 1, later);
    const waiting = other.cluster.with({ timeoutMs: 9000 }).do.more();
    await assert.rejects(waiting, { reason: "old-members", message: /start or remove member 2/ });
    assert.match(
      `${other.port.application.rollout}`,
      /commands yet: update, start or remove member 2$/,
    );
    const two = await stage.start(2, first);
    assert.deepEqual([await two.cluster.ask.count(), two.failures, one.failures], [2, [], []]);
    await restart(stage, 2, later);
    await other.cluster.do.more();
    assert.equal(other.port.application.rollout, undefined);
  }));

test("the calls and the status name a member whose release of Holdfast is unknown", () =>
  withMembers(async (stage) => {
    const { port } = await stage.start(1, first);
    await stage.start(2, first);
    const message = /start or remove member 3$/;

    await assert.rejects(port.repairs.adopt(1), { message });
    assert.match(`${port.application.rollout}`, message);
  }));

test("application-8 the first state is the one in the log, whatever state() returns later", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll(first);
    for (const name of ["ann", "bob", "eve"]) await cluster.do.join(name);
    const state = () => ({ names: [], seats: 1 });
    for (const version of [1, 2]) {
      const changed = await restart(stage, 3, { ...first, version, state });
      assert.equal(await changed.cluster.ask.count(), 3);
    }
  }));

test("timers are in snapshots, and fire in an idle cluster", () =>
  withMembers(async (stage) => {
    const seats = machine({
      state: () => new Set<string>(),
      commands: {
        hold(held, seat: string, at) {
          held.add(seat);
          at.schedule(seat, { afterMs: 20_000, command: "free", input: seat });
        },
        free: (held, seat: string) => held.delete(seat),
      },
      queries: { held: (held) => held.size },
    });
    const [one] = await stage.startAll(seats);
    await one.cluster.do.hold("A1");
    const heldAt = stage.clock.now();
    await one.replica.snapshot();
    const { cluster } = await restart(stage, 1, seats);
    for await (const held of cluster.watch.held()) if (held === 0) break;
    const tookMs = stage.clock.now() - heldAt;
    assert.ok(tookMs > 19_900 && tookMs < 24_000, `${tookMs} ms`);
  }));

test("application-2 a member stops at its start only if it lacks the command of a pending timer", () =>
  withMembers(async (stage) => {
    const alarm = machine({
      state: () => ({}),
      commands: {
        set: (_state, key: string, at) => at.schedule(key, { afterMs: 600_000, command: "ring" }),
        ring() {},
        unused() {},
      },
    });
    const { set, ring } = alarm.commands;
    const [one] = await stage.startAll(alarm);
    await one.cluster.do.set("early");
    const failuresWith = async (commands: object) => {
      const { failures } = await restart(stage, 1, { ...alarm, commands });
      await stage.clock.sleep(5000);
      return failures.join();
    };

    assert.equal(await failuresWith({ set, ring }), "");
    assert.match(await failuresWith({ set }), /The timer "early" calls the command "ring"/);
  }));

test("application-9 timers that upgrade carries over fire once on all members, also after a replay", () =>
  withMembers(async (stage) => {
    const state = () => [] as string[];
    const queries = { freed: (freed: string[]) => freed };
    const before = machine({
      state,
      commands: {
        hold: (_freed, seat: string, at) =>
          at.schedule(seat, { afterMs: 30_000, command: "expire", input: seat }),
        expire: (freed, seat: string) => freed.push(`expired ${seat}`),
      },
      queries,
    });
    const after = nextVersion(before, {
      upgrade(freed, _version, at) {
        for (const [key, timer] of at.timers()) at.schedule(key, { ...timer, command: "free" });
        return freed;
      },
      commands: { hold: null, expire: null, free: (freed, seat: string) => freed.push(seat) },
    });
    await (await stage.startAll(before))[0].cluster.do.hold("A1");
    // So that it replays the switch.
    (await restart(stage, 1, after)).parts.snapshots = undefined;
    const [two, three] = [await restart(stage, 2, after), await restart(stage, 3, after)];
    await stage.clock.sleep(10_000);
    assert.deepEqual(await two.cluster.ask.freed(), []);
    await stage.clock.sleep(30_000);
    for (const { cluster, events } of [two, three, await restart(stage, 1, after)]) {
      assert.deepEqual(await cluster.ask.freed(), ["A1"]);
      assert.deepEqual(
        events.map(({ kind }) => kind),
        ["upgraded"],
      );
    }
  }));

test("upgrade gets at even if its entry was written to begin a new cluster", (t) =>
  withMembers(async (stage) => {
    const next = nextVersion(first, {
      state: first.state,
      upgrade: (old, _version, at) => ({ ...old, names: [`${at.timers().size} timers`] }),
    });
    // The entry of version 2 is held back, as if another member's with version 1 had overtaken it.
    const { ledgerEntry } = MemberMachine.prototype;
    let held: LedgerEntry | undefined;
    function overtaken(this: MemberMachine, entry: LedgerEntry) {
      if (entry.kind !== "release") return ledgerEntry.call(this, entry);
      held ??= entry;
      return ledgerEntry.call(this, entry.first ? { ...entry, version: 1 } : held);
    }
    t.mock.method(MemberMachine.prototype, "ledgerEntry", overtaken);

    const [{ cluster }] = await stage.startAll(next);

    assert.deepEqual([await cluster.do.join("ann"), await cluster.ask.count()], [2, 2]);
  }));

test("no depth and no name in an input keeps a member from taking snapshots", () =>
  withMembers(async (stage) => {
    const notes = machine({
      state: () => ({ byName: {} as Record<string, unknown>, last: {} as unknown }),
      commands: {
        save(state, [name, note]: [string, unknown]) {
          state.byName[name] = { note };
          state.last = { before: state.last, note };
        },
      },
      queries: { inherited: ({ byName }) => byName["note"] },
    });
    const [one] = await stage.startAll(notes);
    const deep = JSON.parse(`${"[".repeat(498)}${"]".repeat(498)}`);
    await Promise.all(Array.from({ length: 1200 }, () => one.cluster.do.save(["ann", 1])));
    await one.cluster.do.save(["ann", deep]);
    await one.cluster.do.save(["__proto__", "kept"]);
    await one.replica.snapshot();
    const again = await restart(stage, 1, notes);
    assert.equal(await again.cluster.ask.inherited(), "kept");
    await stage.clock.sleep(10_000);
    assert.deepEqual([one.events, again.events], [[], []]);
  }));

test("without previous and upgrade, the old version can restore a snapshot of the new one", () =>
  withMembers(async (stage) => {
    await (await stage.startAll(first))[0].cluster.do.join("before");
    const newer = await restart(stage, 1, { ...first, version: 2 });
    await newer.cluster.do.join("during");
    await newer.replica.snapshot();
    assert.equal(await (await restart(stage, 1, first)).cluster.ask.count(), 2);
  }));

test("without previous, the way back is open until a command is called", () =>
  withMembers(async (stage) => {
    await (await stage.startAll(first))[0].cluster.do.join("ann");
    for (const declared of [{ ...first, version: 2 }, first]) {
      for (const id of [1, 2, 3]) {
        assert.equal(await (await restart(stage, id, declared)).cluster.ask.count(), 1);
      }
      await stage.clock.sleep(5000);
    }
    assert.equal(await (await restart(stage, 1, first)).cluster.do.join("bob"), 1);
  }));

test("a command of a release that was taken back is refused, and stops nobody", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll({ ...first, commands: { ...first.commands, more: () => {} } });
    await all[0].cluster.do.join("ann");
    const { cluster, port } = await restart(stage, 1, first);
    await cluster.do.join("bob");
    await assert.rejects(async () => port.application.entryOf("more", encodeInput(undefined), {}), {
      reason: "unknown-name",
    });
  }));

test("a log with a failed upgrade replays alike with the old code and with the corrected one", () =>
  withMembers(async (stage) => {
    await (await stage.startAll(first))[0].cluster.do.join("ann");
    const broken = secondWith(() => assert.fail("oops"));
    // So that all replay the whole log, as a member does that joins later.
    for (const id of [1, 2, 3]) (await restart(stage, id, broken)).parts.snapshots = undefined;
    await stage.clock.sleep(5000);
    await (await restart(stage, 2, first)).cluster.do.join("bob");
    assert.equal(await (await restart(stage, 1, first)).cluster.ask.count(), 2);
    const corrected = secondWith(withPlans, 3);
    for (const id of [1, 2]) await restart(stage, id, corrected);
    const { cluster, events } = await restart(stage, 3, corrected);
    await stage.clock.sleep(5000);
    assert.equal(await cluster.ask.plans(), "old,old");
    assert.equal(events.at(-1)?.kind, "upgraded");
  }));

test("commands of a member keep their order while some wait for a version or a new command", () =>
  withMembers(async (stage) => {
    const add = (state: { total: number }): number => ++state.total;
    const counter = machine({ state: () => ({ total: 0 }), commands: { add } });
    const later = machine({ ...counter, version: 2, commands: { add, more: add } });
    const assertInOrder = async (gapMs: number, call: () => Promise<number>): Promise<void> => {
      const calls: Promise<number>[] = [];
      while (calls.length < 40) {
        calls.push(call());
        await stage.clock.sleep(gapMs);
      }
      const totals = await Promise.all(calls);
      assert.deepEqual(
        totals,
        totals.toSorted((one, other) => one - other),
      );
    };
    await (await stage.startAll(counter))[0].cluster.do.add();
    await restart(stage, 2, later);
    const { cluster } = await restart(stage, 1, later);
    await cluster.kv.put("caught", "up");
    await assertInOrder(0.3, () => cluster.do.add());

    const waiting = assertInOrder(15, () => cluster.do.more());
    await stage.clock.sleep(200);
    assert.equal(await cluster.with({ timeoutMs: 50 }).do.add(), 42);
    await restart(stage, 3, later);
    await waiting;
  }));
