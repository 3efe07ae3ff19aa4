/** The outline of a state, which the live page shows. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeChunksFor, STATE } from "@holdfast/library";
import { type Outline, outlineOf } from "../src/inspect/outline.ts";

const BYTES_MAX = 64 << 10;

function textsOf({ parts = [] }: Outline): Record<string, string> {
  return Object.fromEntries(parts.map(({ name, text }, at) => [name ?? at, text]));
}

function partOf(outline: Outline, name: string): Outline {
  return outline.parts?.find((part) => part.name === name) ?? assert.fail(name);
}

test("an outline shows each kind of value that a state may have", () => {
  const state = {
    users: new Map<unknown, unknown>([
      ["ann", { age: 7n }],
      [7, undefined],
    ]),
    tags: new Set(["a"]),
    list: [null, -0, Number.NaN],
    since: new Date(0),
    never: new Date(Number.NaN),
    logo: new Uint8Array(20).fill(0xab),
    "line\nbreak": "\x1b[2J\u202e😀",
    long: "x".repeat(1e6),
    huge: 1n << 10_000_000n,
    bare: Object.create(null),
  };
  const outline = outlineOf(state, BYTES_MAX);
  assert.deepEqual(textsOf(outline), {
    users: "Map(2)",
    tags: "Set(1)",
    list: "Array(3)",
    since: "1970-01-01T00:00:00.000Z",
    never: "Invalid Date",
    logo: `Uint8Array(20)${" ab".repeat(16)} …`,
    "line\\nbreak": '"\\u{1b}[2J\\u{202e}😀"',
    long: `"${"x".repeat(200)}…"`,
    huge: "(a very large bigint)",
    bare: "Object",
  });
  const users = partOf(outline, "users");
  assert.deepEqual(textsOf(users), { '"ann"': "Object", 7: "undefined" });
  assert.deepEqual(textsOf(partOf(users, '"ann"')), { age: "7n" });
  assert.deepEqual(textsOf(partOf(outline, "list")), { 0: "null", 1: "-0", 2: "NaN" });
  assert.doesNotMatch(JSON.stringify(outline), /"more"/);
});

test("an outline runs no code of the application, and ends at a cycle", () => {
  const ran = (): never => assert.fail("it has run");
  class Cache extends Map<string, number> {
    override entries = ran;
    override get size(): number {
      return ran();
    }
  }
  class Ledger {
    readonly rows = 3;
    toJSON = ran;
  }
  const shared = { n: 1 };
  const state = {
    cache: new Cache([["a", 1]]),
    ledger: new Ledger(),
    proxy: new Proxy({}, new Proxy({}, { get: ran })),
    get lazy() {
      return ran();
    },
    twice: [shared, shared] as unknown[],
  };
  state.twice.push(state);
  const outline = outlineOf(state, BYTES_MAX);
  const { cache, ledger, proxy, lazy } = textsOf(outline);
  assert.deepEqual([cache, ledger, proxy, lazy], ["Map(1)", "Ledger", "(proxy)", "(getter)"]);
  assert.deepEqual(textsOf(partOf(outline, "ledger")), { rows: "3", toJSON: "(function)" });
  assert.deepEqual(textsOf(partOf(outline, "twice")), {
    0: "Object",
    1: "Object",
    2: "(circular)",
  });
});

test("an outline keeps to its bytes, however wide or deep the state is", () => {
  let tree: unknown = '"\x00漢'.repeat(100);
  for (let depth = 0; depth < 1000; depth++) tree = new Array(60).fill(tree);
  let chain: object = {};
  for (let depth = 0; depth < 100_000; depth++) chain = { chain };
  const texts = new Array(50).fill(new Array(50).fill('"\x00漢'.repeat(100)));
  for (const large of [tree, chain, texts, new Array(2 ** 32 - 1)]) {
    const outline = outlineOf({ large, last: { n: 1 } }, BYTES_MAX);
    const bytes = Buffer.byteLength(JSON.stringify(outline));
    assert.ok(bytes < 1.1 * BYTES_MAX, `${bytes} bytes`);
    assert.equal(partOf(outline, "last").text, "Object");
  }
  const map = outlineOf(new Map(Array.from({ length: 5000 }, (_, at) => [at, at])), BYTES_MAX);
  assert.deepEqual([map.parts?.length, map.more], [50, 4950]);
});

test("an outline doesn't list a wide object whose names a snapshot or a look has listed", (t) => {
  const wide = (): Record<string, number> =>
    Object.fromEntries(Array.from({ length: 3000 }, (_, at) => [`id${at}`, at]));
  const [stored, seen] = [wide(), wide()];
  Array.from(encodeChunksFor(stored, STATE));
  outlineOf(seen, BYTES_MAX);
  for (const object of [stored, seen]) {
    delete object["id0"];
    object["id1"] = -1;
    const keys = t.mock.method(Object, "keys");
    const { parts, more } = outlineOf(object, BYTES_MAX);
    assert.ok(!keys.mock.calls.some((call) => call.arguments[0] === object));
    keys.mock.restore();
    assert.deepEqual([parts?.[0], parts?.length, more], [{ text: "-1", name: "id1" }, 49, true]);
  }

  for (const name of Object.keys(stored).slice(2)) delete stored[name];
  Array.from(encodeChunksFor(stored, STATE));
  assert.equal(outlineOf(stored, BYTES_MAX).more, undefined, "it is narrow again");
});
