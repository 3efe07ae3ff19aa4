/** The log of a member follows the size of its data. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "@holdfast/kv";
import type { ReplicaStatus } from "@holdfast/replica";
import { machine } from "../src/machine/machine.ts";
import { LogLimit } from "../src/member/log-limit.ts";
import { withMembers } from "./member-scene.ts";

const VALUE = new Uint8Array(500_000);

test("the log stays short while a small state is overwritten", () =>
  withMembers(async (stage) => {
    const slot = machine({
      state: () => ({ bytes: 0 }),
      commands: { set: (state, value: Uint8Array) => (state.bytes = value.length) },
    });
    // A majority, and half the work.
    const members = [await stage.start(1, slot), await stage.start(2, slot)] as const;
    const { cluster } = members[0];
    const assertShort = async (): Promise<void> => {
      await stage.clock.sleep(100);
      for (const { replica } of members) {
        const { lastIndex, snapshotIndex } = replica.status();
        assert.ok(lastIndex - snapshotIndex < 8, `snapshot ${snapshotIndex} of ${lastIndex}`);
      }
    };

    for (let nth = 0; nth < 10; nth++) await cluster.do.set(VALUE);
    await assertShort();
  }));

test("a large state is saved less often, but after a fixed number of commands in any case", () => {
  const snapshotsAfter = (commandsMax: number, command: Uint8Array): number => {
    let snapshots = 0;
    const limit = new LogLimit(new Store(), commandsMax);
    limit.replica = {
      status: () => ({ snapshotBytes: 5e6 }) as ReplicaStatus,
      snapshot: async () => ++snapshots,
    };
    for (let nth = 0; nth < 100; nth++) limit.count(command);
    return snapshots;
  };
  assert.equal(snapshotsAfter(1000, VALUE), 2);
  assert.equal(snapshotsAfter(25, Uint8Array.of(1)), 4);
});

test("a snapshot waits until the log outweighs the history too", () => {
  const store = new Store();
  const limit = new LogLimit(store);
  let snapshots = 0;
  limit.replica = {
    status: () => ({ snapshotBytes: 0 }) as ReplicaStatus,
    snapshot: async () => ++snapshots,
  };
  for (let nth = 0; nth < 20; nth++)
    store.apply({ kind: "put", key: VALUE.slice(-1), value: VALUE }, 0);
  for (let nth = 0; nth < 30; nth++) limit.count(VALUE);
  assert.equal(snapshots, 1);
});

test("a watch gets all of a burst that overwrites little data", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = [await stage.start(1), await stage.start(2)];
    const revision = await cluster.kv.put("key", "");
    for (let nth = 0; nth < 16; nth++) await cluster.kv.put("key", VALUE);
    await stage.clock.sleep(100);
    assert.equal((await cluster.kv.watch("key", { revision }).next()).value?.item?.value, "");
  }));

test("kv.compact forgets the history, and keeps the keys", () =>
  withMembers(async (stage) => {
    const [{ cluster }, other] = await stage.startAll();
    const { kv } = cluster;
    const [first, second, third] = [
      await kv.put("a", "1"),
      await kv.put("a", "2"),
      await kv.put("b", "3"),
    ];
    const changeAt = (revision: number) => other.cluster.kv.watch("a", { revision }).next();

    assert.equal(await kv.compact(second), second);
    assert.equal(await kv.compact(first), first, "that is done already");
    await other.cluster.kv.get("a");
    await assert.rejects(changeAt(first), { reason: "compacted" });
    assert.equal((await changeAt(second)).value?.item?.value, "2");
    assert.equal(await kv.compact(), third);
    assert.equal((await other.cluster.kv.get("a"))?.value, "2");
    await assert.rejects(changeAt(second), { reason: "compacted" });
    await assert.rejects(kv.compact(third + 1), { name: "Refused", message: /future revision/ });
    await assert.rejects(kv.compact(-1), /revision: must be a whole number/);
  }));
