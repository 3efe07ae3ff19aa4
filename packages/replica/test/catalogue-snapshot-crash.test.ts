/**
 * A crash at every disk operation while snapshots are saved and installed and the log is compacted:
 * E6, E15 and I1 of the bug catalogue (§7).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll, TIGHT } from "./compacted.ts";
import { fewOutcomes } from "./crashes.ts";
import { bytes } from "./journal.ts";

/** Proposes commands to the only node until its disk crashes. Returns those that were answered. */
async function proposeUntilCrash(cluster: Cluster): Promise<readonly string[]> {
  const answered: string[] = [];
  try {
    await cluster.start(1);
    await cluster.leader();
    for (let i = 1; i <= 5; i++) {
      await cluster.replica(1).propose(bytes(`${i}`), { timeoutMs: 1000 });
      answered.push(`${i}`);
    }
  } catch {
    // The caller needs only the commands that were answered before.
  }
  await cluster.member(1).replica?.close();
  return answered;
}

test("E15 I1 after a crash at any operation of saving snapshots and compacting the log, a restart applies each command once", async (t) => {
  const options = {
    size: 1,
    replica: { snapshotEveryEntries: 2, snapshotChunkBytes: 32, segmentBytes: 128 },
    config: { trailingEntries: 1 },
  };
  let cases = 0;
  let restored = 0;
  for (let crashAt = 1, isOver = false; !isOver; crashAt++) {
    await inCluster(options, async (cluster) => {
      const first = cluster.newDisk(1, (count) => {
        if (count === crashAt) first.kill();
        return undefined;
      });
      cluster.member(1).disk = first;

      const answered = await proposeUntilCrash(cluster);
      isOver = first.operations < crashAt;
      if (isOver) return;

      for (const left of fewOutcomes(first, `${crashAt}`, 1)) {
        restored += await restart(cluster, left, answered, `crash at ${crashAt}`);
        cases++;
      }
    });
  }
  t.diagnostic(`${cases} starts, ${restored} from a snapshot`);
  assert.ok(cases > 150 && restored > 80, `${cases} starts, ${restored} from a snapshot`);
});

/**
 * Restarts the node, and checks that it has every answered command once. Returns how many snapshots
 * it restored.
 */
async function restart(
  cluster: Cluster,
  left: SimDisk,
  answered: readonly string[],
  context: string,
): Promise<number> {
  cluster.member(1).disk = left;
  await cluster.start(1);
  await cluster.until(`${context}: it leads`, () => cluster.replica(1).status().role === "leader");
  const { result } = await cluster.replica(1).propose(bytes("after"), { timeoutMs: 5000 });
  const { lines, restores } = cluster.member(1).machine;
  const all = ["1", "2", "3", "4", "5"].slice(0, result - 1);
  assert.deepEqual(lines, [...all, "after"], context);
  assert.ok(all.length >= answered.length, `${context}: ${answered.length} were answered`);
  await cluster.replica(1).close();
  return restores;
}

/**
 * Stops a leader whose last entries were replaced by others, which the new leader has compacted.
 * Returns its id.
 */
async function withFormerLeader(cluster: Cluster): Promise<number> {
  await cluster.startAll();
  const old = await cluster.leader();
  await proposeMany(cluster, 3, "before");
  cluster.network.isolate(old);
  for (let i = 1; i <= 3; i++) cluster.replica(old).append(bytes(`stranded ${i}`));
  await cluster.clock.sleep(20);
  cluster.crash(old);
  cluster.network.heal();
  await proposeMany(cluster, 10, "after");
  await snapshotAll(cluster);
  return old;
}

/** Runs the former leader until its disk crashes. False if it caught up before that. */
async function runUntilCrash(cluster: Cluster, id: number, crashAt: number): Promise<boolean> {
  const disk: SimDisk = cluster.member(id).disk.kill({
    onOperation: (count) => {
      if (count === crashAt) disk.kill();
      return undefined;
    },
  });
  cluster.member(id).disk = disk;
  await cluster.start(id).catch(() => undefined);
  await cluster.until("it has crashed or caught up", () => {
    return disk.operations >= crashAt || cluster.member(id).machine.lines.length === 13;
  });
  await cluster.stop(id);
  return disk.operations >= crashAt;
}

/** Restarts the others, so that the next leader doesn't know what `without` has acknowledged. */
async function restartOthers(cluster: Cluster, without: number): Promise<void> {
  for (const { id } of cluster.members) {
    if (id === without) continue;
    cluster.crash(id);
    await cluster.start(id);
  }
}

test("E6 E15 after a crash at any operation while a snapshot replaces a conflicting log, a restart finds no old entry", async (t) => {
  let cases = 0;
  await inCluster(TIGHT, async (cluster) => {
    const old = await withFormerLeader(cluster);
    const bases = cluster.members.map((member) => ({ member, base: member.disk.copy() }));

    for (let crashAt = 1; ; crashAt++) {
      // All go back: each restart adds a segment, which all later restarts would have to read.
      for (const { member, base } of bases) {
        cluster.crash(member.id);
        member.disk = base.copy();
      }
      await restartOthers(cluster, old);
      if (!(await runUntilCrash(cluster, old, crashAt))) break;
      for (const left of fewOutcomes(cluster.member(old).disk, `${crashAt}`, 0)) {
        cluster.member(old).disk = left;
        await restartOthers(cluster, old);
        await cluster.start(old);
        const lines = await cluster.agreed();
        assert.equal(lines.length, 13, `crash at ${crashAt}`);
        await cluster.stop(old);
        cases++;
      }
    }
  });
  t.diagnostic(`${cases} starts`);
  assert.ok(cases > 60, `${cases} starts`);
});
