/** The text form by which `simulate` compares values. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { latin } from "../src/clients/requests.ts";
import { canonical, canonicalBytes } from "../src/user/canonical.ts";

const plain = fc.jsonValue({ maxDepth: 3 });

/** The same content, built in the opposite order. */
function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(reversed);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([key, item]) => [key, reversed(item)] as const);
  return Object.fromEntries(entries.reverse());
}

test("canonical: equal content gives equal text, whatever the order it was built in", () => {
  fc.assert(
    fc.property(plain, (value) => {
      assert.equal(canonical(reversed(value)), canonical(value));
      const entries = Object.entries(value ?? {});
      assert.equal(canonical(new Map(entries.toReversed())), canonical(new Map(entries)));
      const items = entries.map(([, item]) => item);
      assert.equal(canonical(new Set(items.toReversed())), canonical(new Set(items)));
    }),
    { seed: 1 },
  );
});

test("canonical: different content gives different text", () => {
  fc.assert(
    fc.property(plain, plain, (one, other) => {
      const isSame = JSON.stringify(sorted(one)) === JSON.stringify(sorted(other));
      assert.equal(canonical(one) === canonical(other), isSame);
    }),
    { seed: 1 },
  );
  const others = [
    undefined,
    null,
    0,
    1n,
    1,
    "1",
    Number.NaN,
    true,
    [],
    {},
    [1],
    new Map(),
    new Set(),
    new Map([[1, 2]]),
    new Set([1]),
    new Uint8Array([1]),
    new Uint16Array([1]),
    new Uint8Array([1, 0]).buffer,
    new Date(1),
    new Date(2),
    /a/,
    new RangeError("a"),
    new RangeError("b"),
    new (class Box {
      size = 1;
    })(),
    { size: 1 },
    Symbol("a"),
    () => 1,
  ];
  assert.equal(new Set(others.map(canonical)).size, others.length);
});

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== "object" || value === null) return value === 0 ? 0 : value;
  const entries = Object.entries(value).map(([key, item]) => [key, sorted(item)] as const);
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

test("canonical: undefined and -0 are normalized, and cycles and deep nesting end", () => {
  assert.equal(canonical({ a: 1, b: undefined }), canonical({ a: 1 }));
  assert.equal(canonical(-0), canonical(0));
  const circle: Record<string, unknown> = {};
  circle["self"] = circle;
  assert.equal(canonical(circle), `{"self":[circular]}`);
  let deep: unknown = 1;
  for (let depth = 0; depth < 1000; depth++) deep = [deep];
  assert.match(canonical(deep), /\[deeper\]/);
});

test("canonical: long texts are cut, but still differ if their ends differ", () => {
  const long = "x".repeat(5000);
  const [one, other] = [canonical(`${long}1`), canonical(`${long}2`)];
  assert.ok(one.length < 2100);
  assert.match(one, /5003 characters, hash [0-9a-f]{16}/);
  assert.notEqual(one, other);
});

test("printable bytes are shown as text, others as numbers, and latin keeps them distinct", () => {
  assert.equal(canonicalBytes(new TextEncoder().encode(`{"a":1}`)), `{"a":1}`);
  assert.equal(canonicalBytes(new Uint8Array([0, 255])), "bytes(00ff)");
  fc.assert(
    fc.property(fc.uint8Array(), fc.uint8Array(), (one, other) => {
      assert.equal(latin(one) === latin(other), Buffer.compare(one, other) === 0);
    }),
    { seed: 1 },
  );
});
