/** A repair needs independent evidence, and whatever is replaced can be brought back. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, machine, nextVersion } from "@holdfast/cluster";
import { type MemberScene, withMembers } from "./member-scene.ts";

/** `rate` stands for a change of the code. */
const bankAt = (rate = 1) =>
  machine({
    state: () => ({ euros: 0, order: [] as number[] }),
    commands: {
      deposit(state, euros: number) {
        state.euros += euros * rate;
        state.order.push(euros);
      },
      later: (_state, afterMs: number, at: At) =>
        void at.schedule("bonus", { afterMs, command: "deposit", input: 7 }),
      rate: () => rate,
    },
    queries: { euros: ({ euros }) => euros },
  });

/** Members with 10 euros, on which all have agreed: the leader first. */
async function banks(stage: MemberScene, everyBytes?: number) {
  stage.config = { trailingEntries: 2 };
  stage.options = {
    snapshotEveryEntries: 40,
    ...(everyBytes && { snapshotEveryBytes: everyBytes }),
  };
  const all = await stage.startAll(bankAt());
  await all[0].cluster.do.deposit(10);
  await stage.clock.sleep(5000);
  const leads = (one: (typeof all)[0]) => Number(one.replica.status().role === "leader");
  return all.toSorted((a, b) => leads(b) - leads(a)) as unknown as typeof all;
}

type Bank = Awaited<ReturnType<typeof banks>>[0];
const idOf = ({ replica }: Bank) => replica.status().id;
const said = ({ parts }: Bank) => parts.problems.map(({ text }) => text).join();
const hasTrouble = ({ parts }: Bank) => parts.problems.some(({ isTrouble }) => isTrouble);
const filesOf = (stage: MemberScene, one: Bank) => stage.files.get(idOf(one)) ?? assert.fail();
const statesIn = (stage: MemberScene, one: Bank) =>
  [...filesOf(stage, one).keys()].filter((name) => !/^pending-|\.info$/.test(name));

async function deposit(stage: MemberScene, at: Bank, times: number) {
  for (let nth = 0; nth < times; nth++) await at.cluster.do.deposit(1);
  await stage.clock.sleep(8000);
}

/** The leader goes wrong while the third member is down, which returns after 200 commands. */
async function returnsToDispute(stage: MemberScene, everyBytes?: number) {
  const [leader, sound, away] = await banks(stage, everyBytes);
  await stage.crash(idOf(away));
  leader.state.euros -= 1000;
  await deposit(stage, leader, 1);
  await deposit(stage, leader, 200);
  const back = await stage.start(idOf(away), bankAt());
  await stage.clock.sleep(10_000);
  return { leader, sound, back };
}

test("application-14 a snapshot of a wrong leader is no second vote, also after a restart", () =>
  withMembers(async (stage) => {
    const { leader, sound, back } = await returnsToDispute(stage, 2000);
    assert.deepEqual([back.state.euros, sound.state.euros], [-789, 211]);
    await back.replica.snapshot();
    await stage.crash(idOf(back));
    const again = await stage.start(idOf(back), bankAt());
    await deposit(stage, sound, 1);
    assert.equal(await sound.cluster.ask.euros(), 212);
    for (const one of [leader, sound, again]) assert.match(said(one), /no majority agrees/);
    await again.port.repairs.adopt(idOf(sound));
    await stage.clock.sleep(5000);
    for (const one of [leader, sound, again])
      assert.deepEqual([one.state.euros, said(one)], [212, ""]);
  }));

test("application-17 members that differ keep their logs, so one that returns decides", () =>
  withMembers(async (stage) => {
    const { leader, sound, back } = await returnsToDispute(stage);
    for (const one of [leader, sound, back])
      assert.deepEqual([one.state.euros, said(one)], [211, ""]);
    assert.notEqual(leader.replica.status().role, "leader");
  }));

test("application-14 members that restart with a changed command outvote no one, and aren't ready", async () => {
  // Without the pause, no check has covered the last command.
  for (const pauseMs of [5000, 0]) {
    await withMembers(async (stage) => {
      const [leader, follower, sound] = await banks(stage);
      for (const one of [leader, follower]) await one.replica.snapshot();
      await leader.cluster.do.deposit(5);
      await stage.clock.sleep(pauseMs);
      const restart = async (rate: number) => {
        for (const one of [leader, follower]) await stage.crash(idOf(one));
        return [
          await stage.start(idOf(leader), bankAt(rate)),
          await stage.start(idOf(follower), bankAt(rate)),
        ];
      };
      const changed = await restart(2);
      for (let ms = 0; ms < 15_000; ms += 10) {
        assert.deepEqual(changed.map(hasTrouble), [true, true], `after ${ms} ms`);
        await stage.clock.sleep(10);
      }
      assert.deepEqual([await sound.cluster.ask.euros(), hasTrouble(sound)], [15, false]);
      const restored = await restart(1);
      await stage.clock.sleep(10_000);
      for (const one of [sound, ...restored])
        assert.deepEqual([one.state.euros, said(one)], [15, ""]);
    });
  }
});

test("application-14 one member with a changed command halts the rollout, also by snapshot", async () => {
  for (const missed of [0, 200]) {
    await withMembers(async (stage) => {
      const [leader, , first] = await banks(stage, 4000);
      await first.replica.snapshot();
      const { snapshotIndex } = first.replica.status();
      await deposit(stage, leader, 1);
      assert.equal(first.replica.status().snapshotIndex, snapshotIndex, "a replay has the deposit");
      // After a loss of power it wouldn't know what is committed, and replay nothing.
      await first.cluster.close();
      await stage.crash(idOf(first));
      await deposit(stage, leader, missed);
      const changed = await stage.start(idOf(first), bankAt(2));
      for (let ms = 0; ms < 30_000; ms += 10) {
        assert.ok(hasTrouble(changed), `ready after ${ms} ms`);
        await stage.clock.sleep(10);
      }
      assert.match(said(changed), /before its restart, and doesn't serve/);
      await stage.crash(idOf(first));
      const restored = await stage.start(idOf(first), bankAt());
      await stage.clock.sleep(5000);
      assert.deepEqual([restored.state.euros, said(restored)], [11 + missed, ""]);
    });
  }
});

test("application-14 a changed command that first runs on the leader's snapshot halts the rollout", () =>
  withMembers(async (stage) => {
    const [leader, , first] = await banks(stage, 2000);
    await first.replica.snapshot();
    await stage.crash(idOf(first));
    await deposit(stage, leader, 200);
    await leader.replica.snapshot();
    await deposit(stage, leader, 1);
    const changed = await stage.start(idOf(first), bankAt(2));
    await stage.clock.sleep(10_000);
    assert.match(said(changed), /right after its restart, and doesn't serve/);
    await stage.crash(idOf(first));
    const restored = await stage.start(idOf(first), bankAt());
    await stage.clock.sleep(5000);
    assert.deepEqual([restored.state.euros, said(restored)], [211, ""]);
  }));

test("application-14 after a start, a member is ready only once all slices are compared", () =>
  withMembers(async (stage) => {
    const largeAt = (rate: number) =>
      machine({
        state: () => ({ rows: new Array<number>(250_000).fill(1), last: { euros: 0 } }),
        commands: { deposit: ({ last }) => void Object.assign(last, { euros: last.euros + rate }) },
      });
    const [one] = await stage.startAll(largeAt(1));
    await one.cluster.do.deposit();
    await stage.clock.sleep(10_000);
    const id = one.replica.status().role === "leader" ? 2 : 1;
    await stage.crash(id);
    const sound = await stage.start(id, largeAt(1));
    await stage.clock.sleep(10_000);
    assert.deepEqual(sound.parts.problems, []);
    await sound.replica.snapshot();
    await sound.cluster.do.deposit();
    await stage.crash(id);
    const changed = await stage.start(id, largeAt(2));
    for (let ms = 0; ms < 20_000; ms += 10) {
      assert.ok(
        changed.parts.problems.some(({ isTrouble }) => isTrouble),
        `ready after ${ms} ms`,
      );
      await stage.clock.sleep(10);
    }
    assert.match(
      String(changed.parts.problems[0]?.text),
      /in state\.last .* right after its restart/,
    );
  }));

test("application-15 a halted leader hands over once its only running peer serves again", () =>
  withMembers(async (stage) => {
    const all = await banks(stage);
    for (const one of all) await stage.crash(idOf(one));
    const changed = [await stage.start(1, bankAt(2)), await stage.start(2, bankAt(2))];
    await stage.clock.sleep(20_000);
    const follower = changed.find(({ replica }) => replica.status().role === "follower");
    for (const one of changed) assert.match(said(one), /doesn't serve/);
    assert.ok(follower?.replica.status().leader);

    await stage.crash(idOf(follower));
    const sound = await stage.start(idOf(follower), bankAt());
    await stage.clock.sleep(5000);

    assert.equal(sound.replica.status().role, "leader");
  }));

test("application-15 a member that was outvoted knows that again after a restart", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    filesOf(stage, odd).set("full", []);
    odd.state.euros -= 1000;
    await odd.replica.snapshot();
    await deposit(stage, leader, 1);
    await stage.crash(idOf(odd));
    const again = await stage.start(idOf(odd), bankAt());
    await assert.rejects(again.cluster.ask.euros(), { reason: "differs" });
  }));

test("application-14 a member in a dispute gives no copy to one that asks without evidence", (t) =>
  withMembers(async (stage) => {
    const { leader, sound, back } = await returnsToDispute(stage, 2000);
    for (const source of [leader, back]) {
      const written = t.mock.method(source.parts, "ledgerEntry").mock;
      // As a member of version 0.3 does, which counts every report.
      const copy = {
        kind: "copy",
        part: "state",
        source: idOf(source),
        target: idOf(sound),
      } as const;
      await sound.replica.propose(sound.parts.ledgerEntry(copy));
      await stage.clock.sleep(6000);
      const kinds = new Set(written.calls.map(({ arguments: [{ kind }] }) => kind));
      assert.deepEqual([kinds.has("report"), kinds.has("chunk")], [true, false]);
    }
  }));

test("application-15 an outvoted member answers nothing, and its calls wait in their order", () =>
  withMembers(async (stage) => {
    const [odd, sound] = await banks(stage);
    const seen: number[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      for await (const euros of odd.cluster.with({ signal: stop.signal }).watch.euros())
        seen.push(euros);
    })();
    filesOf(stage, odd).set("full", []);
    odd.state.euros -= 1000;
    await deposit(stage, sound, 1);
    assert.match(odd.events.at(-1)?.text ?? "", /its own can't be kept \(no space\)/);
    assert.notEqual(odd.replica.status().role, "leader");
    const refusal = { code: "NOT_DONE", reason: "differs" };
    const hasty = odd.cluster.with({ timeoutMs: 100 });
    assert.throws(() => odd.port.application.peek("euros", undefined), refusal);
    await assert.rejects(hasty.ask.euros(), refusal);
    await assert.rejects(hasty.do.deposit(1), refusal);
    await odd.cluster.kv.put("the store", "is sound");

    seen.length = 0;
    await sound.cluster.do.deposit(1);
    const calls: Promise<unknown>[] = [];
    for (const euros of [2, 3, 4]) {
      calls.push(odd.cluster.with({ timeoutMs: 60_000 }).do.deposit(euros));
      await stage.clock.sleep(33);
    }
    filesOf(stage, odd).delete("full");
    await Promise.all(calls);
    await stage.clock.sleep(100);
    assert.deepEqual(odd.state.order, [10, 1, 1, 2, 3, 4]);
    assert.deepEqual([seen.at(-1), seen.filter((euros) => euros < 0)], [21, []]);
    stop.abort();
    await watching;
  }));

test("application-16 the first replaced state outlasts later repairs, and comes back with its timers", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    await leader.cluster.do.later(500_000);
    for (let nth = 0; nth < 4; nth++) {
      odd.state.euros += 1000;
      await deposit(stage, leader, 1);
      await stage.clock.sleep(130_000);
    }
    const [first = "", ...later] = statesIn(stage, odd);
    assert.match([first, ...later].join(), /^state-\d+,state-\d+-again$/);
    assert.equal(leader.state.euros, 21);
    await assert.rejects(odd.port.repairs.adoptFile("state-1"), {
      detail: new RegExp(`: ${first},`),
    });
    const files = filesOf(stage, odd);
    const whole = files.get(first) ?? [];
    files.set(
      first,
      whole.map((chunk) => chunk.map((byte, at) => byte ^ Number(at === 9))),
    );
    await assert.rejects(odd.port.repairs.adoptFile(first), { detail: /it is damaged/ });
    files.set(first, whole);
    await odd.port.repairs.adoptFile(first);
    await stage.clock.sleep(5000);
    for (const one of [leader, odd]) assert.deepEqual([one.state.euros, said(one)], [1018, ""]);
  }));

test("application-16 a file from before an upgrade is converted, and a store's revisions go on", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    const [key, value] = [Uint8Array.of(120), Uint8Array.of(121)];
    odd.state.euros = 99;
    odd.parts.store.store.apply({ kind: "put", key, value }, 0);
    await leader.cluster.kv.put("early", "1");
    await deposit(stage, leader, 1);
    await stage.clock.sleep(20_000);
    const upgrade = (old: Bank["state"]) => ({ ...old, euros: old.euros * 100 });
    for (const id of [1, 2, 3]) await stage.crash(id);
    const all = await stage.startAll(nextVersion(bankAt(), { upgrade }));
    await all[0].cluster.kv.put("late", "2");
    await stage.clock.sleep(5000);
    const before = all[0].parts.store.store.revision;
    // As a file of version 0.3, which doesn't have the version of the machine.
    const files = filesOf(stage, odd);
    const state = statesIn(stage, odd).find((name) => name.startsWith("state")) ?? "";
    files.delete(`${state}.info`);
    await assert.rejects(async () => all[idOf(odd) - 1]?.port.repairs.adoptFile(state), {
      detail: /rename it to state-\d+-v1/,
    });
    files.set(`${state}-v1`, files.get(state) ?? []).delete(state);
    for (const name of statesIn(stage, odd)) await all[idOf(odd) - 1]?.port.repairs.adoptFile(name);
    await stage.clock.sleep(5000);
    for (const { cluster, parts } of all) {
      const keys = (await cluster.kv.list({ prefix: "" })).map(({ key }) => key);
      assert.deepEqual(
        [await cluster.ask.euros(), keys, parts.problems],
        [10_000, ["early", "x"], []],
      );
      assert.ok(parts.store.store.revision > before);
    }
  }));

test("application-16 the state from before a snapshot is removed only if a majority confirms it", () =>
  withMembers(async (stage) => {
    const [leader, second, third] = await banks(stage, 2000);
    const lag = async (one: Bank) => {
      await stage.crash(idOf(one));
      for (let nth = 0; nth < 200; nth++) await leader.cluster.do.deposit(1);
      const back = await stage.start(idOf(one), bankAt());
      while (back.state.order.length < leader.state.order.length) await stage.clock.sleep(1);
      return back;
    };
    const first = await lag(third);
    assert.equal(statesIn(stage, third).length, 1);
    await stage.clock.sleep(5000);
    assert.deepEqual([statesIn(stage, third), first.events], [[], []]);

    leader.state.euros -= 1000;
    await lag(first);
    // After a power failure, the second member replays no further than its snapshot.
    await second.replica.snapshot();
    const last = await lag(second);
    await stage.clock.sleep(10_000);
    assert.deepEqual([last.state.euros, said(last)], [leader.state.euros, ""]);
    assert.match(last.events.at(-1)?.text ?? "", /its own is in differing\/state-\d+/);
    await last.port.repairs.adoptFile(statesIn(stage, last)[0] ?? "");
    assert.equal(await leader.cluster.ask.euros(), 410);
  }));

test("application-16 a restart leaves the state from before a snapshot only if the member has reported since", async () => {
  for (const hasReported of [false, true]) {
    await withMembers(async (stage) => {
      const [leader, , third] = await banks(stage, 2000);
      const id = idOf(third);
      await stage.crash(id);
      for (let nth = 0; nth < 200; nth++) await leader.cluster.do.deposit(1);
      await stage.start(id, bankAt());
      const isPending = () => [...filesOf(stage, third).keys()].join().includes("pending-");
      while (statesIn(stage, third).length === 0) await stage.clock.sleep(0.1);
      while (hasReported && isPending()) await stage.clock.sleep(0.1);
      await stage.crash(id);
      assert.equal(statesIn(stage, third).length, 1);

      await stage.start(id, bankAt());
      await stage.clock.sleep(10_000);
      assert.deepEqual([statesIn(stage, third).length, isPending()], [hasReported ? 1 : 0, false]);
    });
  }
});

test("application-11 a report ends when all agree, or when a member that returns makes a majority", () =>
  withMembers(async (stage) => {
    const all = [
      await stage.start(1, bankAt()),
      await stage.start(2, bankAt()),
      await stage.start(3, bankAt(2)),
    ] as const;
    await all[0].cluster.do.rate();
    await stage.clock.sleep(15_000);
    assert.deepEqual([all[2].events.length, all.map(said)], [1, ["", "", ""]]);

    await stage.crash(2);
    await deposit(stage, all[0], 1);
    await stage.crash(3);
    const second = await stage.start(2, bankAt());
    await stage.clock.sleep(15_000);
    assert.deepEqual([all[0], second].map(said), ["", ""]);
  }));
