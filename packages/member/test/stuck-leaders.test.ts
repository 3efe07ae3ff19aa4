/** A leader whose entries reach no majority: when it loses its role, and when it must keep it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimDisk } from "@holdfast/virtual";
import { type MemberScene, withMembers } from "./member-scene.ts";

type Faults = SimDisk["faults"];

async function threeOn(stage: MemberScene) {
  const members = await stage.startAll();
  await members[0].cluster.kv.put("key", "old", { timeoutMs: 60_000 });
  await stage.clock.sleep(500);
  const { leader: id, term } = members[0].replica.status();
  const others = [1, 2, 3].filter((one) => one !== id);
  const at = (one = 0) => members[one - 1] ?? assert.fail();
  const links = others.map((to) => ({ from: id, to }));
  const putLarge = (bytes = 100_000) =>
    void at(id)
      .cluster.kv.put("large", new Uint8Array(bytes))
      .catch(() => {});
  return { id, term, others, links, putLarge, leader: at(id), follower: at(others[0]) };
}

for (const canTell of [true, false]) {
  test(`links-1 heartbeats don't pass entries that stand still, ${canTell ? "with" : "without"} acknowledgments`, () =>
    withMembers(async (stage) => {
      const attach = stage.network.attach.bind(stage.network);
      if (!canTell)
        stage.network.attach = (id) => Object.assign(attach(id), { isDelivering: undefined });
      const { id, links, putLarge, follower } = await threeOn(stage);

      stage.network.clog(links, ["append"]);
      putLarge();

      await follower.cluster.kv.put("key", "new");
      assert.notEqual(follower.replica.status().leader, id);
    }));
}

test("links-9 a leader steps down if its connections return sooner than an election begins", () =>
  withMembers(async (stage) => {
    const { id, term, putLarge, follower } = await threeOn(stage);
    stage.network.filter = (from, to, lane, { length }) => {
      if (from !== id || length < 1450) return true;
      stage.clock.setTimer(300, () => stage.network.breakConnections([{ from, to }], [lane]));
      return false;
    };

    putLarge(3000);

    await follower.cluster.kv.put("key", "new", { timeoutMs: 8000 });
    assert.equal(follower.replica.term, term + 1);
  }));

test("links-9 a leader that loses its entries stays if the others couldn't elect another", () =>
  withMembers(async (stage) => {
    const { id, others, putLarge, leader } = await threeOn(stage);
    await stage.crash(others[1] ?? 0);
    stage.network.filter = (from, _to, _lane, { length }) => from !== id || length < 1450;

    putLarge();
    await stage.clock.sleep(20_000);

    assert.equal((await leader.cluster.kv.get("key"))?.value, "old");
  }));

for (const [fault, begin] of Object.entries({
  full: (faults: Faults) => faults.fill(0),
  hanging: (faults: Faults) => faults.hang(),
  slow: (faults: Faults) => faults.slow(8000),
})) {
  test(`links-9 a leader whose followers have ${fault} disks stays, and serves reads`, () =>
    withMembers(async (stage) => {
      const { term, others, links, putLarge, leader } = await threeOn(stage);
      for (const id of others) {
        const { faults } = stage.disks.get(id) ?? assert.fail();
        const { lift } = begin(faults);
        stage.clock.setTimer(30_000, lift);
      }

      for (let second = 0; second < 25; second++) {
        putLarge(second < 10 ? 100 : 100_000);
        if (second % 3 === 0 || second > 19) stage.network.breakConnections(links);
        await stage.clock.sleep(1000);
        assert.equal((await leader.cluster.kv.get("key"))?.value, "old");
      }

      assert.deepEqual([leader.replica.status().role, leader.replica.term], ["leader", term]);
    }));
}
