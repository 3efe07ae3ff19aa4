/**
 * Compares majorities with brute force over all subsets, for one to nine voters (paper §5.2, §5.3).
 */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { InvariantError, majorityOf, membersOf, type NodeId } from "@holdfast/raft";
import fc from "fast-check";
import { isMajority, reachedByMajority, tally } from "../src/quorum.ts";

/** Set SEED to test other cases. A failure prints the values that replay it. */
const SEED = Number(process.env["SEED"] ?? 1);

const VOTERS_MAX = 9;

/** All subsets of `0 .. count - 1` that have more than half of the elements. */
function majorities(count: number): number[][] {
  const all = Array.from({ length: 2 ** count }, (_, mask) =>
    Array.from({ length: count }, (_, at) => at).filter((at) => (mask >> at) % 2 === 1),
  );
  return all.filter((subset) => subset.length * 2 > count);
}

const MAJORITIES = Array.from({ length: VOTERS_MAX + 1 }, (_, count) => majorities(count));

function majoritiesOf(count: number): number[][] {
  const found = MAJORITIES[count];
  assert.ok(found);
  return found;
}

test("§5.2 majorityOf is the smallest number for which any two majorities share a server", () => {
  for (let count = 1; count <= VOTERS_MAX; count++) {
    const all = majoritiesOf(count);
    assert.equal(majorityOf(count), Math.min(...all.map((subset) => subset.length)));
    for (const one of all) {
      for (const other of all) assert.ok(one.some((at) => other.includes(at)));
    }
    // With one fewer, two disjoint groups could decide.
    assert.ok((majorityOf(count) - 1) * 2 <= count);
  }
});

/** Some voters, each with the index that it has reached. */
const REACHED = fc
  .uniqueArray(fc.integer({ min: 1, max: 99 }), { minLength: 1, maxLength: VOTERS_MAX })
  .chain((voters) => {
    const sorted = [...voters].sort((a, b) => a - b);
    const values = fc.array(fc.nat({ max: 12 }), {
      minLength: voters.length,
      maxLength: voters.length,
    });
    return values.map((reached) => new Map(sorted.map((id, at) => [id, reached[at] ?? 0])));
  });

test("§5.3 reachedByMajority is the highest value that all members of some majority have reached", () => {
  fc.assert(
    fc.property(REACHED, (reached) => {
      const voters = [...reached.keys()];
      const least = majoritiesOf(voters.length).map((subset) =>
        Math.min(...subset.map((at) => reached.get(voters[at] ?? 0) ?? 0)),
      );
      const found = reachedByMajority(membersOf(voters), (id) => reached.get(id) ?? 0);
      assert.equal(found, Math.max(...least));
    }),
    { seed: SEED, numRuns: 1000 },
  );
});

test("§5.3 reachedByMajority needs at least one voter", () => {
  assert.throws(() => reachedByMajority(membersOf([]), () => 1), InvariantError);
});

test("§5.3 a majority has reached a value exactly if the voters that have it are a majority", () => {
  const seen = new Set<boolean>();
  fc.assert(
    fc.property(REACHED, fc.nat({ max: 12 }), (reached, value) => {
      const members = membersOf([...reached.keys()]);
      const has = (id: NodeId): boolean => (reached.get(id) ?? 0) >= value;
      const isReached = reachedByMajority(members, (id) => reached.get(id) ?? 0) >= value;
      seen.add(isReached);
      assert.equal(isMajority(members, has), isReached);
      const holders = members.voters.filter(has);
      const ways = majoritiesOf(members.voters.length);
      const hasWay = ways.some((way) => way.length <= holders.length);
      assert.equal(isReached, hasWay);
    }),
    { seed: SEED, numRuns: 1000 },
  );
  assert.equal(seen.size, 2);
  assert.equal(
    isMajority(membersOf([]), () => true),
    false,
    "no voters are not a majority",
  );
});

/**
 * Won if some majority has granted its votes. Lost if the missing answers can't change that
 * any more.
 */
function verdict(
  voters: readonly NodeId[],
  granted: readonly NodeId[],
  refused: readonly NodeId[],
): string {
  const ways = majoritiesOf(voters.length).map((subset) => subset.map((at) => voters[at] ?? 0));
  if (ways.some((way) => way.every((id) => granted.includes(id)))) return "won";
  const couldGrant = (id: NodeId): boolean => granted.includes(id) || !refused.includes(id);
  return ways.some((way) => way.every(couldGrant)) ? "open" : "lost";
}

test("§5.2 tally agrees with brute force, and ignores non-members and repeated answers (A7)", () => {
  const seen = new Set<string>();
  const ids = fc.array(fc.integer({ min: 1, max: 14 }), { maxLength: 20 });
  const elections = fc.tuple(
    fc.uniqueArray(fc.integer({ min: 1, max: 12 }), { minLength: 1, maxLength: VOTERS_MAX }),
    ids,
    ids,
  );
  fc.assert(
    fc.property(elections, ([voters, granted, answers]) => {
      const refused = answers.filter((id) => !granted.includes(id));
      const expected = verdict(voters, granted, refused);
      seen.add(expected);
      assert.equal(tally(membersOf(voters), granted, refused), expected);
    }),
    { seed: SEED, numRuns: 2000 },
  );
  assert.deepEqual([...seen].sort(), ["lost", "open", "won"]);
});

test("B6 thesis §4.3 a joint configuration needs a majority of the old and of the new voters", () => {
  const ids = fc.uniqueArray(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 5 });
  const reached = fc.array(fc.nat({ max: 9 }), { minLength: 9, maxLength: 9 });
  fc.assert(
    fc.property(ids, ids, reached, fc.nat({ max: 9 }), (voters, outgoing, values, value) => {
      const joint = { voters, outgoing };
      const has = (id: NodeId): boolean => (values[id] ?? 0) >= value;
      const isBoth = isMajority(membersOf(voters), has) && isMajority(membersOf(outgoing), has);

      assert.equal(isMajority(joint, has), isBoth);
      assert.equal(reachedByMajority(joint, (id) => values[id] ?? 0) >= value, isBoth);
      const all = [...voters, ...outgoing];
      const verdict = tally(
        joint,
        all.filter(has),
        all.filter((id) => !has(id)),
      );
      assert.equal(verdict, isBoth ? "won" : "lost");
    }),
    { seed: SEED, numRuns: 1000 },
  );
});
