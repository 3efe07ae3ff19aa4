/** Files go when nothing needs them, and a replica on a full disk makes space by itself. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { packName, snapshotIndexOf } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes, Journal, text } from "./journal.ts";

/** Its state has a fixed size, so that only the log grows. A command "size N" sets that size. */
class Sized extends Journal {
  override *snapshot() {
    const size = this.lines.findLast((line) => line.startsWith("size "))?.slice(5) ?? 0;
    yield bytes(`${this.lines.map((line) => line.trim()).join("\n")}\n`);
    for (let left = Number(size); left > 0; left -= 100_000) yield new Uint8Array(100_000);
  }

  override async restore(chunks: AsyncIterable<Uint8Array>) {
    let all = "";
    for await (const chunk of chunks) all += text(chunk).replaceAll("\0", "");
    this.lines = all.split("\n").slice(0, -1);
  }
}

const TWO_KEPT = {
  replica: { snapshotsKept: 2, snapshotChunkBytes: 10_000, scrubEveryMs: 0 },
  config: { trailingEntries: 0 },
  machine: () => new Sized(),
};
const ALONE = { ...TWO_KEPT, size: 1 };

function snapshotsOn(cluster: Cluster, id: number) {
  const names = cluster.member(id).disk.names();
  return names.flatMap((name) => snapshotIndexOf(name) ?? []);
}

function hasIncoming(cluster: Cluster, id: number) {
  const names = cluster.member(id).disk.names();
  return names.some((name) => name.endsWith("-incoming.tmp"));
}

async function write(cluster: Cluster, line: string, count = 1) {
  const leader = cluster.replica(await cluster.leader());
  for (let nth = 0; nth < count; nth++) await leader.propose(bytes(line));
}

/** Each running member takes two snapshots, with 20 kB of log before each. */
async function snapshotTwice(cluster: Cluster) {
  for (let round = 0; round < 2; round++) {
    await write(cluster, "x".padEnd(1000), 20);
    await cluster.clock.sleep(100);
    for (const { replica } of cluster.members) await replica?.snapshot();
  }
  await cluster.clock.sleep(100);
}

/** Resolves with a follower that has two snapshots, is down, and needs the leader's snapshot. */
async function leaveBehind(cluster: Cluster, stateBytes: number) {
  await cluster.startAll();
  await write(cluster, `size ${stateBytes}`);
  await snapshotTwice(cluster);
  const follower = await cluster.follower();
  await cluster.stop(follower);
  cluster.crash(follower);
  await snapshotTwice(cluster);
  return follower;
}

async function startAlone(cluster: Cluster, stateBytes: number) {
  const replica = await cluster.start(1);
  await write(cluster, `size ${stateBytes}`);
  await snapshotTwice(cluster);
  return { replica, disk: cluster.member(1).disk };
}

test("space-1 a member drops its own snapshots once its log follows the leader's, and not before", async () => {
  await inCluster(TWO_KEPT, async (cluster) => {
    const follower = await leaveBehind(cluster, 100_000);
    const [, own = 0] = snapshotsOn(cluster, follower);
    const { disk } = cluster.member(follower);
    let hang: { lift(): void } | undefined;
    disk.afterOperation = (operation) => {
      const isInstalled = snapshotsOn(cluster, follower).some((index) => index > own);
      if (operation === "write" && isInstalled) hang ??= disk.faults.hang();
    };
    await cluster.start(follower);
    await cluster.until("the log is being reset", () => hang);
    await cluster.clock.sleep(1000);
    const received = cluster.replica(follower).status().snapshotIndex;
    assert.deepEqual(snapshotsOn(cluster, follower), [own, received]);

    hang?.lift();
    await cluster.clock.sleep(100);
    assert.deepEqual(snapshotsOn(cluster, follower), [received]);
  });
});

test("space-1 both sides remove the files of a transfer that has broken off", async () => {
  const config = { ...TWO_KEPT.config, snapshotBytesPerSecond: 20_000 };
  await inCluster({ ...TWO_KEPT, config }, async (cluster) => {
    const follower = await leaveBehind(cluster, 200_000);
    const leader = await cluster.leader();
    await cluster.start(follower);
    await cluster.until("the transfer has begun", () => hasIncoming(cluster, follower));
    await snapshotTwice(cluster);
    assert.equal(snapshotsOn(cluster, leader).length, 3);

    cluster.network.isolate(follower);
    await cluster.until("the leader has two", () => snapshotsOn(cluster, leader).length === 2);
    assert.ok(hasIncoming(cluster, follower), "the leader may be back in a moment");

    // The next leader has no snapshot for it, as the cut lane carries none.
    cluster.network.heal();
    const links = cluster.members.map(({ id }) => ({ from: id, to: follower }));
    cluster.network.cut(links, ["snapshot"]);
    cluster.crash(leader);
    await cluster.until("the part is gone", () => !hasIncoming(cluster, follower));
  });
});

test("space-1 packs without a checkpoint go once a start has found the whole log, and not otherwise", async () => {
  for (const isLogWhole of [true, false]) {
    await inCluster(ALONE, async (cluster) => {
      await cluster.start(1);
      await write(cluster, "first");
      if (!isLogWhole) await snapshotTwice(cluster);
      cluster.crash(1);
      const { disk } = cluster.member(1);
      disk.lose("snapshot");
      await disk.create(packName(7));
      if (isLogWhole) await cluster.start(1);
      else await assert.rejects(cluster.start(1), { code: "STORE_GAP" });
      await cluster.clock.sleep(1000);
      assert.equal(disk.has(packName(7)), !isLogWhole);
    });
  }
});

test("space-1 a snapshot that a backup has held goes when the backup ends", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica } = await startAlone(cluster, 100_000);
    const backup = replica.backup();
    await backup.next();
    await snapshotTwice(cluster);
    assert.equal(snapshotsOn(cluster, 1).length, 3);
    await backup.return();
    await cluster.until("it has two", () => snapshotsOn(cluster, 1).length === 2);
  });
});

test("space-2 a snapshot that doesn't fit gets the space of the older one, without a new request", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 300_000);
    const [, newest] = snapshotsOn(cluster, 1);
    await write(cluster, "more");
    disk.faults.fill(disk.usedBytes() + 100_000);
    await assert.rejects(replica.snapshot(), { code: "SNAPSHOT_FAILED" });
    await cluster.until("it is saved", () => replica.status().snapshotFailure === undefined);
    assert.deepEqual(snapshotsOn(cluster, 1), [newest, replica.status().applied]);
  });
});

test("space-2 once the state has shrunk, its old snapshot goes without waiting for the next retry", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 300_000);
    await write(cluster, "size 2000000");
    disk.faults.fill(disk.usedBytes() + 100_000);
    await assert.rejects(replica.snapshot(), { code: "SNAPSHOT_FAILED" });
    // The pauses between retries grow to their longest.
    await cluster.clock.sleep(60_000);
    await write(cluster, "size 0");
    await replica.snapshot();

    replica.space.housekeeper.economize();
    await cluster.clock.sleep(100);

    assert.deepEqual(snapshotsOn(cluster, 1), [replica.status().applied]);
  });
});

test("space-2 a stalled backup loses its old snapshot once that stops the writes, and not before", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 300_000);
    const backup = replica.backup();
    await backup.next();
    await snapshotTwice(cluster);
    await write(cluster, "size 500000");
    disk.faults.fill(disk.usedBytes() + 10_000);
    await assert.rejects(replica.snapshot(), { code: "SNAPSHOT_FAILED" });
    await cluster.clock.sleep(5000);
    await backup.next();

    disk.faults.fill(disk.usedBytes());
    await replica.propose(bytes("waits".padEnd(5000)), { timeoutMs: 20_000 });
    await assert.rejects(backup.next(), { code: "SNAPSHOT_MISSING" });
  });
});

test("space-2 a full disk costs no older snapshot or log if the newest one is damaged", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 300_000);
    const lines = await cluster.agreed();
    const newest = disk.names().findLast((name) => name.endsWith(".snap")) ?? "";
    disk.flipBit(newest, 200_000, 0);
    const full = disk.faults.fill(disk.usedBytes());
    replica.propose(bytes("waits")).catch(() => {});
    await cluster.clock.sleep(10_000);
    assert.match(replica.status().damagedSnapshot ?? "", /checksum does not match/);

    cluster.crash(1);
    full.lift();
    await cluster.start(1);
    const after = (await cluster.agreed()).slice(0, lines.length);
    assert.deepEqual(after.map(trimmed), lines.map(trimmed));
  });
});

function trimmed(line: string) {
  return line.trim();
}

test("space-3, space-4 the message says what a snapshot needs, and the log doesn't take that space", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 0);
    await write(cluster, "size 2500000");
    const full = disk.faults.fill(disk.usedBytes() + 1_200_000);
    await assert.rejects(replica.snapshot(), /it needs 3 MB of free disk space/);
    assert.ok(disk.usedBytes() < 100_000, "the part that was written is gone");

    // This load would fill 3 MB long before the next retry is due.
    const stop = load(cluster, 50_000);
    await cluster.clock.sleep(20_000);
    assert.equal(replica.status().isDiskFull, true);
    full.lift();
    const { snapshotIndex } = replica.status();
    disk.faults.fill(disk.usedBytes() + 3e6);
    await cluster.until("it is saved", () => replica.status().snapshotIndex > snapshotIndex, 1000);
    await stop();
  });
});

/** Proposes lines of this size without a pause. The result ends that. */
function load(cluster: Cluster, lineBytes: number) {
  const line = bytes("x".padEnd(lineBytes));
  let isLoaded = true;
  const running = (async () => {
    while (isLoaded) await cluster.replica(1).propose(line, { timeoutMs: 60_000 });
  })();
  return () => {
    isLoaded = false;
    return running;
  };
}

test("space-3 the write that waits doesn't take the space that was freed for a snapshot", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 0);
    await write(cluster, "size 2900000");
    const full = disk.faults.fill(disk.usedBytes() + 1_200_000);
    await assert.rejects(replica.snapshot(), /it needs 3 MB of free disk space/);
    const stop = load(cluster, 700_000);
    await cluster.clock.sleep(20_000);
    full.lift();
    const { snapshotIndex } = replica.status();
    disk.faults.fill(disk.usedBytes() + 3e6);
    await cluster.until("it is saved", () => replica.status().snapshotIndex > snapshotIndex, 1000);
    await stop();
  });
});

test("space-3 the log doesn't take the space that the older snapshot leaves", async () => {
  await inCluster(ALONE, async (cluster) => {
    const { replica, disk } = await startAlone(cluster, 1_000_000);
    await write(cluster, "more");
    disk.faults.fill(disk.usedBytes() + 500_000);
    const { snapshotIndex } = replica.status();
    await assert.rejects(replica.snapshot(), /it needs 2 MB of free disk space/);
    const stop = load(cluster, 50_000);
    await cluster.until("it is saved", () => replica.status().snapshotIndex > snapshotIndex);
    await stop();
  });
});

test("space-4 a member says how much space the leader's snapshot needs, and takes it when there is", async () => {
  await inCluster(TWO_KEPT, async (cluster) => {
    const follower = await leaveBehind(cluster, 0);
    await write(cluster, "size 1500000");
    await snapshotTwice(cluster);
    const { disk } = cluster.member(follower);
    const full = disk.faults.fill(disk.usedBytes() + 100_000);
    const replica = await cluster.start(follower);
    const failure = await cluster.until("it says so", () => replica.status().snapshotFailure);
    assert.match(failure, /^Could not receive the leader's snapshot: it needs 2 MB of free disk/);
    await cluster.until("it has one", () => snapshotsOn(cluster, follower).length === 1);

    // Each failed transfer removes its file.
    let transfers = 0;
    disk.afterOperation = (operation) => void (operation === "remove" && transfers++);
    await cluster.clock.sleep(20_000);
    assert.ok(transfers > 0 && transfers < 25, `${transfers} transfers`);

    full.lift();
    const [, newest] = snapshotsOn(cluster, await cluster.leader());
    await cluster.until("it has caught up", () => replica.status().snapshotIndex === newest);
    assert.equal(replica.status().snapshotFailure, undefined);
  });
});

test("space-2 a start on a full disk takes the space of the older snapshot, unless one is damaged", async () => {
  for (const isDamaged of [false, true]) {
    const replica = { ...ALONE.replica, snapshotsKept: 3 };
    await inCluster({ ...ALONE, replica }, async (cluster) => {
      await startAlone(cluster, 100_000);
      await snapshotTwice(cluster);
      cluster.crash(1);
      const { disk } = cluster.member(1);
      const before = snapshotsOn(cluster, 1);
      const newest = disk.names().findLast((name) => name.endsWith(".snap")) ?? "";
      if (isDamaged) disk.flipBit(newest, 5000, 0);
      disk.faults.fill(disk.usedBytes());
      if (isDamaged) await assert.rejects(cluster.start(1), { code: "no-space" });
      else await cluster.start(1);
      assert.deepEqual(snapshotsOn(cluster, 1), isDamaged ? before : before.slice(-1));
    });
  }
});

test("space-2 a start on a full disk removes the packs of no snapshot, if the log is whole", async () => {
  for (const isWhole of [true, false]) {
    await inCluster(ALONE, async (cluster) => {
      await cluster.start(1);
      await write(cluster, "x");
      if (!isWhole) for (const _ of [1, 2]) await snapshotTwice(cluster);
      cluster.crash(1);
      const { disk } = cluster.member(1);
      for (const name of disk.names()) if (name.endsWith(".snap")) await disk.remove(name);
      const orphan = await disk.create(packName(7));
      orphan.write(0, new Uint8Array(50_000));
      await orphan.close();
      disk.faults.fill(disk.usedBytes() - 40_000);
      if (isWhole) await cluster.start(1);
      else await assert.rejects(cluster.start(1));
      assert.equal(disk.has(packName(7)), !isWhole);
    });
  }
});

test("space-2 a start needs no space for a copy of the last write, and may crash at any moment", async () => {
  for (let crashAfter = 1, isDone = false; !isDone; crashAfter++) {
    const replica = { ...ALONE.replica, segmentBytes: 100_000, preallocate: false };
    await inCluster({ ...ALONE, replica, seed: crashAfter }, async (cluster) => {
      await cluster.start(1);
      await write(cluster, "y".padEnd(5000), 2);
      cluster.crash(1);
      const { disk } = cluster.member(1);
      const full = disk.faults.fill(disk.usedBytes() + 1000);
      let operations = 0;
      disk.afterOperation = (operation) => {
        const isChange = operation === "write" || operation === "rename" || operation === "sync";
        if (isChange && ++operations === crashAfter) cluster.crash(1, "some");
      };
      const use = async () => {
        await (await cluster.start(1)).propose(bytes("z"));
        isDone = true;
      };
      use().catch(() => {});
      await cluster.until("it ends", () => isDone || operations >= crashAfter);
      if (operations < crashAfter) cluster.crash(1, "none");
      full.lift();
      await cluster.start(1);
      assert.ok((await cluster.agreed()).length >= (isDone ? 3 : 2), `crash after ${crashAfter}`);
    });
  }
});

test("space-8 a snapshot begins before the log has taken its space", async () => {
  const replica = { ...ALONE.replica, snapshotsKept: 1, snapshotEveryEntries: 1000 };
  await inCluster({ ...ALONE, replica }, async (cluster) => {
    const { disk } = await startAlone(cluster, 100_000);
    disk.faults.fill(disk.usedBytes() + 200_000);
    await write(cluster, "y".padEnd(4000), 100);
    assert.equal(disk.failures, 0);
  });
});

test("space-2 a log that fills the disk frees itself, and a crash at any moment of that loses nothing", async () => {
  let crashes = 0;
  for (let crashAfter = 1, isDone = false; !isDone; crashAfter++) {
    // The core keeps its whole log, so only the full disk shortens it.
    const replica = { ...ALONE.replica, snapshotEveryEntries: 1000, preallocate: true };
    const options = { ...ALONE, replica, config: {}, seed: crashAfter };
    await inCluster(options, async (cluster) => {
      const { replica, disk } = await startAlone(cluster, 0);
      const full = disk.faults.fill(disk.usedBytes());
      let operations = 0;
      let acknowledged = 0;
      disk.afterOperation = (operation) => {
        const isChange = operation === "rename" || operation === "remove" || operation === "sync";
        if (isChange && ++operations === crashAfter) cluster.crash(1, "some");
      };
      const load = async () => {
        for (; acknowledged < 20; acknowledged++) await replica.propose(bytes("y".padEnd(1000)));
      };
      load().catch(() => {});
      await cluster.until("it ends", () => acknowledged === 20 || operations >= crashAfter);
      isDone = acknowledged === 20;
      if (isDone) return;
      crashes++;
      full.lift();
      const restarted = await cluster.start(1);
      const lines = await cluster.agreed();
      assert.ok(lines.length >= 41 + acknowledged, `crash after ${crashAfter}`);
      assert.equal(restarted.status().damagedFile, undefined, `crash after ${crashAfter}`);
    });
  }
  assert.ok(crashes > 30, `only ${crashes} crashes`);
});
