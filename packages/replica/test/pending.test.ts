/** The collections for calls in flight behave like `Set` and `Map`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chain, Link, SerialMap, SlotMap } from "@holdfast/replica";
import fc from "fast-check";

const MOVES = fc.array(fc.tuple(fc.boolean(), fc.nat(7)), { maxLength: 60 });

test("a chain has the items and the order of a set", () => {
  const property = fc.property(MOVES, (moves) => {
    const links = Array.from({ length: 8 }, (_, value) => new Link(value));
    const [chain, set] = [new Chain<number>(), new Set<number>()];
    for (const [isAdded, value] of moves) {
      const link = links[value] as Link<number>;
      if (isAdded) {
        chain.add(link);
        set.add(value);
      } else assert.equal(chain.delete(link), set.delete(value));
      assert.deepEqual([chain.size, chain.first, ...chain], [set.size, [...set][0], ...set]);
    }
  });
  fc.assert(property, { seed: 1 });
});

test("a loop over a chain skips what is removed meanwhile", () => {
  const links = [0, 1, 2, 3].map((value) => new Link(value));
  const chain = new Chain<number>();
  for (const link of links) chain.add(link);
  const seen: number[] = [];
  for (const value of chain) {
    seen.push(value);
    for (const link of links.slice(value, value + 2)) chain.delete(link);
  }
  assert.deepEqual(seen, [0, 2]);
});

test("a slot map has the entries and the order of a map, also after it was large", () => {
  const slots = new SlotMap<number, object>();
  for (let key = 0; key < 2000; key++) slots.set(key, {});
  for (const key of slots.keys()) slots.take(key);
  const map = new Map<number, object>();
  for (const [at, [isAdded, key]] of fc.sample(MOVES, { seed: 1 }).flat().entries()) {
    if (isAdded) for (const one of [slots, map]) one.set(key, { at });
    else {
      assert.deepEqual(slots.take(key), map.get(key));
      map.delete(key);
    }
    assert.deepEqual([slots.size, slots.get(key), ...slots], [map.size, map.get(key), ...map]);
  }
});

test("a serial map has the entries of a map, in the order of the keys, also if they collide", () => {
  const strides = fc.constantFrom(1, 2, 3, 1024, 2 ** 32);
  const runs = fc.array(fc.tuple(fc.boolean(), fc.nat(300), fc.nat(700), strides));
  const property = fc.property(runs, (moves) => {
    const [serial, map] = [new SerialMap<object>(), new Map<number, object>()];
    for (const [isAdded, from, count, stride] of moves) {
      for (let at = from; at <= from + count; at++) {
        const key = at * stride;
        assert.equal(serial.get(key), map.get(key));
        const value = { key };
        if (isAdded) for (const one of [serial, map]) one.set(key, value);
        else {
          assert.equal(serial.take(key), map.get(key));
          map.delete(key);
        }
      }
      const sorted = [...map].sort(([a], [b]) => a - b);
      assert.deepEqual([serial.size, ...serial], [map.size, ...sorted]);
    }
  });
  fc.assert(property, { seed: 1, numRuns: 40 });
});
