/** Which of two clusters with a common past stays, and what the other one advises. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LastWrite } from "../src/consistency/last-write.ts";
import { errorOf } from "../src/origin/defeat.ts";
import { type Claim, winnerOver } from "../src/origin/rival-rule.ts";

function claim(clusterId: number, fields: Partial<Claim>): Claim {
  const idle = { from: 99, index: 10, stage: "alone", hasWrites: false, size: 1 } as const;
  return { clusterId, number: clusterId, isLeader: true, ...idle, ...fields };
}

test("restore-3 of any two claims, exactly the weaker one gives way", () => {
  const bestFirst = [
    claim(1, { hasWrites: true, stage: "grown", size: 3 }),
    claim(2, { hasWrites: true, stage: "grown", size: 2 }),
    claim(3, { hasWrites: true, index: 5 }),
    claim(4, { stage: "grown", size: 3 }),
    claim(5, {}),
    claim(6, { stage: "held", index: 20 }),
    claim(8, { stage: "held" }),
    claim(7, { stage: "held" }),
  ];
  for (const [at, own] of bestFirst.entries()) {
    for (const [its, other] of bestFirst.entries())
      assert.equal(winnerOver(own, [other], 5), its < at ? other : undefined);
  }
});

test("restore-3 no stranger, and no member of a lost cluster, stops several members", () => {
  const own = claim(1, { hasWrites: true, stage: "grown", size: 2 });
  const larger = claim(2, { hasWrites: true, stage: "grown", size: 3 });
  assert.equal(winnerOver(own, [larger], 3), undefined);
  assert.equal(winnerOver(own, [{ ...larger, isLeader: false }], 5), undefined);
  const lone = claim(1, { hasWrites: true });
  assert.equal(winnerOver(lone, [{ ...larger, isLeader: false }], 3), undefined);
  assert.equal(winnerOver(own, [{ ...larger, from: 98 }], 5), undefined);
});

test("restore-3 a member of version 0.6 counts as having writes once it has led", () => {
  const old = { from: 99, index: 1, clusterId: 1, number: 1 };
  assert.ok(winnerOver(claim(2, {}), [{ stage: "alone", ...old }], 3));
  assert.equal(winnerOver(claim(2, {}), [{ stage: "held", ...old }], 3), undefined);
});

test("restore-12 a write is newer by its index or its term, and a snapshot may hide it", () => {
  const [last, fork] = [new LastWrite(), { index: 10, term: 2 }];
  last.note(fork, false);
  assert.equal(last.isAfter(fork), false);
  last.note({ index: 11, term: 2 }, false);
  assert.equal(last.isAfter(fork), undefined);
  last.note({ index: 8, term: 3 });
  assert.equal(last.isAfter(fork), true);
});

test("restore-12 the advice says which side has newer writes", () => {
  const advice = (ours?: boolean, theirs?: boolean): string =>
    errorOf({ to: "origin", clusterId: 1, addresses: ["a:1"], ours, theirs }).message;
  assert.match(advice(true, false), /restored cluster has newer .* old cluster has no .*keep it/);
  assert.match(advice(false, true), /restored cluster has no newer .* old cluster has newer/);
  assert.match(advice(true, true), /Both clusters have newer writes/);
  assert.match(advice(false, false), /Neither cluster has newer writes/);
  assert.match(advice(), /restored cluster may have .* old cluster may have .*keep it/);
});
