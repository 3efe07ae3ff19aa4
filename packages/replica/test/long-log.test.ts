/** A log that doesn't fit into memory, so that its older entries are read from the disk. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, Raft } from "@holdfast/raft";
import { DiskError, examineStore, foundCluster, readableState } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { bytes } from "./journal.ts";

/** Memory for about ten entries. */
const LOG_MEMORY_BYTES = 2200;
const FIRST = "wal-0000000000000001.log";

function withShortWindow(
  options: { size?: number },
  scene: (cluster: Cluster, logOf: (id: number) => Raft["log"]) => Promise<void>,
) {
  const cores: Raft[] = [];
  const probe = (id: number) => ({ opened: (raft: Raft) => Object.assign(cores, { [id]: raft }) });
  const replica = { logMemoryBytes: LOG_MEMORY_BYTES };
  return inCluster({ ...options, replica, probe }, async (cluster) => {
    await cluster.startAll();
    await scene(cluster, (id) => (cores[id] as Raft).log);
  });
}

/** Stops a follower, and makes the leader's log long. */
async function leaveBehind(cluster: Cluster) {
  const [leader, late] = [await cluster.leader(), await cluster.follower()];
  await cluster.stop(late);
  await proposeMany(cluster, 300);
  return { leader, late };
}

function damageLine(disk: SimDisk, line: string) {
  disk.flipBit(FIRST, Buffer.from(disk.bytesOf(FIRST)).indexOf(line), 0);
}

/** Makes the machine of a member wait before its next command. Returns what lets it go on. */
function block(cluster: Cluster, id: number) {
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  cluster.member(id).machine.before = () => released;
  return release;
}

test("space-7 a member keeps only the newest entries in memory, also after a start", () =>
  withShortWindow({ size: 1 }, async (cluster, logOf) => {
    for (const name of ["first", "second"]) {
      await proposeMany(cluster, 200, name);
      const lines = [...(await cluster.agreed())];
      assert.ok(logOf(1).entries.length <= 11);

      cluster.crash(1);
      await cluster.start(1);

      assert.deepEqual(cluster.member(1).machine.lines, lines);
      assert.ok(logOf(1).entries.length <= 11);
      assert.equal(logOf(1).startIndex, 0);
    }
  }));

test("space-7 a follower that is far behind gets the entries from the leader's segments", () =>
  withShortWindow({}, async (cluster, logOf) => {
    const { leader, late } = await leaveBehind(cluster);

    await cluster.start(late);

    assert.equal((await cluster.agreed()).length, 300);
    assert.equal(cluster.member(late).machine.restores, 0);
    await cluster.clock.sleep(100);
    assert.deepEqual(logOf(leader).loaded, []);
  }));

test("space-7 a follower whose machine hangs keeps its backlog on the disk", () =>
  withShortWindow({}, async (cluster, logOf) => {
    const slow = await cluster.follower();
    const release = block(cluster, slow);

    await proposeMany(cluster, 300);

    const { waitingEntries, commit } = cluster.replica(slow).status();
    assert.ok(commit >= 299 && waitingEntries <= 10, `${waitingEntries} of ${commit} wait`);
    assert.ok(logOf(slow).entries.length <= 11);
    release();
    assert.equal((await cluster.agreed()).length, 300);
  }));

test("space-7 §5.3 a new leader replaces unloaded entries that were never committed", () =>
  withShortWindow({}, async (cluster, logOf) => {
    await proposeMany(cluster, 30, "kept");
    const old = await cluster.leader();
    const others = [1, 2, 3].filter((id) => id !== old);
    for (const id of others) cluster.crash(id);
    for (let nth = 0; nth < 50; nth++) {
      cluster
        .replica(old)
        .propose(bytes(`lost ${nth}`))
        .catch(() => {});
    }
    await cluster.clock.sleep(20);
    cluster.crash(old);
    for (const id of others) await cluster.start(id);
    await proposeMany(cluster, 30, "new");

    await cluster.start(old);

    assert.ok(logOf(old).unloadedTo > 75);
    const lines = [...(await cluster.agreed())];
    assert.deepEqual([lines.length, lines[29], lines[30]], [60, "kept 30", "new 1"]);
    // The segments now have both versions of those entries.
    await cluster.stop(old);
    await cluster.start(old);
    assert.deepEqual(cluster.member(old).machine.lines, lines);
  }));

test("space-7 a leader that finds an unloaded entry damaged sends a snapshot instead", () =>
  withShortWindow({}, async (cluster) => {
    const { leader, late } = await leaveBehind(cluster);
    const { disk } = cluster.member(leader);
    damageLine(disk, "line 20");

    await cluster.start(late);

    assert.equal((await cluster.agreed()).length, 300);
    assert.equal(cluster.member(late).machine.restores, 1);
    assert.match(cluster.replica(leader).status().damagedFile ?? "", /wal-0+1\.log/);
    await cluster.until("the damaged file is kept", () => disk.has(`${FIRST}.damaged`));
  }));

test("space-7 a member stops if an entry that it must still apply is damaged", () =>
  withShortWindow({}, async (cluster) => {
    const slow = await cluster.follower();
    const member = cluster.member(slow);
    const release = block(cluster, slow);
    await proposeMany(cluster, 300);
    damageLine(member.disk, "line 80");

    release();

    const failure = await cluster.until("it stops", () => member.failures[0]);
    assert.match(failure.message, /reading the log.*wal-0+1\.log.*Start this member again/);
    assert.ok(member.machine.lines.length < 80);
    cluster.crash(slow);
    await cluster.start(slow);
    assert.match(cluster.replica(slow).status().lostData ?? "", /wal-0+1\.log/);
  }));

test("space-7 without a free descriptor, the reads back off and then go on", () =>
  withShortWindow({}, async (cluster) => {
    const { leader, late } = await leaveBehind(cluster);
    const { disk } = cluster.member(leader);
    let attempts = 0;
    disk.open = async () => {
      attempts++;
      throw new DiskError("no-descriptors", "Too many open files");
    };
    await cluster.start(late);
    await cluster.clock.sleep(5000);
    assert.ok(attempts > 2 && attempts < 12, `${attempts} attempts`);

    Reflect.deleteProperty(disk, "open");

    assert.equal((await cluster.agreed()).length, 300);
    assert.equal(cluster.member(late).machine.restores, 0);
  }));

test("space-7 a snapshot of an unloaded entry has that entry's time", () =>
  withShortWindow({ size: 1 }, async (cluster, logOf) => {
    await proposeMany(cluster, 5);
    await cluster.clock.sleep(100);
    await proposeMany(cluster, 1);
    const { index, time } = logOf(1).entries.at(-1) as Entry;
    const state = [...cluster.member(1).machine.snapshot()];
    await proposeMany(cluster, 100);
    assert.ok(logOf(1).unloadedTo > index && time > 0);

    await cluster.replica(1).compact(index, state);

    const disk = await cluster.stop(1);
    const { snapshots } = await examineStore(async () => disk.copy());
    const meta = snapshots.stored[0]?.meta;
    assert.deepEqual([meta?.index, meta?.time], [index, time]);
    await cluster.start(1);
    assert.equal(cluster.member(1).machine.lines.length, 106);
  }));

test("space-7 a start passes covered damage without writing a long log again", () =>
  withShortWindow({ size: 1 }, async (cluster) => {
    await proposeMany(cluster, 5, "covered");
    await cluster.replica(1).snapshot();
    await proposeMany(cluster, 600);
    const disk = await cluster.stop(1);
    damageLine(disk, "covered 3");

    const { damagedFile } = (await cluster.start(1)).status();

    assert.match(damagedFile ?? "", /wal-0+1\.log/);
    assert.equal(cluster.member(1).machine.lines.length, 605);
    for (const name of disk.names()) assert.ok(disk.bytesOf(name).length <= 4096, name);
  }));

test("space-7 a recovery copies a long log from the old segments", () =>
  withShortWindow({ size: 1 }, async (cluster) => {
    await proposeMany(cluster, 600);
    const member = cluster.member(1);
    const lines = [...member.machine.lines];
    const old = await cluster.stop(1);
    const { entries, last } = readableState(await examineStore(async () => old.copy()));

    member.disk = cluster.newDisk(1);
    await foundCluster(member.disk, 1, { snapshot: undefined, entries, floor: 9 }, () => 7);

    const { log } = await examineStore(async () => member.disk.copy());
    const commands: string[] = [];
    for await (const { kind, data } of log?.entries.before(last.index + 1) ?? []) {
      if (kind === "command") commands.push(Buffer.from(data).toString());
    }
    assert.deepEqual(commands, lines);
  }));

test("space-7 a damaged segment doesn't keep the only follower from making a majority", () =>
  withShortWindow({}, async (cluster) => {
    const { leader, late } = await leaveBehind(cluster);
    damageLine(cluster.member(leader).disk, "line 20");
    cluster.crash(cluster.otherThan(leader, late));
    const waiting = cluster.replica(leader).propose(bytes("last"), { timeoutMs: 5000 });

    await cluster.start(late);

    assert.equal((await waiting).result, 301);
  }));
