/** The order of writes that a process doesn't await. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf } from "@holdfast/library";
import { collect, withKeys } from "./keys-scene.ts";

const LONG = { ttlMs: 600_000 };

function isRising(revisions: readonly number[]): boolean {
  return revisions.every((revision, at) => revision > (revisions[at - 1] ?? 0));
}

test("writes of a key that looks like a mark keep their order, and stay pipelined", () =>
  withKeys(async ({ stage, leader, follower, client }) => {
    const lease = await leader.kv.lease(LONG);
    for (const [nth, { kv }] of [leader, follower, client].entries()) {
      const timeOf = async (key: string, textOf: (step: number) => string): Promise<number> => {
        const beganAt = stage.clock.now();
        const steps = Array.from({ length: 200 }, (_, step) => textOf(step));
        const puts = Promise.all(steps.map((value) => kv.put(key, value, { lease })));
        assert.equal(await kv.delete(key), 1);
        assert.ok(isRising(await puts));
        assert.equal(await kv.get(key), undefined);
        return stage.clock.now() - beganAt;
      };
      const usualMs = await timeOf(`plain ${nth}`, String);
      await leader.kv.put(`progress ${nth}`, '"queued"', { lease });
      const tookMs = await timeOf(`progress ${nth}`, (step) => `"step ${step}"`);
      assert.ok(tookMs < 8 * usualMs, `${tookMs} ms against ${usualMs} ms`);
    }
  }));

test("puts that wait for a delete by prefix are then sent together", () =>
  withKeys(async ({ stage, client: { kv } }) => {
    const timeOf = async (first: () => Promise<unknown>): Promise<number> => {
      const beganAt = stage.clock.now();
      void first();
      const puts = Array.from({ length: 100 }, (_, step) => kv.put("p/k", `${step}`));
      assert.ok(isRising(await Promise.all(puts)));
      return stage.clock.now() - beganAt;
    };
    const usualMs = await timeOf(() => kv.delete("p/other"));
    const tookMs = await timeOf(() => kv.delete({ prefix: "p/" }));
    assert.ok(tookMs < 3 * usualMs, `${tookMs} ms against ${usualMs} ms`);
  }));

test("a usual put doesn't wait for an earlier put of its key", () =>
  withKeys(async ({ client: { kv } }) => {
    const puts = ["a", "a", "b", "a", "c"].map((key) => kv.put(key, '"text"'));
    assert.ok(isRising(await Promise.all(puts)));
  }));

test("a put isn't passed by a later one, whenever another process changes its leased key", () =>
  withKeys(async ({ leader, client, execute, sleep }) => {
    const lease = await leader.kv.lease(LONG);
    for (let delayMs = 0; delayMs < 6; delayMs += 0.5) {
      const key = `k${delayMs}`;
      await leader.kv.put(key, '"queued"', { lease });
      const earlier = client.kv.put(key, "earlier");
      await sleep(delayMs);
      const other = execute({ kind: "put", key: bytesOf(key), value: bytesOf("other") });
      assert.ok(isRising(await Promise.all([earlier, client.kv.put(key, "later")])));
      await other;
    }
  }));

test("writes of a key that has the mark of a job keep their order, and stay pipelined", () =>
  withKeys(async ({ stage, leader, client: { kv } }) => {
    const timeOf = async (key: string): Promise<number> => {
      const beganAt = stage.clock.now();
      const claim = (value: string) =>
        kv.txn({ if: [{ key, revision: 0 }], do: [{ put: key, value }] });
      const deletes = Promise.all(Array.from({ length: 200 }, () => kv.delete(key)));
      const claims = [claim("a"), claim("b"), kv.delete(key), claim("c"), claim("d")];
      const outcomes = (await Promise.all(claims)).map((one) =>
        typeof one === "number" ? one : one.succeeded,
      );
      assert.deepEqual(new Set(await deletes), new Set([0]));
      assert.deepEqual(outcomes, [true, false, 1, true, false]);
      assert.equal((await kv.get(key))?.value, "c");
      return stage.clock.now() - beganAt;
    };
    const usualMs = await timeOf("plain");
    await leader.once("job", () => {});
    const tookMs = await timeOf("job");
    assert.ok(tookMs < 8 * usualMs, `${tookMs} ms against ${usualMs} ms`);
  }));

test("writes keep their order after a write of several keys has replaced the mark of a job", () =>
  withKeys(async ({ leader, client: { kv } }) => {
    await leader.once("job", () => {});
    const puts = ["job", "other"].map((key) => ({ put: key, value: "first" }));
    const [before, , after] = await Promise.all([
      kv.delete("job"),
      kv.txn({ do: puts }),
      kv.delete("job"),
      kv.put("job", "last"),
    ]);
    assert.deepEqual([before, after, (await kv.get("job"))?.value], [0, 1, "last"]);
  }));

test("a map doesn't show a key after its own delete, even if that has found none", () =>
  withKeys(async ({ leader, client, sleep }) => {
    const [theirs, map] = await Promise.all([leader.map("m"), client.map("m")]);
    const changes = collect(map.changes(), ({ key, value }) => (key === "k" ? [value] : []));
    const fill = (count: number) =>
      Array.from({ length: count }, () => theirs.set("large", "x".repeat(70_000)));
    for (const before of [20, 40, 60]) {
      await Promise.all([...fill(before), theirs.set("k", 1), ...fill(40), theirs.delete("k")]);
      assert.equal(await map.delete("k"), false);
      for (let ms = 0; ms < 200; ms++, await sleep(1)) assert.ok(!map.has("k"), `after ${ms} ms`);
      assert.deepEqual(changes.splice(0).flat(), [1, undefined]);
    }
    await theirs.set("k", 2);
    await sleep(100);
    assert.equal(map.get("k"), 2);
  }));

test("changes that begin while a map hides a deleted key lack nothing that it shows later", () =>
  withKeys(async ({ leader, client, clientPort: { store }, sleep }) => {
    // The map of the client takes each batch of events 200 ms after the one before.
    const watch = store.watch.bind(store);
    store.watch = async function* (request, signal) {
      for await (const batch of watch(request, signal)) yield await sleep(200).then(() => batch);
    };
    const [theirs, map] = await Promise.all([leader.map("m"), client.map("m")]);
    await sleep(1000);
    await theirs.set("first", 1);
    await Promise.all([theirs.set("k", 1), theirs.set("other", 1)]);
    await sleep(250);
    await theirs.delete("k");
    assert.equal(await map.delete("k"), false);

    const mirrors: { first: string[]; later: unknown[] }[] = [];
    for (let nth = 0; nth < 20; nth++, await sleep(50)) {
      assert.ok(!map.has("k"));
      mirrors.push({ first: [...map.keys()], later: collect(map.changes(), ({ key }) => key) });
    }

    for (const { first, later } of mirrors)
      assert.deepEqual([...first, ...later.filter((key) => key !== "k")], ["first", "other"]);
  }));

test("a delete that finds no key doesn't wait for a report of progress", () =>
  withKeys(async ({ stage, leader, client }) => {
    const map = await client.map("m");
    await leader.kv.put("other", "1");
    const beganAt = stage.clock.now();
    await map.delete("k");
    assert.ok(stage.clock.now() - beganAt < 200);
  }));

test("the release of a lease doesn't overtake its puts that wait for earlier writes", () =>
  withKeys(async ({ client: { kv } }) => {
    const [ofPut, ofTxn] = [await kv.lease(LONG), await kv.lease(LONG)];
    const writes = [
      kv.delete({ prefix: "p/" }),
      kv.delete({ prefix: "p/" }),
      kv.put("p/1", "v", { lease: ofPut }),
      kv.txn({ do: [{ put: "p/2", value: "v", lease: ofTxn }] }),
    ];

    await Promise.all([...writes, ofPut.release(), ofTxn.release()]);

    assert.deepEqual([await kv.get("p/1"), await kv.get("p/2")], [undefined, undefined]);
  }));
