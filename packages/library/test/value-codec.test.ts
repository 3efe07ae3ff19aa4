/** The value codec: its format, its errors, and large values. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { golden, withoutStacks } from "@holdfast/testkit";
import {
  decodeChunks,
  decodeState,
  decodeValue,
  encodeChunksFor,
  encodeUpTo,
  encodeValue,
} from "../src/values/value-codec.ts";
import type { Purpose, ValueBytesError, ValueError } from "../src/values/value-errors.ts";
import { simpleBytes } from "./simple-encoder.ts";
import { describe } from "./value-samples.ts";

const GOLDEN = new URL("../../testdata/value-bytes.txt", import.meta.url);
const FORMAT_PAGE = new URL("../../../../docs/internals/value-format.md", import.meta.url);

const STATE: Purpose = {
  root: "state",
  refusal: "can't be stored",
  remedy: "give snapshot and restore",
};

const ann = { name: "ann", age: 40 };

/** One value of each type. */
const SAMPLES: readonly (readonly [string, unknown])[] = [
  ["undefined", undefined],
  ["null", null],
  ["false", false],
  ["true", true],
  ["300", 300],
  ["-1", -1],
  ["1.5", 1.5],
  ["-0", -0],
  ["NaN", Number.NaN],
  ["-255n", -255n],
  ["the string 'für'", "f\u00fcr"],
  ["the string '5 €'", "5 \u20ac"],
  ["a lone surrogate", "\ud800"],
  ["29 February 2024, 12:00 UTC", new Date(Date.UTC(2024, 1, 29, 12))],
  ["an invalid date", new Date(Number.NaN)],
  ["bytes", Uint8Array.of(1, 2, 3)],
  ["an array", [1, [], "x"]],
  ["an object", ann],
  [
    "two objects with the same names",
    [
      { name: "ann", age: 40 },
      { name: "bob", age: 41 },
    ],
  ],
  ["an object referenced twice", [ann, ann]],
  ["an object without a prototype", Object.assign(Object.create(null), { a: 1 })],
  ["a map", new Map([["ann", 40]])],
  ["a set", new Set(["ann"])],
];

const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

test("encodeValue: golden bytes of every type", () => {
  const lines = SAMPLES.map(([name, one]) => `${name}\n  ${hex(encodeValue(one, STATE))}\n`);
  golden("bytes of values", lines.join(""), GOLDEN);
});

test("value-format.md shows the golden bytes", () => {
  const page = readFileSync(FORMAT_PAGE, "utf8");
  const dumps = readFileSync(GOLDEN, "utf8")
    .split("\n")
    .filter((line) => line.startsWith("  "));
  assert.equal(dumps.length, SAMPLES.length);
  for (const dump of dumps) assert.ok(page.includes(dump.trim()), `not in the page: ${dump}`);
});

test("damaged or truncated golden bytes are rejected, or decoded as another value", () => {
  let rejected = 0;
  let decoded = 0;
  for (const [, one] of SAMPLES) {
    const whole = encodeValue(one, STATE);
    for (let at = 0; at < whole.length; at++) {
      assert.throws(() => decodeValue(whole.subarray(0, at)), { code: "HOLDFAST_VALUE_DAMAGED" });
      for (let flip = 1; flip < 256; flip++) {
        const changed = whole.slice();
        changed[at] = (whole[at] ?? 0) ^ flip;
        if (canDecode(changed)) decoded++;
        else rejected++;
      }
    }
  }
  assert.ok(rejected > 1000 && decoded > 1000, `${rejected} rejected, ${decoded} read`);
});

function canDecode(bytes: Uint8Array): boolean {
  try {
    withoutStacks(() => decodeValue(bytes));
    return true;
  } catch (error) {
    assert.match((error as ValueBytesError).code, /^HOLDFAST_VALUE_(DAMAGED|FORMAT)$/);
    return false;
  }
}

class Foo {}
class Names extends Map {}
const loop: { items: unknown[] } = { items: [] };
loop.items.push({ back: loop });
const deep = (levels: number): unknown => {
  let one: unknown = 1;
  for (let level = 0; level < levels; level++) one = [one];
  return one;
};

const UNSUPPORTED: readonly (readonly [unknown, string])[] = [
  [{ byName: new Foo() }, "state.byName: a Foo can't be stored; give snapshot and restore"],
  [[() => 0], "state[0]: a function can't be stored; give snapshot and restore"],
  [{ a: [Symbol("x")] }, "state.a[0]: a symbol can't be stored; give snapshot and restore"],
  [
    { users: new Map([["ann", { since: /x/ }]]) },
    'state.users.get("ann").since: a RegExp can\'t be stored; give snapshot and restore',
  ],
  [
    { tags: new Set(["a", new Error("x")]) },
    "[...state.tags][1]: an Error can't be stored; give snapshot and restore",
  ],
  [
    new Map([[{ id: new WeakMap() }, 1]]),
    "[...state.keys()][0].id: a WeakMap can't be stored; give snapshot and restore",
  ],
  [
    new Map([[{ id: 1 }, new Names()]]),
    "[...state.values()][0]: a Names can't be stored; give snapshot and restore",
  ],
  [
    { "first name": new Float64Array(1) },
    'state["first name"]: a Float64Array can\'t be stored; give snapshot and restore',
  ],
  [{ file: Buffer.from("x") }, "state.file: a Buffer can't be stored; use new Uint8Array(buffer)"],
  [{ user: Promise.resolve() }, "state.user: a Promise can't be stored; await it first"],
  [
    { user: new Proxy(new Map(), {}) },
    "state.user: an object that can't be read can't be stored; give snapshot and restore",
  ],
  [
    { user: Object.create({}) },
    "state.user: an instance of an unnamed class can't be stored; give snapshot and restore",
  ],
  [Object.assign([1], { 2: 3 }), "state[1]: a hole in an array can't be stored; use null"],
  [/(?<a>x)/.exec("x"), "state: an array with named properties can't be stored; use an object"],
  [
    { ages: Object.assign(new Map(), { ann: 40 }) },
    "state.ages: a Map with named properties can't be stored; use set(key, value)",
  ],
  [
    { [Symbol("x")]: 1 },
    "state: a property named by a symbol can't be stored; use a string as its name",
  ],
  [
    {
      get total() {
        return 1;
      },
    },
    "state.total: a getter, setter or hidden property can't be stored; use a plain property",
  ],
  [
    Object.defineProperty({}, "x", { value: 1 }),
    "state.x: a getter, setter or hidden property can't be stored; use a plain property",
  ],
  [
    loop,
    "state.items[0].back: an object that refers to itself can't be stored; store an id instead",
  ],
];

for (const [one, message] of UNSUPPORTED) {
  test(`encodeValue: ${message}`, () => {
    assert.throws(
      () => encodeValue(one, STATE),
      (error: ValueError) => {
        assert.equal(error.code, "HOLDFAST_VALUE");
        assert.equal(error.message, message);
        assert.ok(message.startsWith(`${error.path}: `));
        return true;
      },
    );
  });
}

test("encodeValue: an error doesn't affect the next value", () => {
  assert.throws(() => encodeValue(["begun", () => 0], STATE));
  assert.deepEqual(decodeValue(encodeValue([1], STATE)), [1]);
});

test("encodeValue: 500 levels are supported, and one more gives an error with a short path", () => {
  assert.deepEqual(decodeValue(encodeValue(deep(500), STATE)), deep(500));
  assert.throws(
    () => encodeValue(deep(501), STATE),
    (error: ValueError) => {
      assert.match(
        error.message,
        /an object nested in 500 others can't be stored; use a flat list/,
      );
      return error.message.length < 300;
    },
  );
});

test("decodeValue: more levels than fit on the stack are reported as damage", () => {
  const bytes = Uint8Array.from({ length: 2_000_001 }, (_, at) => (at % 2 === 1 ? 11 : 1));
  bytes[0] = 0x81;
  assert.throws(() => decodeValue(bytes), { code: "HOLDFAST_VALUE_DAMAGED" });
});

test("decodeValue: a large length without data allocates no memory", () => {
  const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
  for (let tag = 7; tag <= 16; tag++) {
    const bytes = Uint8Array.of(0x81, tag, ...huge, 0);
    assert.throws(() => decodeValue(bytes), { code: "HOLDFAST_VALUE_DAMAGED" });
  }
});

test("decodeValue: JSON and later versions have their own errors", () => {
  const json = new TextEncoder().encode('{"a":1}');
  assert.throws(() => decodeValue(json), {
    code: "HOLDFAST_VALUE_FORMAT",
    message: /another codec/,
  });
  const later = Uint8Array.of(0x82, 0);
  assert.throws(() => decodeValue(later), { code: "HOLDFAST_VALUE_FORMAT", message: /version 2/ });
});

test("decodeValue: the result doesn't share memory with the input", () => {
  const bytes = Buffer.from(encodeValue([Uint8Array.of(1, 2)], STATE));
  const [read] = decodeValue(bytes) as readonly Uint8Array[];
  bytes.fill(0);
  assert.deepEqual(read, Uint8Array.of(1, 2));
});

test("`__proto__` is a normal name and doesn't change the prototype", () => {
  const hostile: unknown = JSON.parse('{"__proto__":{"isAdmin":true},"constructor":1}');
  const back = decodeValue(encodeValue([hostile, hostile, { ...(hostile as object) }], STATE));
  for (const one of back as readonly object[]) {
    assert.equal(Object.getPrototypeOf(one), Object.prototype);
    assert.equal("isAdmin" in one, false);
    assert.deepEqual(Object.keys(one), ["__proto__", "constructor"]);
  }
});

test("a state keeps whatever the names and the depth of inputs make of it", () => {
  const assign = (object: object, name: string | number, value: unknown) => {
    Reflect.set(object, name, value);
    return object;
  };
  const shared = { euros: 0 };
  const states = [
    [assign({ ann: 1 }, "__proto__", shared), shared],
    assign({}, "__proto__", [1, 2]),
    assign({}, "__proto__", new Map([[1, 2]])),
    assign([1], "__proto__", shared),
    assign([1], "__proto__", null),
    assign(["a"], "name", "b"),
    assign(assign([], 1, "a"), -1, "b"),
    assign([], 4_000_000_000, "a"),
    ["__proto__", "constructor", "toString"].map((name) => Reflect.get({}, name)),
  ];
  const purpose = { ...STATE, isState: true };
  const shown = (one: unknown) => inspect([one, Object.getPrototypeOf(one)], { depth: 9 });
  for (const state of states) {
    assert.throws(() => encodeValue(state, STATE), { code: "HOLDFAST_VALUE" });
    const bytes = encodeValue(state, purpose);
    assert.equal(shown(decodeState(bytes)), shown(state));
    assert.deepEqual(encodeValue(decodeState(bytes), purpose), bytes);
    assert.throws(() => decodeValue(bytes), { code: "HOLDFAST_VALUE_FORMAT" });
  }
  const [heir, same] = decodeState(encodeValue(states[0], purpose)) as object[];
  assert.equal(Object.getPrototypeOf(heir), same);

  const bytes = encodeValue(deep(100_000), purpose);
  assert.deepEqual(encodeValue(decodeState(bytes), purpose), bytes);
  assert.throws(() => encodeValue({ one: new Foo() }, purpose), { path: "state.one" });
  assert.throws(() => encodeValue(loop, purpose), { path: "state.items[0].back" });
});

test("plain data from another realm, as in test runners, is supported", () => {
  const foreign: unknown = runInNewContext(
    "({ a: [1], b: new Map([[1, new Set([2])]]), c: new Date(5) })",
  );
  const back = decodeValue(encodeValue(foreign, STATE));
  assert.equal(
    describe(back),
    describe({ a: [1], b: new Map([[1, new Set([2])]]), c: new Date(5) }),
  );
});

test("a frozen object can be changed after decoding", () => {
  const frozen = Object.freeze({ tags: Object.freeze(["a"]) });
  const back = decodeValue(encodeValue(frozen, STATE)) as { tags: string[] };
  back.tags.push("b");
  assert.deepEqual(back, { tags: ["a", "b"] });
});

test("a Map with methods that prevent changes, as in some libraries, is supported", () => {
  const locked = Object.freeze(Object.assign(new Map([["ann", 40]]), { set: () => assert.fail() }));
  const back = decodeValue(encodeValue(locked, STATE)) as Map<string, number>;
  assert.deepEqual(
    [...back.set("bob", 41)],
    [
      ["ann", 40],
      ["bob", 41],
    ],
  );
});

/**
 * A large value: long strings and bytes, more names than are numbered, and an object referenced
 * everywhere.
 */
function large(): unknown {
  const shared = { shared: true };
  const records = Array.from({ length: 6000 }, (_, nth) => ({
    [`name ${nth % 300}`]: nth,
    tags: ["a"],
    shared,
  }));
  const wide = Object.fromEntries(records.slice(0, 1000).map((one, nth) => [`${nth} `, one]));
  const text = "0123456789abcdef".repeat(5000);
  const bytes = Uint8Array.from({ length: 100_000 }, (_, at) => at);
  return new Map<unknown, unknown>([
    ["records", records],
    ["wide", wide],
    [text, `\u20ac${text}`],
    [bytes, 1n << 100_000n],
    ["again", [bytes, shared, records]],
  ]);
}

test("a large value has the same bytes in chunks, which stay small", async () => {
  const one = large();
  const chunks = [...encodeChunksFor(one, STATE)];
  assert.ok(chunks.length > 4, `${chunks.length} chunks`);
  const longestText = 160_000;
  for (const { length } of chunks) assert.ok(length < longestText + 70_000, `${length} bytes`);
  const bytes = Buffer.concat(chunks);
  assert.ok(bytes.equals(encodeValue(one, STATE)));
  assert.ok(bytes.equals(Uint8Array.from(simpleBytes(one))));
  async function* cut(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += 1000) yield bytes.subarray(at, at + 1000);
  }
  const back = (await decodeChunks(cut())) as Map<string, readonly { shared: unknown }[]>;
  assert.ok(bytes.equals(encodeValue(back, STATE)));
  const [first, last] = [back.get("records")?.[0], back.get("records")?.at(-1)];
  assert.ok(first !== undefined && first.shared === last?.shared, "still a single object");
});

test("references stay correct among hundreds of thousands of objects of all types", () => {
  const kinds: readonly ((nth: number) => unknown)[] = [
    (nth) => ({ nth, name: `name ${nth}` }),
    (nth) => [nth],
    (nth) => new Map([[nth, 1]]),
    (nth) => new Set([`${nth}`]),
    (nth) => new Date(nth),
    () => ({}),
  ];
  const objects = Array.from({ length: 200_000 }, (_, nth) => kinds[nth % kinds.length]?.(nth));
  const places = Array.from({ length: 2000 }, (_, nth) => (nth * 7919) % objects.length);
  const again = places.map((place) => objects[place]);
  const back = decodeValue(encodeValue([objects, again], STATE)) as readonly (readonly unknown[])[];
  for (const [nth, place] of places.entries()) {
    assert.ok(back[1]?.[nth] === back[0]?.[place], `object ${place}`);
  }
});

test("a value that is too large isn't encoded to its end", () => {
  const purpose = { root: "value", refusal: "can't be sent", remedy: "" };
  const large = [new Uint8Array(100_000), new Uint8Array(100_000), () => {}];
  assert.equal(encodeUpTo(100_000, large, purpose), undefined);
  assert.throws(() => encodeUpTo(300_000, large, purpose), { path: "value[2]" });
  const small = ["a".repeat(100_000), new Map([[1, 2]])];
  assert.deepEqual(encodeUpTo(200_000, small, purpose), encodeValue(small, purpose));
});

test("short texts are read whole at each edge of a chunk", async () => {
  const texts = Array.from({ length: 400 }, (_, at) =>
    `${at}\xe9`.padEnd(12, "-").slice(0, at % 14),
  );
  // Shifts them past the ends of the chunks by one byte at a time.
  for (let shift = 0; shift < 16; shift++) {
    const value = ["", new Uint8Array(shift), ...texts];
    const bytes = encodeValue(value, STATE);
    assert.deepEqual(decodeValue(bytes), value);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < bytes.length; at += 100) yield bytes.subarray(at, at + 100);
    }
    assert.deepEqual(await decodeChunks(chunks()), value);
  }
});
