/** How a cluster moves to format 8, and what keeps an earlier release out from then on. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@holdfast/raft";
import { openReplica, readLog } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { readPart } from "../src/sessions/snapshot-part.ts";
import { readIdentity } from "../src/store/identity.ts";
import { snapshotIndexOf } from "../src/store/snapshots/file-names.ts";
import { readImageHeader, readPayload } from "../src/store/snapshots/image.ts";
import { formatBegunBy } from "../src/wire/service-command.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { fewOutcomes } from "./crashes.ts";
import { bytes, Journal } from "./journal.ts";

const OPTIONS = { hasConnections: true, config: { trailingEntries: 0, trailingBytes: 0 } };
const NEW = { beginsFormat: true };
/** Announces and writes only format 7, as release 0.11 does. */
const OLD = { ...NEW, holdsFormat: () => true };
/** Leaves the log without a format, as in the data of release 0.10. */
const UNRECORDED = { beginsFormat: false };

async function run(cluster: Cluster, id: NodeId, release: object) {
  await cluster.stop(id);
  const member = cluster.member(id);
  member.machine = new Journal();
  member.replica = await openReplica({ ...cluster.options(id), ...release });
  return member.replica;
}

async function runAll(cluster: Cluster, ...releases: readonly object[]) {
  for (const [at, release] of releases.entries()) await run(cluster, at + 1, release);
  await write(cluster);
}

async function write(cluster: Cluster) {
  await cluster.clock.sleep(2000);
  await cluster.replica(await cluster.leader()).propose(bytes("line"));
  await cluster.clock.sleep(500);
}

function formatsOf(cluster: Cluster) {
  return cluster.members.map(({ replica }) => replica?.status().format);
}

async function isRefusedByOld(disk: SimDisk) {
  return (await readIdentity(disk)).format === 8;
}

/** Whether a log or a snapshot on this disk has the format. */
async function hasFormat(disk: SimDisk) {
  for (const name of (await disk.list()).filter((one) => snapshotIndexOf(one) !== undefined)) {
    const file = await disk.open(name);
    const header = await readImageHeader(file, undefined);
    const { part } = await readPart(readPayload(file, header, 4096));
    assert(part.format <= (header.format ?? 6), `${name} has an old version`);
    if (part.format === 8) return true;
  }
  return (await entriesOn(disk)).some((entry) => formatBegunBy(entry) === 8);
}

async function entriesOn(disk: SimDisk) {
  return (await readLog(disk, undefined)).recovered?.entries ?? [];
}

async function checkCrashesOf(disk: SimDisk, seed: string) {
  for (const left of fewOutcomes(disk, seed, 2)) {
    assert(!(await hasFormat(left)) || (await isRefusedByOld(left)), seed);
  }
}

test("formats-1 a new cluster has format 8 before its first command, and begins it once", async () => {
  for (const size of [1, 3]) {
    await inCluster({ ...OPTIONS, size, isUnfounded: true }, async (cluster) => {
      const replicas = await Promise.all(cluster.members.map(({ id }) => run(cluster, id, NEW)));
      await cluster.until("a command is appended", () =>
        replicas.some((replica) => replica.append(bytes("first")).ok),
      );
      await cluster.agreed();
      await runAll(cluster, ...replicas.map(() => NEW));

      const entries = await entriesOn(await cluster.stop(1));
      const begun = entries.filter((entry) => formatBegunBy(entry) === 8);
      assert.equal(begun.length, 1);
      assert(
        entries.findIndex(formatBegunBy) < entries.findIndex(({ kind }) => kind === "command"),
      );
    });
  }
});

test("formats-1 it waits for the last member, and until then each can go back", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, NEW, NEW, OLD);
    assert.deepEqual(cluster.replica(1).formatAwaits, [3]);
    await cluster.stop(3);
    await runAll(cluster, NEW, NEW);
    assert.deepEqual(formatsOf(cluster), [7, 7, undefined]);
    for (const { disk } of cluster.members) assert.equal(await isRefusedByOld(disk), false);

    await run(cluster, 3, NEW);
    await write(cluster);

    assert.deepEqual(formatsOf(cluster), [8, 8, 8]);
    for (const { disk } of cluster.members) assert.equal(await isRefusedByOld(disk), true);
  }));

test("formats-5 older data reaches format 7 while a member is absent, and 8 once it is back", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, UNRECORDED, UNRECORDED, UNRECORDED);
    assert.deepEqual(formatsOf(cluster), [6, 6, 6]);
    for (const id of [1, 2, 3]) await cluster.stop(id);

    await runAll(cluster, NEW, NEW);
    assert.deepEqual(formatsOf(cluster), [7, 7, undefined]);
    for (const id of [1, 2]) await cluster.replica(id).snapshot();

    await run(cluster, 3, NEW);
    await write(cluster);
    assert.deepEqual(formatsOf(cluster), [8, 8, 8]);
  }));

test("formats-2 fault:disk-full a member that can create no file after format 7 still begins 8", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, UNRECORDED, UNRECORDED, UNRECORDED);
    let isFull = false;
    const onOperation = (_: number, operation: string) =>
      isFull && operation === "create" ? "no-space" : undefined;
    for (const id of [1, 2, 3]) await cluster.stop(id);
    for (const id of [1, 2])
      cluster.member(id).disk = cluster.member(id).disk.kill({ onOperation });
    await runAll(cluster, NEW, NEW);
    isFull = true;

    await run(cluster, 3, NEW);
    await write(cluster);

    for (const { disk } of cluster.members) assert.equal(await isRefusedByOld(disk), true);
    isFull = false;
  }));

test("formats-1 a format doesn't wait for the replay of a log that can't have its entry", () =>
  inCluster({ ...OPTIONS, size: 1 }, async (cluster) => {
    await runAll(cluster, OLD);
    const replica = await run(cluster, 1, NEW);
    await cluster.until("a command is appended", () => replica.append(bytes("first")).ok);
    await cluster.agreed();

    const entries = await entriesOn(await cluster.stop(1));
    const commands = entries.flatMap(({ kind }, at) => (kind === "command" ? at : []));
    const begunAt = entries.findIndex((entry) => formatBegunBy(entry) === 8);
    assert(Number(commands[0]) < begunAt && begunAt < Number(commands[1]));
  }));

test("formats-1 it outlasts snapshots, restarts and a member that is away", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, NEW, NEW, NEW);
    await cluster.stop(3);
    for (const id of [1, 2]) await cluster.replica(id).snapshot();
    for (const id of [1, 2]) await cluster.stop(id);

    assert.equal((await run(cluster, 1, NEW)).status().format, 8);
    assert.deepEqual(cluster.replica(1).formatAwaits, []);
  }));

/** Member 3 says that it is ready, and is cut off before the last of the others is. */
async function switchWithout3(cluster: Cluster) {
  await runAll(cluster, NEW, OLD, NEW);
  await cluster.stop(3);
  await run(cluster, 2, NEW);
  // Only member 1 has heard member 3.
  while ((await cluster.leader()) !== 1) {
    await run(cluster, 2, NEW);
    await cluster.clock.sleep(1000);
  }
  await write(cluster);
  assert.deepEqual(formatsOf(cluster), [8, 8, undefined]);
}

test("formats-2 a member that gets the format in a snapshot raises its version first", () =>
  inCluster(OPTIONS, async (cluster) => {
    await switchWithout3(cluster);
    for (const id of [1, 2]) await cluster.replica(id).snapshot();
    await cluster.clock.sleep(5000);
    const member = cluster.member(3);
    const states: SimDisk[] = [];
    const onOperation = () => void states.push(member.disk.copy());
    member.disk = member.disk.kill({ onOperation });

    await run(cluster, 3, NEW);
    await write(cluster);

    assert(member.events.some(({ kind }) => kind === "snapshot-installed"));
    assert.deepEqual(formatsOf(cluster), [8, 8, 8]);
    for (const [at, disk] of states.entries()) await checkCrashesOf(disk, `operation ${at}`);
  }));

test("formats-3 a member that has gone back too late is refused, until it is upgraded", () =>
  inCluster(OPTIONS, async (cluster) => {
    await switchWithout3(cluster);

    await run(cluster, 3, OLD);
    await write(cluster);
    assert.equal(await hasFormat(cluster.member(3).disk), false);
    assert.equal(cluster.replica(3).status().leader, 0);

    await run(cluster, 3, NEW);
    await write(cluster);
    assert.deepEqual(formatsOf(cluster), [8, 8, 8]);
  }));

test("formats-2 fault:disk-full a member without space for its identity waits, and the others go on", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, OLD, OLD, OLD);
    let tries = 0;
    let isFull = false;
    const member = cluster.member(3);
    await cluster.stop(3);
    member.disk = member.disk.kill({
      onOperation: (_, __, name) =>
        isFull && /^identity.*tmp$/.test(name) && ++tries ? "no-space" : undefined,
    });
    await run(cluster, 3, NEW);
    isFull = true;
    await runAll(cluster, NEW, NEW);
    await cluster.clock.sleep(60_000);
    assert.deepEqual(formatsOf(cluster).slice(0, 2), [8, 8]);
    assert.equal(cluster.replica(3).status().isDiskFull, true);
    assert(tries > 2 && tries < 200, `${tries} tries`);
    await checkCrashesOf(member.disk.copy(), "full");

    isFull = false;
    await write(cluster);
    assert.equal(await hasFormat(member.disk), true);
    assert.deepEqual(member.failures, []);
  }));

test("formats-2 fault:disk-full members that can create no file begin the format all the same", () =>
  inCluster(OPTIONS, async (cluster) => {
    await runAll(cluster, OLD, OLD, OLD);
    let isFull = false;
    for (const id of [1, 2]) {
      const disk = await cluster.stop(id);
      const onOperation = (_: number, operation: string) =>
        isFull && operation === "create" ? "no-space" : undefined;
      cluster.member(id).disk = disk.kill({ onOperation });
      await run(cluster, id, NEW);
    }
    isFull = true;

    await run(cluster, 3, NEW);
    await write(cluster);

    assert.deepEqual(formatsOf(cluster), [8, 8, 8]);
    for (const { disk } of cluster.members) assert.equal(await isRefusedByOld(disk), true);
    isFull = false;
  }));

test("formats-4 a hold delays the format, and its end needs no restart", async () => {
  for (const size of [1, 3]) {
    await inCluster({ ...OPTIONS, size }, async (cluster) => {
      let isHeld = true;
      await runAll(cluster, { ...NEW, holdsFormat: () => isHeld }, ...Array(size - 1).fill(NEW));
      assert.deepEqual(formatsOf(cluster), Array(size).fill(7));

      isHeld = false;
      await cluster.clock.sleep(2000);
      assert.deepEqual(formatsOf(cluster), Array(size).fill(8));
    });
  }
});

test("formats-2 formats-3 upgrades and rollbacks under faults never show the entry to an old member", async () => {
  for (let seed = 1; seed <= 40; seed++) {
    await inCluster({ ...OPTIONS, seed, syncMs: (id) => 10 * id }, (cluster) =>
      roll(cluster, seed),
    );
  }
});

async function roll(cluster: Cluster, seed: number) {
  const random = cluster.random.fork("roll");
  const pick = <T>(all: readonly T[]) => all[random.word() % all.length] as T;
  const isOld = [false, true, true, true];
  await runAll(cluster, OLD, OLD, OLD);
  for (let step = 0; step < 25; step++) {
    const id = pick([1, 2, 3]);
    if (random.chance(30, 100)) cluster.network.isolate(pick([1, 2, 3]));
    else cluster.network.heal();
    await checkCrashesOf(cluster.member(id).disk.copy(), `seed ${seed}, step ${step}`);
    cluster.crash(id, pick(["none", "all"] as const));
    const { disk } = cluster.member(id);
    isOld[id] = random.chance(35, 100) && !(await isRefusedByOld(disk));
    const replica = await run(cluster, id, isOld[id] ? OLD : NEW);
    await cluster.clock.sleep(pick([5, 30, 60, 300, 1000]));
    replica.append(bytes(`step ${step}`));
    if (random.chance(20, 100)) await replica.snapshot().catch(() => {});
    for (const member of cluster.members.filter((one) => isOld[one.id])) {
      assert.equal(await hasFormat(member.disk.copy()), false, `seed ${seed}, step ${step}`);
    }
  }
  cluster.network.heal();
  isOld.fill(false);
  await runAll(cluster, NEW, NEW, NEW);
  assert.deepEqual(formatsOf(cluster), [8, 8, 8], `seed ${seed}`);
  await cluster.agreed();
}
