/** `status()` and `termRuns()`: what the live page shows of one node. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  createRaft,
  EMPTY,
  makeConfig,
  membersOf,
  NO_NODE,
  NOTHING_RESTORED,
  type Raft,
} from "@holdfast/raft";
import type { SnapshotProgress } from "@holdfast/replica";
import { Random } from "@holdfast/virtual";
import { lagAfter, termRuns } from "../src/status.ts";
import { inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

/** A log after `start` with entries of these terms. */
function logOf(start: number, terms: readonly number[]): Raft["log"] {
  const members = membersOf([1]);
  const entries = terms.map((term, at) => {
    return { index: start + at + 1, term, time: 0, kind: "command", data: EMPTY } as const;
  });
  const point = { index: start, term: Math.min(start, 1) };
  const restored = {
    ...NOTHING_RESTORED,
    hardState: { term: 100, vote: NO_NODE },
    snapshot: start === 0 ? undefined : { ...point, time: 0, members },
    start: point,
    entries,
  };
  return createRaft(makeConfig({ id: 1, members }), restored, 0).log;
}

test("termRuns: one run for each term in the log, found by its first index", () => {
  const random = new Random(1);
  for (let round = 0; round < 300; round++) {
    const start = random.below(3) * 100;
    let term = 1;
    const terms = Array.from({ length: random.below(60) }, () => {
      if (random.below(10) === 0) term += 1 + random.below(3);
      return term;
    });
    const expected = terms.flatMap((each, at) =>
      each === terms[at - 1] ? [] : [{ first: start + at + 1, term: each }],
    );
    assert.deepEqual(termRuns(logOf(start, terms)), expected);
  }
});

test("status: the log is durable only up to what the disk has synced", async () => {
  await inCluster({ size: 1, syncMs: () => 20 }, async (cluster) => {
    const replica = await cluster.start(1);
    await replica.propose(bytes("a"));
    const before = replica.status();
    assert.equal(before.durable, before.lastIndex);
    const written = replica.propose(bytes("b"));
    await cluster.clock.sleep(5);
    assert.equal(replica.status().lastIndex, before.lastIndex + 1);
    assert.equal(replica.status().durable, before.lastIndex);
    await written;
    assert.equal(replica.status().durable, before.lastIndex + 1);
  });
});

test("status: a new leader knows how long the cluster was without one", async () => {
  const gaps: (number | undefined)[] = [];
  const observe = (id: number, { kind }: { readonly kind: string }): void => {
    if (kind === "became-leader") gaps.push(read(id));
  };
  let read = (_id: number): number | undefined => undefined;
  await inCluster({ observe }, async (cluster) => {
    read = (id) => cluster.member(id).replica?.status().leaderHeardMsAgo;
    await cluster.startAll();
    const first = await cluster.leader();
    await cluster.agreed();
    await cluster.clock.sleep(1000);
    cluster.crash(first);
    const crashedAt = cluster.clock.now();
    await cluster.nextLeader(first);
    const withoutMs = cluster.clock.now() - crashedAt;
    const [before, gap = 0] = gaps;
    assert.equal(before, undefined);
    // The last heartbeat came at most 50 ms before the crash.
    assert.ok(gap >= withoutMs - 5 && gap <= withoutMs + 55, `${gap} of ${withoutMs} ms`);
  });
});

test("status: shows a snapshot while it is taken, and how much of it has arrived", async () => {
  const replica = { snapshotChunkBytes: 1000 };
  await inCluster({ replica, config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    cluster.crash(follower);
    for (let i = 0; i < 20; i++) {
      await cluster.replica(leader).propose(bytes("x".repeat(1000)));
    }
    const { applied } = cluster.replica(leader).status();
    const taken = cluster.replica(leader).snapshot();
    const seen: (SnapshotProgress | undefined)[] = [
      cluster.replica(leader).status().snapshotProgress,
    ];
    await taken;
    seen.push(cluster.replica(leader).status().snapshotProgress);
    assert.deepEqual(seen, [{ kind: "taking", index: applied }, undefined]);

    const started = await cluster.start(follower);
    const shares: number[] = [];
    while (started.status().applied < applied) {
      const progress = started.status().snapshotProgress;
      if (progress !== undefined) {
        assert.equal(progress.kind, "receiving");
        assert.equal(progress.index, applied);
        shares.push(progress.share ?? -1);
      }
      await cluster.clock.sleep(0.2);
    }
    const steps = [...new Set(shares)];
    const sorted = steps.toSorted((a, b) => a - b);
    assert.deepEqual(steps, sorted);
    assert.ok(steps.length > 10 && (steps[0] ?? 1) < 0.1 && (steps.at(-1) ?? 0) > 0.9, `${steps}`);
    assert.equal(started.status().snapshotProgress, undefined);
  });
});

test("the size of a long lag is estimated from at most 10,000 entries", () => {
  let read = 0;
  const bytesAfter = (index: number, last: number): number => {
    read += last - index;
    return 50 * (last - index);
  };
  const ends = { startIndex: 0, unloadedTo: 0, lastIndex: 5_000_007 };
  const log = { ...ends, at: () => ({ time: 0 }), bytesAfter };
  const raft = { log, role: { kind: "leader", time: 0 } } as unknown as Raft;
  assert.equal(lagAfter(raft, 4).bytes, 50 * 5_000_003);
  assert.ok(read <= 10_000, `${read} entries`);
});

test("a leader knows how far a peer is behind, in bytes and in time, even after the log was compacted", async () => {
  await inCluster({ config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const replica = cluster.replica(leader);
    const follower = await cluster.follower();
    await cluster.agreed();
    const { lastIndex } = replica.status();
    assert.deepEqual(replica.lagAfter(lastIndex), { bytes: 0, ms: 0 });

    cluster.crash(follower);
    await replica.propose(bytes("a"));
    await cluster.clock.sleep(5000);
    await replica.propose(bytes("b"));
    const { bytes: size, ms } = replica.lagAfter(lastIndex);
    assert.ok(size > 2 && size === 2 * replica.lagAfter(lastIndex + 1).bytes, `${size} bytes`);
    assert.ok(ms >= 4900 && ms <= 5100, `${ms} ms`);

    await replica.snapshot();
    await cluster.clock.sleep(5000);
    assert.equal(replica.status().logStart, lastIndex + 2);
    const compacted = replica.lagAfter(lastIndex);
    assert.ok(compacted.bytes === 0 && compacted.ms >= 4900, `${compacted.ms} ms`);
  });
});
