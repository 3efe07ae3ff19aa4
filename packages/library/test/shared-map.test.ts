/** `map`: the copy in each process, its changes, and the values. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { NotDone, Unknown } from "../src/errors.ts";
import { bytes, play } from "./recipes-scene.ts";

test("a value that was set is in the copy at once, and soon in all others", () =>
  play(async (scene) => {
    const here = await scene.open().recipes.map<string>("flags");
    const there = await scene.open().recipes.map<string>("flags");
    const { commands } = scene.store;
    await here.set("checkout", "on");
    assert.equal(scene.store.commands, commands + 1, "one entry in the log");
    assert.equal(here.get("checkout"), "on");
    await scene.sleep(3);
    assert.deepEqual([...there], [["checkout", "on"]]);
    assert.deepEqual(scene.keys, { "flags/checkout": '"on"' });
    assert.equal(await there.delete("checkout"), true);
    assert.equal(await there.delete("checkout"), false);
    assert.equal(there.has("checkout"), false);
  }));

test("all callers in a process share one copy", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    assert.equal(await recipes.map("flags"), await recipes.map("flags"));
    assert.notEqual(await recipes.map("flags"), await recipes.map("colors"));
  }));

test("changes() reports every change from the call on, in order", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const flags = await recipes.map<number>("flags");
    await flags.set("old", 0);
    const changes = flags.changes();
    for (const value of [1, 2, 3]) await flags.set("a", value);
    await flags.delete("a");
    await scene.put("flags/b", "1");
    await scene.delete("flags/b");
    await scene.sleep(10);
    const seen: unknown[] = [];
    const reader = (async () => {
      for await (const { key, value } of changes) seen.push([key, value]);
    })();
    await scene.sleep(1);
    await recipes.close();
    await reader;
    const expected = [
      ["a", 1],
      ["a", 2],
      ["a", 3],
      ["a", undefined],
      ["b", 1],
      ["b", undefined],
    ];
    assert.deepEqual(seen, expected);
  }));

test("after a long break whose history is gone, it reports the difference", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    for (const key of ["same", "gone", "other"]) await scene.put(`flags/${key}`, "1");
    const flags = await recipes.map<number>("flags");
    const seen: unknown[] = [];
    const changes = flags.changes();
    port.link.cutUntil = scene.now + 5000;
    await scene.sleep(10);
    await scene.put("flags/other", "2");
    await scene.put("flags/other", "3");
    await scene.delete("flags/gone");
    await scene.put("flags/new", "4");
    const { revision } = scene.store.machine.store;
    await scene.store.apply({ kind: "compact", revision });
    await scene.put("flags/later", "5");
    await scene.sleep(6000);
    void (async () => {
      for await (const { key, value } of changes) seen.push([key, value]);
    })();
    await scene.sleep(1);
    assert.deepEqual(Object.fromEntries(flags), { same: 1, other: 3, new: 4, later: 5 });
    const onItsWay = ["other", 2];
    const difference = [
      ["gone", undefined],
      ["other", 3],
      ["new", 4],
      ["later", 5],
    ];
    assert.deepEqual(seen, [onItsWay, ...difference]);
  }));

test("a change that is too large for a client is read like one whose history is gone", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const { watch } = port;
    let isTooLarge = true;
    port.watch = async function* (request, signal) {
      for await (const changes of watch.call(port, request, signal)) {
        if (isTooLarge) throw new NotDone("too-large", "The answer has 20000000 bytes");
        yield changes;
      }
    };
    const flags = await recipes.map<number>("flags");
    await scene.put("flags/a", "1");
    await scene.sleep(5000);
    assert.deepEqual([...flags], [["a", 1]]);
    isTooLarge = false;
    await flags.set("a", 2);
    assert.deepEqual([...flags], [["a", 2]]);
  }));

test("changes() ends at once on a map that was closed while it was read again", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    // As if the history was always compacted.
    port.watch = async function* () {};
    const flags = await recipes.map<number>("flags");
    await recipes.close();
    await scene.sleep(5000);
    const end = await Promise.race([
      flags.changes()[Symbol.asyncIterator]().next(),
      scene.sleep(1),
    ]);
    assert.deepEqual(end, { done: true, value: undefined });
  }));

test("what people type into etcdctl is a value, too; locks of the same name are not", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    await recipes.lock("flags");
    await scene.put("flags/text", "on");
    await scene.put("flags/größe", '{"px":12}');
    const flags = await recipes.map<unknown>("flags");
    const lock = await recipes.lock("flags/text");
    await lock[Symbol.asyncDispose]();
    await scene.sleep(10);
    assert.deepEqual(Object.fromEntries(flags), { text: "on", größe: { px: 12 } });
  }));

test("nobody can change the copy by accident", () =>
  play(async (scene) => {
    const sizes = await scene.open().recipes.map<{ px: number[] }>("sizes");
    await sizes.set("small", { px: [1] });
    assert.throws(() => sizes.get("small")?.px.push(2), TypeError);
  }));

test("a value that JSON would change is refused, by its property", () =>
  play(async (scene) => {
    const map = await scene.open().recipes.map<unknown>("flags");
    const messages: string[] = [];
    const bad = [
      undefined,
      new Date(0),
      { users: new Map() },
      [Number.NaN],
      { at: [undefined] },
      1n,
    ];
    for (const value of bad) {
      await map.set("a", value).catch((error: Error) => messages.push(error.message));
    }
    assert.deepEqual(messages, [
      "The value can't be stored as JSON: [object Undefined]",
      "The value can't be stored as JSON: [object Date]",
      "The property users can't be stored as JSON: [object Map]",
      "The property 0 can't be stored as JSON: NaN",
      "The property 0 can't be stored as JSON: [object Undefined]",
      "The value can't be stored as JSON: [object BigInt]",
    ]);
    await map.set("a", { is: null, left: undefined });
    assert.deepEqual(scene.keys, { "flags/a": '{"is":null}' });
  }));

test("all copies have the order in which the keys were created", () =>
  play(async (scene) => {
    const early = await scene.open().recipes.map<number>("shards");
    for (const key of ["z", "b", "z", "m"]) await early.set(key, 1);
    await early.delete("b");
    const put = (key: string) => ({ kind: "put", key: bytes(`shards/${key}`) }) as const;
    await scene.store.apply({ kind: "txn", success: [put("y"), put("x")] });
    await early.set("b", 1);
    const late = await scene.open().recipes.map<number>("shards");
    for (const map of [early, late]) assert.deepEqual([...map.keys()], ["z", "m", "x", "y", "b"]);
  }));

test("deleting a missing key doesn't wait for a change of the map", () =>
  play(async (scene) => {
    const map = await scene.open().recipes.map("flags");
    await scene.put("other", "1");
    assert.equal(await map.delete("missing"), false);
    assert.ok(scene.now < 10);
  }));

test("a write that the copy doesn't show in time is Unknown, until it does", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const { watch } = port;
    port.watch = async function* (request, signal) {
      await scene.sleep(20_000);
      yield* watch.call(port, request, signal);
    };
    const map = await recipes.map("flags");
    const error = await map.set("a", 1).catch((failure: unknown) => failure);
    assert.ok(error instanceof Unknown && scene.now < 5100);
    assert.equal(await error.outcome(), undefined);
    assert.equal(map.get("a"), 1);
  }));

test("a reader that is far behind gets the difference", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const map = await recipes.map<string>("flags");
    await map.set("gone", "");
    const changes = map.changes();
    await map.delete("gone");
    await map.set("passing", "");
    await map.delete("passing");
    for (let at = 0; at < 20; at++) await map.set("large", String(at).padEnd(500_000));
    await recipes.close();
    const seen: unknown[] = [];
    for await (const { key, value } of changes) seen.push(`${key}=${value?.trim()}`);
    assert.deepEqual(seen, ["gone=undefined", "large=16", "large=17", "large=18", "large=19"]);
  }));

test("changes() keeps nothing that was read", async () => {
  const values: WeakRef<object>[] = [];
  const readers: AsyncIterator<{ readonly value: object | undefined }>[] = [];
  await play(async (scene) => {
    const map = await scene.open().recipes.map<object>("flags");
    const reader = map.changes()[Symbol.asyncIterator]();
    readers.push(reader);
    for (let at = 0; at < 10; at++) {
      await map.set("a", { at });
      values.push(new WeakRef((await reader.next()).value.value));
    }
  });
  setFlagsFromString("--expose-gc");
  await setImmediate();
  runInNewContext("gc")();
  assert.ok(values.filter((value) => value.deref() !== undefined).length <= 2);
  await readers[0]?.return?.();
});

test("values may be from another realm, deep, or have a field __proto__", () =>
  play(async (scene) => {
    const map = await scene.open().recipes.map<unknown>("flags");
    const odd = JSON.parse('{"__proto__":{"isAdmin":true}}');
    await map.set("realm", runInNewContext("({ a: [{}] })"));
    await map.set("__proto__", odd);
    assert.deepEqual(
      [...map],
      [
        ["realm", { a: [{}] }],
        ["__proto__", odd],
      ],
    );

    const deep = `${"[".repeat(100_000)}${"]".repeat(100_000)}`;
    await assert.rejects(map.set("a", JSON.parse(deep)), { name: "Refused", message: /too deep/ });
    odd.self = odd;
    await assert.rejects(map.set("a", odd), { name: "Refused", message: /circular/ });
    await scene.put("flags/deep", deep);
    await scene.sleep(10);
    assert.ok(Array.isArray(map.get("deep")));
  }));

test("an unexpected error of the watch goes to the readers of changes()", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const broken = new Error("Broken");
    port.watch = async function* () {
      yield await Promise.reject(broken);
    };
    const map = await recipes.map("flags");
    await assert.rejects(map.changes()[Symbol.asyncIterator]().next(), broken);
  }));
