/**
 * Rare paths that only simulations take: no acknowledged command is lost, with one of them or all.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { onMark } from "@holdfast/raft";
import { decideMaybe } from "@holdfast/replica";
import { MAYBE_POINTS, RAFT_MARKS, REPLICA_MARKS } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import { chaos } from "./chaos.ts";

/**
 * Runs `scene` and takes the path at each point `often(point)` times in 1000. Returns the points
 * that were taken.
 */
async function deciding(
  seed: number,
  often: (point: string) => number,
  scene: () => Promise<void>,
): Promise<ReadonlySet<string>> {
  const streams = new Map<string, Random>();
  const taken = new Set<string>();
  decideMaybe((point) => {
    const random = streams.get(point) ?? new Random(seed).fork(point);
    streams.set(point, random);
    const isTaken = random.chance(often(point), 1000);
    if (isTaken) taken.add(point);
    return isTaken;
  });
  try {
    await scene();
  } finally {
    decideMaybe(undefined);
  }
  return taken;
}

const oftenMax = new Map(MAYBE_POINTS.map((point) => [point.name, point.oftenMax]));

/**
 * Which points are on in a run: all, or a random half. Some bugs need two of them, and others show
 * only if a third one is off.
 */
function someOf(seed: number): (point: string) => number {
  const off = new Set<string>();
  const random = new Random(seed).fork("points");
  if (seed % 4 !== 0) for (const { name } of MAYBE_POINTS) if (random.chance(1, 2)) off.add(name);
  return (point) => (off.has(point) ? 0 : (oftenMax.get(point) ?? 0));
}

test("maybe: with any of the rare paths on, every acknowledged command is applied once, in one order", async (t) => {
  const taken = new Map<string, number>();
  for (let seed = 1; seed <= 12; seed++) {
    const replica = { preallocate: true, segmentBytes: 2048, snapshotEveryEntries: 15 };
    for (const point of await deciding(seed, someOf(seed), () => chaos(seed, { replica }))) {
      taken.set(point, (taken.get(point) ?? 0) + 1);
    }
  }
  for (const [point, runs] of taken) t.diagnostic(`${runs} runs: ${point}`);

  assert.deepEqual([...taken.keys()].sort(), [...oftenMax.keys()].sort(), "each was taken");
});

test("marks: a run with many faults reaches many marks, and all are in the tables", async () => {
  const known = new Set([...RAFT_MARKS, ...REPLICA_MARKS].map(({ name }) => name));
  const heard = new Set<string>();
  onMark((mark) => heard.add(mark));
  try {
    await chaos(2, { replica: { preallocate: true, segmentBytes: 2048 } });
  } finally {
    onMark(undefined);
  }

  assert.deepEqual(
    [...heard].filter((mark) => !known.has(mark)),
    [],
  );
  assert(heard.size > 20, `${heard.size} marks`);
});
