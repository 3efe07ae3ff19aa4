/** Calls and locks that don't fit the memory of their process, and how that memory is freed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallMemory, ClusterHandle, type Lease, machine, WorkMemory } from "@holdfast/library";
import { type ClientScene, withClients } from "./client-scene.ts";

const sink = machine({ state: () => ({}), commands: { take(_, _text: string) {} } });
const OVERLOADED = {
  name: "NotDone",
  reason: "overloaded",
  message: /process.*: (await|use fewer)/,
};

/** A client with memory for ten leases, and for two large calls. */
async function clientOf(stage: ClientScene) {
  await Promise.all([1, 2, 3].map((id) => stage.start(id, sink)));
  const port = stage.connect();
  const platform = {
    clock: stage.clock,
    date: () => stage.clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => BigInt(stage.random.word()) + 1n,
    holder: "client",
    callMemory: new CallMemory(0, 4),
    workMemory: new WorkMemory("heap", 273_000),
  };
  const client = new ClusterHandle({ port, platform, machine: sink, close: () => port.close() });
  await client.kv.put("first", "", { timeoutMs: 60_000 });
  return client;
}

test("overload-9 two large calls always fit, and each call frees its memory however it ends", () =>
  withClients(1, async (stage) => {
    await using client = await clientOf(stage);
    const map = await client.map("map");
    const large = "x".repeat(100_000);
    const signal = AbortSignal.abort();

    for (let round = 0; round < 3; round++) {
      const admitted = [client.do.take(large), map.set("a", large), client.kv.put("a", "small")];
      const refused = client.kv.txn({ if: [{ key: "a", value: large }] });
      admitted.push(client.do.take("small"));
      await Promise.all(
        [refused, client.do.take("")].map((one) => assert.rejects(one, OVERLOADED)),
      );
      await Promise.all(admitted);
      await assert.rejects(client.kv.put("a", large, { signal }), { reason: "aborted" });
      await assert.rejects(client.with({ signal }).do.take(large), { reason: "aborted" });
    }
  }));

test("overload-11 a lock whose lease doesn't fit fails even without waitMs, until one is released", () =>
  withClients(1, async (stage) => {
    await using client = await clientOf(stage);
    const held: Lease[] = [];
    for (let nth = 0; nth < 8; nth++) held.push(await client.lock(`a${nth}`));

    const burst = await Promise.allSettled(["b", "c"].map((name) => client.lock(name)));

    assert.deepEqual(
      burst.map(({ status }) => status),
      ["fulfilled", "rejected"],
    );
    await assert.rejects(
      client.once("job", () => {}),
      OVERLOADED,
    );
    assert.throws(() => client.schedule("s", { everyMs: 1000 }, () => {}), OVERLOADED);
    await Promise.all(held.map((lease) => lease.release()));
    for (let nth = 0; nth < 30; nth++) assert.ok(await client.once(`job ${nth}`, () => {}));
  }));

test("overload-11 a call that waits in a queue counts only as its lease", () =>
  withClients(1, async (stage) => {
    await using client = await clientOf(stage);
    const held = await client.lock("name");
    const waiters: Promise<number>[] = [];
    for (let nth = 0; nth < 8; nth++) {
      waiters.push(client.lock("name", () => nth));
      await stage.clock.sleep(1000);
    }

    await assert.rejects(client.lock("name"), OVERLOADED);
    await held.release();

    assert.deepEqual(await Promise.all(waiters), [0, 1, 2, 3, 4, 5, 6, 7]);
  }));
