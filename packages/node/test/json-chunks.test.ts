/** The JSON of a state that is large, oddly shaped, or changing while it is read. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonChunks } from "../src/inspect/json-chunks.ts";

function textOf(value: unknown, isIndented = false, between = (): void => {}): string {
  const chunks = jsonChunks(value, isIndented);
  for (let text = ""; ; between()) {
    const { value: chunk, done } = chunks.next();
    assert.ok(chunk.length < 1 << 20, `a chunk has ${chunk.length} characters`);
    text += chunk;
    if (done) return text;
  }
}

test("plain data has the text of JSON.stringify", () => {
  const value = { a: [1, undefined, [], {}], no: undefined, "\n": { at: new Date(0), n: null } };
  assert.equal(textOf(value), JSON.stringify(value));
  assert.equal(textOf(value, true), JSON.stringify(value, null, 2));
});

test("long strings, keys and bytes, and deep values, come in small chunks", () => {
  const [text, bytes] = [`a${"😀".repeat(600_000)}`, Buffer.alloc(1_000_001, "abcde")];
  assert.deepEqual(JSON.parse(textOf({ [text]: bytes })), { [text]: bytes.toString("base64") });
  const name = "n".repeat(60);
  let list = {};
  for (let depth = 0; depth < 20_000; depth++) list = { [name]: list };
  assert.ok(textOf(list, true).length < 20_000 * 70);
});

test("a cycle ends, a shared object is repeated, and no getter runs", () => {
  const shared = Float64Array.of(1.5);
  const value = {
    twice: [shared, shared] as unknown[],
    get lazy() {
      return assert.fail();
    },
  };
  value.twice.push(value);
  assert.equal(textOf(value), '{"twice":[[1.5],[1.5],"(circular)"],"lazy":"(getter)"}');
});

test("under writes the text ends, and has each lasting record once and whole", () => {
  const records = Array.from({ length: 3000 }, (_, id) => ({
    id,
    a: 0,
    pad: "x".repeat(200),
    b: 0,
  }));
  const state = { queue: [...records], map: new Map(records.map((one) => [`k${one.id}`, one])) };
  const text = textOf(state, false, () => {
    for (const record of records) record.b = ++record.a;
    const moved = state.queue.shift() ?? assert.fail("it doesn't end");
    for (let nth = 0; nth < 300; nth++) state.map.set(`k${state.map.size}`, moved);
  });
  for (const collection of Object.values<object>(JSON.parse(text))) {
    const printed = Object.values(collection).slice(0, records.length);
    assert.equal(printed.filter(({ id, a, b }, at) => id === at && a === b).length, records.length);
    assert.ok(printed.at(-1).a > printed[0].a);
  }
});
