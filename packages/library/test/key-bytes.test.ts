/** Keys that aren't UTF-8, or differ only by a byte order mark, stay different keys. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValue, TxnRequest } from "@holdfast/kv";
import { KvItem } from "../src/handle/kv-types.ts";
import { readHeldNames } from "../src/locks/held-names.ts";
import { LockCensus } from "../src/locks/lock-census.ts";
import { recordKey } from "../src/schedules/record-keys.ts";
import { isDeclaration } from "../src/schedules/record-swap.ts";
import { bytes, play } from "./recipes-scene.ts";

const raw = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

function stored(key: Uint8Array, value: Uint8Array): KeyValue {
  return { key, value, createRevision: 1, modRevision: 1, version: 1, lease: 0n };
}

test("the text of a key or value keeps a byte order mark, and replaces what isn't UTF-8", () => {
  const item = new KvItem(stored(bytes("\ufeffkey"), raw("caf\xe9")));
  assert.deepEqual([item.key, item.value, item.bytes], ["\ufeffkey", "caf\ufffd", raw("caf\xe9")]);
});

test("a key that isn't UTF-8 never changes an item of a map", () =>
  play(async (scene) => {
    const here = await scene.open().recipes.map<number>("m");
    const items = ["é", "\ufffd", "a", "\ufeffa"].map((key, at) => [key, at] as const);
    for (const [key, value] of items) await here.set(key, value);

    for (const key of [raw("m/\xe9"), raw("m/\xe8")]) {
      await scene.store.apply({ kind: "put", key, value: bytes("9") });
    }
    await scene.store.apply({ kind: "delete-range", key: raw("m/\xe8") });
    await scene.sleep(10);

    assert.deepEqual([...here], items);
    assert.deepEqual([...(await scene.open().recipes.map("m"))], items);
  }));

test("locks whose names read the same are listed as separate queues", () =>
  play(async (scene) => {
    const names = ["\xe8", "\xe9", "\xc3\xa9", "\xef\xbf\xbd", "a", "\xef\xbb\xbfa"];
    for (const [at, name] of names.entries()) {
      const lease = BigInt(at + 1);
      await scene.store.apply({ kind: "lease-grant", id: lease, ttl: 60 });
      await scene.store.apply({ kind: "put", key: raw(`${name}/${lease}`), lease });
    }
    const census = new LockCensus(scene.store.machine.store, () => 0);
    census.advance(1);

    for (const held of [census.last.names, await readHeldNames(scene.open().port, "", {})]) {
      assert.deepEqual(
        held.map(({ holders, waiters }) => [holders.length, waiters.length]),
        names.map(() => [1, 0]),
      );
    }
  }));

test("a swap between records that differ only in bytes that aren't UTF-8 is not a declaration", () => {
  const key = recordKey("sweep");
  const record = (note: string): Uint8Array =>
    raw(JSON.stringify({ createdAt: 0, after: 0, rules: [], runs: 0, failedRuns: 0, note }));
  const swapTo = (note: string): TxnRequest => ({
    compare: [{ key, target: "mod", result: "equal", operand: 1 }],
    success: [{ kind: "put", key, value: record(note) }],
  });
  const find = (): KeyValue => stored(key, record("\xe8"));

  assert.equal(isDeclaration(swapTo("\xe8"), find), true);
  assert.equal(isDeclaration(swapTo("\xe9"), find), false);
});
