/** Members that lose their disks and list no member with data: docs/reference/guarantees.md. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { joinedId } from "@holdfast/replica";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { counter } from "./three-scene.ts";

const PATIENT = { timeoutMs: 30_000 };

function start(stage: MemberScene, id: number, list: readonly number[], replaceAfterMs = 2000) {
  stage.founding = undefined;
  stage.voters = list;
  stage.options = {
    addresses: Object.fromEntries(list.map((one) => [one, `${one}`])),
    replaceAfterMs,
  };
  return stage.start(id, counter);
}

async function startFounders(stage: MemberScene, replaceAfterMs?: number) {
  const list = [1, 2, 3];
  return [
    await start(stage, 1, list, replaceAfterMs),
    await start(stage, 2, list, replaceAfterMs),
    await start(stage, 3, list, replaceAfterMs),
  ] as const;
}

test("identity-10 an empty member that no other reaches serves only until their call arrives", () =>
  withMembers(async (stage) => {
    const [, other] = await startFounders(stage);
    await other.cluster.kv.put("key", "old", PATIENT);
    await stage.crash(1);
    stage.disks.delete(1);
    stage.network.isolate(1);
    const { cluster, failures } = await start(stage, 1, [1]);
    await cluster.kv.put("key", "second", PATIENT);

    stage.network.heal();
    await stage.clock.sleep(3000);

    assert.deepEqual(
      failures.map((error) => Object(error).code),
      ["SECOND_CLUSTER"],
    );
    await assert.rejects(cluster.do.take(0));
    assert.equal((await other.cluster.kv.get("key"))?.value, "old");
  }));

for (const isCalled of [true, false]) {
  test(`identity-13 three wiped founders found ${isCalled ? "no cluster after" : "a cluster without"} a call of another member`, () =>
    withMembers(async (stage) => {
      const founders = await startFounders(stage);
      await founders[0].cluster.with(PATIENT).do.take(0);
      await stage.clock.sleep(3000);
      const { replica } =
        founders.find((one) => one.replica.status().role === "leader") ?? assert.fail();
      const { voters, nodes } = replica.members;
      const node = { id: joinedId(4, 2 ** 40), storeId: 0, name: "n4", address: "4" };
      assert.ok(
        replica.request({
          kind: "change-members",
          voters: [...voters, node.id],
          learners: [],
          nodes: [...nodes, node],
        }).ok,
      );
      await stage.clock.sleep(1000);
      await (await start(stage, 4, [1, 2, 3, 4])).cluster.with(PATIENT).do.take(0);
      await stage.clock.sleep(3000);
      for (const id of [1, 2, 3]) await stage.crash(id);
      for (const id of [1, 2, 3]) stage.disks.delete(id);
      if (!isCalled) stage.network.isolate(4);

      const { cluster } = await start(stage, 1, [1, 2, 3]);
      await stage.clock.sleep(3000);
      stage.network.isolate(4);
      for (const id of [2, 3]) await start(stage, id, [1, 2, 3]);

      const outcome = await cluster
        .with(PATIENT)
        .do.take(0)
        .catch(({ name }) => name);
      assert.equal(outcome, isCalled ? "NotDone" : 1);
    }));
}

test("an election doesn't restart the wait before an empty directory replaces a silent member", (t) =>
  withMembers(async (stage) => {
    const replaceAfterMs = 60_000;
    const call = () => Promise.reject(new Error("no connection"));
    for (const id of [1, 2, 3]) stage.peers.set(id, { random: () => 1, hash: String, call });
    const members = await startFounders(stage, replaceAfterMs);
    await members[0].cluster.kv.put("key", "value", PATIENT);
    const leader = members.find((one) => one.replica.status().role === "leader") ?? assert.fail();
    const [lost = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader.replica.status().id);
    await stage.crash(lost);
    stage.disks.delete(lost);
    // The simulated network doesn't tell whether a connection works.
    for (const { replica } of members)
      t.mock.method(replica, "reaches", (id: number) => id !== lost);
    await stage.clock.sleep(replaceAfterMs + 5000);
    assert.ok(leader.replica.request({ kind: "transfer", to: other }).ok);
    await stage.clock.sleep(1000);

    const { cluster } = await start(stage, lost, [1, 2, 3], replaceAfterMs);

    assert.equal((await cluster.kv.get("key", { timeoutMs: 15_000 }))?.value, "value");
  }));
