/** Shapes of partitions, compared with their descriptions for every pair of nodes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@holdfast/raft";
import { allLinks, linksOf, type Shape, type Who } from "@holdfast/virtual";
import fc from "fast-check";
import { upTo } from "./network-scene.ts";

const nodeCount = fc.integer({ min: 1, max: 7 });
const resolve = (who: Who): NodeId | undefined => (typeof who === "number" ? who : undefined);

/** Compares the links of `linksOf` with those that `isCut` describes. */
function compare(
  shape: Shape,
  nodes: readonly NodeId[],
  isCut: (from: NodeId, to: NodeId) => boolean,
): void {
  const expected: string[] = [];
  for (const from of nodes) {
    for (const to of nodes) if (from !== to && isCut(from, to)) expected.push(`${from}-${to}`);
  }
  const links = linksOf(shape, resolve, [...nodes].reverse());
  assert.deepEqual(
    links.map(({ from, to }) => `${from}-${to}`),
    expected,
    JSON.stringify(shape),
  );
}

test("`isolate`, `deaf` and `mute` cut the links of one node: all, incoming, outgoing", () => {
  fc.assert(
    fc.property(nodeCount, fc.integer({ min: 1, max: 8 }), (count, who) => {
      const nodes = upTo(count);
      const exists = who <= count;
      compare(
        { kind: "isolate", who },
        nodes,
        (from, to) => exists && (from === who || to === who),
      );
      compare({ kind: "deaf", who }, nodes, (_from, to) => exists && to === who);
      compare({ kind: "mute", who }, nodes, (from) => exists && from === who);
    }),
    { seed: 1 },
  );
});

test("`split` cuts all links except those within a group", () => {
  fc.assert(
    fc.property(
      nodeCount.chain((count) =>
        fc.record({
          count: fc.constant(count),
          places: fc.array(fc.integer({ min: 0, max: 3 }), { minLength: count, maxLength: count }),
        }),
      ),
      ({ count, places }) => {
        const nodes = upTo(count);
        const groups = [0, 1, 2].map((place) => nodes.filter((id) => places[id - 1] === place));
        compare({ kind: "split", groups }, nodes, (from, to) => {
          const together = groups.some((group) => group.includes(from) && group.includes(to));
          return !together;
        });
      },
    ),
    { seed: 1 },
  );
});

test("`bridge` leaves one node that both halves reach", () => {
  fc.assert(
    fc.property(fc.integer({ min: 3, max: 7 }), fc.nat(6), (count, at) => {
      const nodes = upTo(count);
      const who = 1 + (at % count);
      const others = nodes.filter((id) => id !== who);
      const first = others.slice(0, Math.floor(others.length / 2));
      compare({ kind: "bridge", who }, nodes, (from, to) => {
        if (from === who || to === who) return false;
        return first.includes(from) !== first.includes(to);
      });
    }),
    { seed: 1 },
  );
});

test("on a `ring` each node hears a different majority, made of its neighbors", () => {
  fc.assert(
    fc.property(
      nodeCount.chain((count) =>
        fc.shuffledSubarray([...upTo(count)], { minLength: count, maxLength: count }),
      ),
      (order) => {
        const cut = linksOf({ kind: "ring", order }, resolve, order);
        const majority = Math.floor(order.length / 2) + 1;
        const heard = order.map((to) =>
          order.filter((from) => !cut.some((link) => link.from === from && link.to === to)),
        );
        for (const [at, group] of heard.entries()) {
          assert.equal(group.length, majority, "a majority, with itself");
          // All within the window around its position.
          for (const from of group) {
            const steps = Math.abs(order.indexOf(from) - at);
            assert.ok(Math.min(steps, order.length - steps) * 2 <= majority, `${order}`);
          }
        }
        const distinct = new Set(heard.map((group) => [...group].sort().join(" ")));
        assert.equal(distinct.size, order.length > 2 ? order.length : 1, "all different");
      },
    ),
    { seed: 1 },
  );
});

test("on a `ring` of five, neighbors hear each other", () => {
  const cut = linksOf({ kind: "ring", order: [1, 2, 3, 4, 5] }, resolve, upTo(5));
  assert.deepEqual(
    cut.map(({ from, to }) => `${from}-${to}`),
    ["1-3", "1-4", "2-4", "2-5", "3-1", "3-5", "4-1", "4-2", "5-2", "5-3"],
  );
});

test("`link` cuts one direction, and shapes without a matching node cut nothing", () => {
  compare({ kind: "link", from: 2, to: 1 }, upTo(3), (from, to) => from === 2 && to === 1);
  const unmatched: readonly Shape[] = [
    { kind: "isolate", who: "leader" },
    { kind: "deaf", who: "leader" },
    { kind: "mute", who: "leader" },
    { kind: "bridge", who: "leader" },
    { kind: "link", from: "leader", to: 1 },
    { kind: "link", from: 1, to: "leader" },
  ];
  for (const shape of unmatched) assert.deepEqual(linksOf(shape, resolve, upTo(5)), [], shape.kind);
});

test("a role is resolved once, to one node", () => {
  let resolved = 0;
  const links = linksOf(
    { kind: "mute", who: "follower" },
    () => {
      resolved++;
      return 3;
    },
    upTo(4),
  );
  assert.equal(resolved, 1);
  assert.deepEqual(
    links,
    [1, 2, 4].map((to) => ({ from: 3, to })),
  );
});

test("`allLinks` returns every ordered pair", () => {
  assert.equal(allLinks(upTo(5)).length, 20);
  assert.deepEqual(allLinks([1]), []);
});
