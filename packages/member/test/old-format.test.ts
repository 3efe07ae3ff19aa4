/** The first calls on data of cluster format 6, which release 0.10 has left (formats-5). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, ClusterHandle, machine } from "@holdfast/library";
import { type ClientScene, withClients } from "./client-scene.ts";

const DAYS_30 = 30 * 86_400;
const PATIENT = { timeoutMs: 30_000 };
const OLD_FORMAT = { name: "NotDone", reason: "old-members", message: /upgrade its leader/ };
const MARKS = ["kept", "put", "deleted", "all/1"];
/** Keys that only look like a mark of release 0.2, with the TTL and the value of each. */
const LOOKALIKES = [
  ["shorter", DAYS_30 - 1, '"web 12"'],
  ["other", DAYS_30, '"web twelve"'],
] as const;

/** Three members at format 6, with marks of release 0.2 and the lock `all/lock`. */
async function startOld(stage: ClientScene) {
  stage.beginsFormat = false;
  const members = await stage.startAll<object, object, object>();
  const { store } = members[0].port;
  const keys = [...MARKS.map((name) => [name, DAYS_30, '"web 12"'] as const), ...LOOKALIKES];
  for (const [at, [key, ttl, value]] of keys.entries()) {
    const lease = BigInt(at + 1);
    await store.execute({ kind: "lease-grant", id: lease, ttl });
    await store.execute({ kind: "put", key: bytesOf(key), value: bytesOf(value), lease });
  }
  await store.execute({ kind: "lease-grant", id: 0xabn, ttl: 600 });
  await store.execute({ kind: "put", key: bytesOf("all/lock/ab"), lease: 0xabn });
  await stage.clock.sleep(1000);
  assert.equal(members[0].replica.format, 6);
  return members;
}

/** Restarts these members with today's rules, and leaves the others down. */
async function upgrade(stage: ClientScene, ids: readonly number[]) {
  for (const id of [1, 2, 3]) await stage.crash(id);
  stage.beginsFormat = true;
  return await Promise.all(ids.map((id) => stage.start<object, object, object>(id)));
}

function clientOf(stage: ClientScene) {
  const { clock, random } = stage;
  const port = stage.connect();
  const platform = {
    clock,
    date: () => clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => BigInt(random.word()) + 1n,
    holder: "client 1",
  };
  return new ClusterHandle({ port, platform, machine: undefined, close: () => port.close() });
}

for (const way of ["member", "client"] as const) {
  for (const [ids, format] of [
    [[1, 2, 3], 8],
    [[1, 2], 7],
  ] as const) {
    test(`formats-5 keys-3 the first calls of a ${way} work with ${ids.length} of 3 members`, async () => {
      for (let seed = 1; seed <= 5; seed++) {
        await withClients(seed, async (stage) => {
          await startOld(stage);
          const [first = assert.fail()] = await upgrade(stage, ids);
          const handle = way === "member" ? first.cluster : clientOf(stage);
          const { kv } = handle;

          const [, deleted, inPrefix, ...ran] = await Promise.all([
            kv.put("put", "1", PATIENT),
            kv.delete("deleted", PATIENT),
            kv.delete({ prefix: "all/" }, PATIENT),
            ...[...MARKS, "shorter", "other", "new"].map((name) => handle.once(name, () => {})),
          ]);

          assert.deepEqual([deleted, inPrefix], [1, 1], `seed ${seed}`);
          assert.deepEqual(ran, [false, false, false, false, true, true, true], `seed ${seed}`);
          assert.notEqual(await handle.holder("all/lock"), undefined);
          for (const name of MARKS) assert.equal(await handle.once(name, () => {}), false);
          assert.equal(first.replica.format, format);
        });
      }
    });
  }

  test(`formats-5 keys-2 under a leader that keeps format 6, a ${way} waits and is told why`, () =>
    withClients(1, async (stage) => {
      const [first] = await startOld(stage);
      const handle = way === "member" ? first.cluster : clientOf(stage);
      const { revision } = first.port.store.local;

      await assert.rejects(handle.kv.put("put", "1"), OLD_FORMAT);
      await assert.rejects(
        handle.once("kept", () => assert.fail("It ran"), { waitMs: 0 }),
        OLD_FORMAT,
      );

      assert.equal(first.port.store.local.revision, revision);
      assert.equal((await handle.kv.get("put"))?.value, '"web 12"');
    }));
}

test("formats-5 the writes that wait for the format keep their order", () =>
  withClients(1, async (stage) => {
    await startOld(stage);
    const { kv } = clientOf(stage);
    const puts = Array.from({ length: 50 }, (_, nth) => kv.put("n", `${nth}`, PATIENT));
    await stage.clock.sleep(3000);

    await upgrade(stage, [1, 2]);

    const revisions = (await Promise.all(puts)).map(Number);
    assert(
      revisions.every((one, nth) => one === Number(revisions[0]) + nth),
      `${revisions}`,
    );
    assert.equal((await kv.get("n"))?.value, "49");
  }));

test("formats-5 application-24 a machine that begins on older data is atomic, with a member absent", () =>
  withClients(1, async (stage) => {
    const counter = machine({
      state: () => ({ count: 0 }),
      commands: {
        fail(state) {
          state.count++;
          throw new Error("Halfway");
        },
      },
      queries: { count: (state) => state.count },
    });
    await startOld(stage);
    await upgrade(stage, []);
    const [{ cluster }] = await Promise.all([stage.start(1, counter), stage.start(2, counter)]);

    await assert.rejects(cluster.do.fail(), /Halfway/);

    assert.equal(await cluster.ask.count(), 0);
  }));
