/**
 * The nodes of a cluster take their snapshots in turns, so that they never pause at the same time
 * (§7), and save a large state less often.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Index } from "@holdfast/raft";
import { entryBytes } from "@holdfast/raft";
import {
  type ScheduleInputs,
  type SnapshotPolicy,
  SnapshotSchedule,
} from "../src/machine/snapshot-schedule.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

const EVERY = 30;

/**
 * Proposes `count` commands, one after the other. Returns which node took a snapshot at which
 * index.
 */
async function proposeAndWatch(
  cluster: Cluster,
  count: number,
  line = "x",
): Promise<Map<Index, number>> {
  const taken = new Map<Index, number>();
  const leader = await cluster.leader();
  const newest = cluster.members.map(({ replica }) => replica?.status().snapshotIndex);
  for (let i = 0; i < count; i++) {
    await cluster.replica(leader).propose(bytes(line));
    await cluster.clock.sleep(5);
    for (const [at, { id, replica }] of cluster.members.entries()) {
      const index = replica?.status().snapshotIndex ?? 0;
      if (index === 0 || index === newest[at]) continue;
      newest[at] = index;
      assert.equal(taken.get(index), undefined, `two members took a snapshot at ${index}`);
      taken.set(index, id);
    }
  }
  return taken;
}

/** Checks that snapshots are a third of an interval apart, give or take an entry. */
function assertSpread(taken: ReadonlyMap<Index, number>, third = EVERY / 3): void {
  const indexes = [...taken.keys()].sort((a, b) => a - b);
  assert.ok(indexes.length >= 6, `only at ${indexes}`);
  for (const [at, index] of indexes.slice(1).entries()) {
    const distance = index - (indexes[at] ?? 0);
    assert.ok(Math.abs(distance - third) <= 1, `taken at ${indexes}`);
  }
}

test("three nodes take their snapshots a third of the interval apart, also after restarts", async () => {
  await inCluster({ replica: { snapshotEveryEntries: EVERY } }, async (cluster) => {
    await cluster.startAll();
    assertSpread(await proposeAndWatch(cluster, 100));
    for (const { id } of cluster.members) {
      cluster.crash(id);
      await cluster.start(id);
      await proposeAndWatch(cluster, 7);
    }
    assertSpread(await proposeAndWatch(cluster, 100));
  });
});

test("a node that installed the leader's snapshot keeps its place in the schedule", async () => {
  const options = { replica: { snapshotEveryEntries: EVERY }, config: { trailingEntries: 0 } };
  for (const away of [1, 2, 3]) {
    await inCluster(options, async (cluster) => {
      await cluster.startAll();
      cluster.crash(away);
      await proposeAndWatch(cluster, 70);
      await cluster.start(away);
      await cluster.agreed();
      assert.equal(cluster.member(away).machine.restores, 1);
      assertSpread(await proposeAndWatch(cluster, 100));
    });
  }
});

test("snapshots that are due by bytes are taken in turns, too", async () => {
  const line = "-".repeat(984);
  const replica = { snapshotEveryBytes: EVERY * 1000, snapshotEveryEntries: 10_000 };
  await inCluster({ replica }, async (cluster) => {
    await cluster.startAll();
    assertSpread(await proposeAndWatch(cluster, 100, line));
    for (const { id } of cluster.members) {
      cluster.crash(id);
      await cluster.start(id);
    }
    assertSpread(await proposeAndWatch(cluster, 100, line));
  });
});

test("a snapshot on demand doesn't change the schedule", async () => {
  await inCluster({ replica: { snapshotEveryEntries: EVERY } }, async (cluster) => {
    await cluster.startAll();
    await proposeAndWatch(cluster, 40);
    await Promise.all(cluster.members.map(({ replica }) => replica?.snapshot()));
    assertSpread(await proposeAndWatch(cluster, 100));
  });
});

for (const [what, stateMiB, due] of [
  ["a small state is saved in each of its turns", 1, 10],
  ["a large state waits for the turn after as many bytes of entries", 3, 30],
  ["a state larger than `everyBytes` waits for as many bytes, too", 20, 160],
  ["so does a state of any size", 9999, 79_983],
] as const) {
  test(`thesis §5.1.2 ${what}`, () => {
    assert.equal(firstDue({ everyEntries: 10, everyBytes: 8 << 20 }, {}, stateMiB * 2 ** 20), due);
  });
}

test("machine-9 to take turns, a large state shortens its first interval by less than half", () => {
  const dueAt = (place: number) => {
    const rank = () => ({ place, voters: 4 });
    return firstDue({ everyEntries: 0, everyBytes: 1 << 20 }, { rank }, 20 << 20);
  };
  assert.deepEqual([0, 1, 2, 3].map(dueAt), [160, 140, 120, 100]);
});

test("machine-9 a large state waits beyond the limit of its machine, unless it writes only changes", () => {
  const policy = { everyEntries: 0, everyBytes: 8 << 20 };
  const logLimit = { entriesMax: 50, bytesMax: () => Number.POSITIVE_INFINITY };
  const dueWith = (machine: ScheduleInputs["machine"]) => firstDue(policy, { machine }, 999 << 20);

  assert.equal(dueWith({ logLimit, rewrittenBytes: () => 20 << 20 }), 160);
  assert.equal(dueWith({ logLimit, rewrittenBytes: () => 0 }), 50);
  assert.equal(dueWith({ rewrittenBytes: () => 0 }), 64);
});

test("the limit of a machine shortens the interval, unless the log is needed", () => {
  const policy = { everyEntries: 100, everyBytes: 8 << 20 };
  const logLimit = { entriesMax: 50, bytesMax: (newestBytes: number) => 2 * newestBytes };
  const dueWith = (inputs: Partial<ScheduleInputs>) => firstDue(policy, inputs, 1 << 20);

  assert.equal(dueWith({ machine: { logLimit } }), 16);
  assert.equal(dueWith({ machine: { logLimit }, hasLateFollower: () => true }), 50);
  assert.equal(firstDue(policy, { machine: { logLimit } }, 1 << 20, "interval"), 50);
  assert.equal(firstDue({ ...policy, everyEntries: 9 }, {}, 0, "interval"), 64);
  assert.equal(firstDue({ everyEntries: 9, everyBytes: 0 }, {}, 0, "interval"), 9);
});

test("a machine can defer a snapshot for a whole interval, even if its turn comes earlier", () => {
  const policy = { everyEntries: 1000, everyBytes: 8 << 20 };
  const rank = () => ({ place: 3, voters: 4 });
  const machine = { logLimit: { entriesMax: 40, bytesMax: () => Number.POSITIVE_INFINITY } };

  assert.equal(firstDue(policy, { rank }, 0), 16);
  assert.equal(firstDue(policy, { rank }, 0, "interval"), 64);
  assert.equal(firstDue(policy, { rank, machine }, 0), 10);
  assert.equal(firstDue(policy, { rank, machine }, 0, "interval"), 40);
});

/** The index of the first snapshot of a single node, whose entries have 128 KiB. */
function firstDue(
  policy: SnapshotPolicy,
  inputs: Partial<ScheduleInputs>,
  stateBytes: number,
  deferred?: "interval",
): Index {
  const schedule = new SnapshotSchedule(policy, {
    machine: {},
    rank: () => ({ place: 0, voters: 1 }),
    newestBytes: () => stateBytes,
    hasLateFollower: () => false,
    ...inputs,
  });
  schedule.restart(0, false);
  const data = new Uint8Array(128 << 10);
  let index = 0;
  while (schedule.due === undefined || schedule.due === deferred)
    schedule.count(entryBytes({ index: ++index, term: 1, time: 0, kind: "command", data }));
  return index;
}
