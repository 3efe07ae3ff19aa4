/** The one ranking by which every hand-over chooses its successor. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Peer, successors } from "../src/peers/peer.ts";

interface Traits {
  match?: number;
  priority?: number;
  lag?: string;
  leadership?: string;
  unreached?: number[];
  /** Its answer to a poll. */
  reaches?: number[];
  isFull?: boolean;
  isBackedOff?: boolean;
  closingStart?: number;
}

/** Ranks the voters 2 and 3 of a leader that also serves member 4. Member 5 is down. */
function rank(...traits: Traits[]): string {
  const of = (id: number): Traits => traits[id - 2] ?? {};
  const served = [2, 3, 4].map((id) => {
    const { match = 1, lag, leadership, unreached, reaches, closingStart } = of(id);
    const answer = reaches && { start: 1, at: 0, report: { reaches } };
    const following = { lag, progress: { match }, answer };
    const report = { start: 1, leadership, unreached };
    return { id, start: 1, closingStart, following, report } as unknown as Peer;
  });
  return successors(served.slice(0, 2), {
    now: 0,
    timeoutMs: 1000,
    served,
    priorityOf: (id) => of(id).priority ?? 1,
    canStore: (id) => !of(id).isFull,
    isBackedOff: (id) => of(id).isBackedOff === true,
  })
    .map(({ peer, cutsOff }) => [peer.id, ...cutsOff].join(" without "))
    .join(", ");
}

test("health goes before reach, reach before priority, and priority before the log", () => {
  assert.equal(rank({}, { match: 2 }), "3, 2");
  assert.equal(rank({ match: 2 }, { priority: 2 }), "3, 2");
  assert.equal(rank({ priority: 2, unreached: [4] }), "3, 2 without 4");
  for (const ill of [
    { leadership: "unfit" },
    { isFull: true },
    { isBackedOff: true },
    { closingStart: 1 },
  ])
    assert.equal(rank(ill, { unreached: [4] }), "3 without 4, 2");
  assert.equal(rank({ lag: "hasn't caught up" }), "3");
});

test("a missing connection counts in both directions, unless the leader lacks it too", () => {
  assert.equal(rank({ unreached: [3] }), "2 without 3, 3 without 2");
  assert.equal(rank({ unreached: [5] }), "2, 3");
  assert.equal(rank({ reaches: [1, 3] }), "3, 2 without 4");
});
