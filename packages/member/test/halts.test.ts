/** A member that differs at its start stops alone, and so halts a rollout. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import {
  type Bank,
  bankAt,
  banks,
  codesOf,
  deposit,
  hasTrouble,
  idOf,
  said,
} from "./bank-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

/** A member whose short log has forced a snapshot during its halt needs the state of another. */
async function rollBack(stage: MemberScene, id: number, sound: Bank) {
  const restored = await stage.start(id, bankAt());
  await stage.clock.sleep(5000);
  if (said(restored) === "") return restored;
  assert.match(said(restored), /a snapshot that was taken during a difference/);
  await restored.port.repairs.adopt(idOf(sound));
  return restored;
}

test("application-14 members that restart with a changed command stop no other, and aren't ready", async () => {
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
      const restored = await rollBack(stage, idOf(first), leader);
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
    const restored = await rollBack(stage, idOf(first), leader);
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

test("application-14 a member answers nothing before its first round, and then stops alone", () =>
  withMembers(async (stage) => {
    const [leader, other, first] = await banks(stage);
    await first.replica.snapshot();
    await stage.close(idOf(first));
    const changed = await stage.start(idOf(first), bankAt(2));

    await assert.rejects(changed.cluster.do.deposit(1), { name: "Unknown" });

    await stage.clock.sleep(8000);
    assert.deepEqual([leader, other, changed].map(codesOf), ["", "", "differs-quarantined"]);
    assert.equal(await leader.cluster.ask.euros(), 11);
    assert.throws(() => changed.port.application.peek("euros", undefined), { reason: "differs" });
    await changed.cluster.kv.put("the store", "is sound");
  }));

test("application-14 a change of results alone halts a rollout if the member has answered them", () =>
  withMembers(async (stage) => {
    const [leader, , first] = await banks(stage);
    await first.cluster.do.rate();
    await stage.clock.sleep(3000);
    await stage.close(idOf(first));

    const changed = await stage.start(idOf(first), bankAt(2));
    await stage.clock.sleep(30_000);

    assert.match(said(changed), /in the results of rate .* before its restart/);
    assert.equal(await leader.cluster.do.rate(), 1);
  }));

test("application-14 members that start with different states wait until they are alike", () =>
  withMembers(async (stage) => {
    const [leader, second, third] = await banks(stage);
    await third.replica.snapshot();
    await stage.close(idOf(third));
    await second.cluster.do.deposit(1);
    for (const one of [leader, second]) await stage.crash(idOf(one));
    const sound = await stage.start(idOf(second), bankAt());
    const changed = await stage.start(idOf(third), bankAt(2));
    await stage.clock.sleep(10_000);
    for (const one of [sound, changed]) assert.match(said(one), /either may be right/);

    await stage.close(idOf(third));
    const restored = await stage.start(idOf(third), bankAt());
    await stage.clock.sleep(5000);

    for (const { cluster } of [sound, restored]) assert.equal(await cluster.ask.euros(), 11);
  }));

test("application-14 a member that has started with another state gives way once others serve", () =>
  withMembers(async (stage) => {
    const [leader, second, third] = await banks(stage);
    await third.replica.snapshot();
    await stage.close(idOf(third));
    await second.cluster.do.deposit(1);
    stage.network.isolate(idOf(leader));
    await stage.crash(idOf(second));
    const sound = await stage.start(idOf(second), bankAt());
    const changed = await stage.start(idOf(third), bankAt(2));
    await stage.clock.sleep(10_000);
    sound.replica.request({ kind: "transfer", to: idOf(changed) });
    await stage.clock.sleep(2000);
    assert.equal(changed.replica.status().role, "leader");

    stage.network.heal();
    await stage.clock.sleep(20_000);

    assert.equal(await sound.cluster.ask.euros(), 11);
    assert.equal(codesOf(changed), "differs-quarantined");
    assert.equal(changed.replica.status().role, "follower");
    assert.equal(changed.parts.agreement.quarantine.state.isFinal, false, "its clients leave");
  }));

test("application-14 a report in the log halts changed code, although its author is down", () =>
  withMembers(async (stage) => {
    const [leader, second, third] = await banks(stage);
    for (const one of [second, third]) await one.replica.snapshot();
    await stage.close(idOf(third));
    // The second member stores the deposit, but never reports on it.
    second.parts.agreement.check = () => undefined;
    await deposit(stage, leader, 1);
    for (const one of [leader, second]) await stage.crash(idOf(one));
    for (const name of ["state.dat", "applied.dat"])
      await stage.disks.get(idOf(second))?.remove(name);

    const changed = [
      await stage.start(idOf(second), bankAt(2)),
      await stage.start(idOf(third), bankAt(2)),
    ];
    await stage.clock.sleep(20_000);

    for (const one of changed) assert.match(said(one), /from what another member has answered/);
  }));

test("application-15 a member doesn't serve the snapshot of one that had stopped serving", () =>
  withMembers(async (stage) => {
    const [leader, , first] = await banks(stage);
    await first.replica.snapshot();
    await first.cluster.do.deposit(1);
    await stage.close(idOf(first));
    const changed = await stage.start(idOf(first), bankAt(2));
    await stage.clock.sleep(8000);
    await changed.replica.snapshot();
    await stage.close(idOf(first));

    const restored = await stage.start(idOf(first), bankAt());

    assert.throws(() => restored.port.application.peek("euros", undefined), { reason: "differs" });
    await leader.port.repairs.adopt(idOf(leader));
    assert.equal(await restored.cluster.ask.euros(), 11);
  }));
