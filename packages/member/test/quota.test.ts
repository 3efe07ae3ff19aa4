/** The quota of the store, on members and for their clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ADDRESSES, withClients } from "./client-scene.ts";
import { withMembers } from "./member-scene.ts";

/** With a key of two bytes, it counts 1000. */
const VALUE = "x".repeat(934);
const NO_SPACE = { name: "NotDone", reason: "no-space" };

test("the lowest quota outlasts a restart while its member is away, until that one raises it", () =>
  withMembers(async (stage) => {
    stage.quotas.set(3, 10_000);
    const [{ cluster }] = await stage.startAll();
    await stage.clock.sleep(3000);
    await cluster.kv.put("a", VALUE);
    await stage.crash(3);
    await stage.crash(1);
    const { kv } = (await stage.start(1)).cluster;

    await assert.rejects(kv.put("b", "x".repeat(20_000)), { reason: "no-space" });

    stage.quotas.delete(3);
    await stage.start(3);
    await stage.clock.sleep(3000);
    await kv.put("b", "x".repeat(20_000));
    await stage.crash(3);
    await stage.crash(1);
    assert.equal((await stage.start(1)).parts.quota.bytes, Number.POSITIVE_INFINITY);
  }));

test("a refusal doesn't blame a member whose quota is unknown", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 10_000).set(2, 1e9).set(3, 1e9);
    await stage.startAll();
    await stage.crash(3);
    await stage.crash(1);
    const { kv } = (await stage.start(1)).cluster;

    const message = /that is the quota of member 1,/;
    await assert.rejects(kv.put("a", "x".repeat(20_000)), { message });
  }));

test("members warn before the lowest quota, then refuse only what grows the store", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 1e9).set(3, 10_000);
    const members = await stage.startAll();
    const [{ cluster, replica }, other] = members;
    const { kv } = cluster;
    const warnings = async (): Promise<number[]> => {
      await stage.clock.sleep(1000);
      return members.map(({ events }) => events.filter(({ kind }) => kind === "quota").length);
    };
    const map = await cluster.map("map");
    for (let nth = 0; nth < 7; nth++) await kv.put(`k${nth}`, VALUE);
    assert.deepEqual(await warnings(), [0, 0, 0]);
    await kv.put("k7", VALUE);
    assert.deepEqual(await warnings(), [1, 1, 1]);

    const burst = await Promise.allSettled(["k8", "k9", "ka"].map((key) => kv.put(key, VALUE)));

    assert.deepEqual(
      burst.map(({ status }) => status),
      ["fulfilled", "fulfilled", "rejected"],
    );
    const { lastIndex } = replica.status();
    const message =
      /^No space for 65 bytes more, the store has 10.0 kB .*: that is the quota of member 3, so delete/;
    await assert.rejects(kv.put("a", ""), { ...NO_SPACE, message });
    await assert.rejects(kv.put("k0", `${VALUE}x`), NO_SPACE);
    await assert.rejects(kv.txn({ else: [{ put: "a", value: "" }] }), NO_SPACE);
    await assert.rejects(map.set("a", 1), NO_SPACE);
    assert.equal(replica.status().lastIndex, lastIndex, "none of them was in the log");
    await assert.rejects(kv.put("a", "", { ttlMs: 1000 }), NO_SPACE);
    await assert.rejects(kv.put("a", "", { lease: await kv.lease() }), NO_SPACE);
    await assert.rejects(other.cluster.kv.put("a", ""), NO_SPACE);

    await kv.put("k0", VALUE.toUpperCase());
    assert.equal(await cluster.lock("lock", () => "held"), "held");
    assert.equal(await cluster.once("job", () => {}), true);
    assert.equal(await other.cluster.once("job", () => {}), false);
    await kv.compact();
    assert.equal(await kv.delete({ prefix: "k" }), 10);
    await kv.put("a", VALUE);
  }));

test("concurrent puts to one key need space for the largest of them", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 2000);
    const [{ cluster }] = await stage.startAll();
    const put = (key: string, value = VALUE) => cluster.kv.put(key, value);

    const puts = [put("k0", ""), put("k0"), put("k0"), put("k0"), put("k1"), put("k1")];
    await assert.rejects(put("k1", `${VALUE}x`), NO_SPACE);
    await Promise.all(puts);

    await cluster.kv.delete("k0");
    await put("k2");
    await assert.rejects(put("k0"), NO_SPACE);
  }));

test("data above the quota opens, and the log replays as it was", () =>
  withMembers(async (stage) => {
    const [first] = await stage.startAll();
    for (const key of ["k0", "k1", "k2"]) await first.cluster.kv.put(key, VALUE);
    for (const id of [1, 2, 3]) {
      await stage.crash(id);
      stage.quotas.set(id, 1000);
    }

    const [{ cluster, parts }] = await stage.startAll();

    assert.equal((await cluster.kv.list({ prefix: "k" })).length, 3);
    assert.match(parts.quota.warning ?? "", /^holds 3.0 kB of its quota of 1.0 kB/);
    await assert.rejects(cluster.kv.put("k3", ""), NO_SPACE);
    await cluster.kv.put("k0", "less");
  }));

test("a client is refused at the quota, and its later commands go on", () =>
  withClients(1, async (stage) => {
    stage.quotas.set(2, 2000);
    await stage.startAll();
    const { store } = stage.connect(ADDRESSES.slice(1, 2));
    const value = new Uint8Array(935);
    const put = (key: number) => store.execute({ kind: "put", key: Uint8Array.of(key), value });

    const [first, second, third] = [put(1), put(2), put(3)];
    const deleted = store.execute({ kind: "delete-range", key: Uint8Array.of(1) });

    await assert.rejects(third, NO_SPACE);
    const kinds = (await Promise.all([first, second, deleted])).map(({ kind }) => kind);
    assert.deepEqual(kinds, ["put", "put", "delete-range"]);
    assert.equal((await put(3)).kind, "put");
    await assert.rejects(put(4), NO_SPACE);
  }));

test("all members show that one has refused a write near the quota, until it would fit", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 10_000);
    const [one, two, three] = await stage.startAll();
    const members = [one, two, three];
    const { kv } = two.cluster;
    const areFull = async (): Promise<boolean[]> => {
      await stage.clock.sleep(1000);
      return members.map(({ parts }) => parts.quota.isFull);
    };
    for (let nth = 0; nth < 9; nth++) await kv.put(`k${nth}`, VALUE);
    assert.deepEqual(await areFull(), [false, false, false]);

    await assert.rejects(kv.put("k9", `${VALUE}x`), NO_SPACE);

    assert.deepEqual(await areFull(), [true, true, true]);
    await kv.put("k1", VALUE);
    await stage.clock.sleep(100);
    await three.replica.snapshot();
    await stage.clock.sleep(100);
    await stage.crash(3);
    members[2] = await stage.start(3);
    await stage.clock.sleep(3000);
    assert.deepEqual(await areFull(), [true, true, true]);
    await kv.delete("k0");
    assert.deepEqual(await areFull(), [false, false, false]);
  }));
