/** What `peek` shows after a start. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { bytes, Journal } from "./journal.ts";

const NO_STATE = { code: "RAFT_NOT_COMMITTED", message: /has not caught up .* no state to show/ };
const FILE = "applied.dat";

function linesOn(cluster: Cluster, id: number): number {
  return cluster.replica(id).peek(() => cluster.member(id).machine.lines.length);
}

/** Like kill -9: the disk keeps all that was written. */
function killAll(cluster: Cluster): void {
  for (const { id } of cluster.members) cluster.crash(id, "all");
}

async function withCommands(cluster: Cluster, count: number): Promise<void> {
  await cluster.startAll();
  await proposeMany(cluster, count);
  await cluster.agreed();
}

test("local-reads-1 after a close and a power failure, a node shows its state without a majority", async () => {
  await inCluster({ replica: { snapshotEveryEntries: 40 } }, async (cluster) => {
    await withCommands(cluster, 100);
    await cluster.closeAll();
    for (const { id } of cluster.members) cluster.crash(id, "none");

    await cluster.start(1);

    assert.equal(linesOn(cluster, 1), 100);
  });
});

test("local-reads-1 the only voter that is killed at once has each command that it has answered, start after start", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    for (let count = 0; count < 4; count++) {
      const replica = await cluster.start(1);
      assert.equal(linesOn(cluster, 1), 150 * count);
      for (let nth = 0; nth < 150; nth++) await replica.propose(bytes("one"));
      killAll(cluster);
    }
  });
});

const AFTER_LOAD = {
  "a peek": (cluster: Cluster, id: number) => linesOn(cluster, id),
  "50 ms": (cluster: Cluster) => cluster.clock.sleep(51),
  "a close": (cluster: Cluster, id: number) => cluster.stop(id),
  nothing: () => {},
};

for (const [name, then] of Object.entries(AFTER_LOAD)) {
  test(`local-reads-1 under load, a node that is killed after ${name} starts with a recent state`, async () => {
    await inCluster({}, async (cluster) => {
      await withCommands(cluster, 1);
      const leader = await cluster.leader();
      await proposeMany(cluster, 299);
      await then(cluster, leader);
      killAll(cluster);

      await cluster.start(leader);

      const lines = linesOn(cluster, leader);
      if (name === "nothing") assert.ok(lines > 250 && lines < 300, `${lines} lines`);
      else assert.equal(lines, 300);
    });
  });
}

test("local-reads-1 a killed leader shows no entry that wasn't committed", async () => {
  await inCluster({}, async (cluster) => {
    await withCommands(cluster, 5);
    const leader = await cluster.leader();
    for (const { id } of cluster.members) if (id !== leader) cluster.crash(id);
    cluster.replica(leader).append(bytes("never committed"));
    await cluster.clock.sleep(10);

    for (let starts = 0; starts < 2; starts++) {
      cluster.crash(leader, "all");
      await cluster.start(leader);
      assert.equal(linesOn(cluster, leader), 5);
    }
  });
});

const LOSSES: Record<string, (cluster: Cluster) => Promise<void>> = {
  "a power failure": async (cluster) => {
    for (const { id } of cluster.members) cluster.crash(id, "none");
  },
  "a power failure that leaves an earlier note": async (cluster) => {
    for (const { disk } of cluster.members) await disk.syncDirectory();
    for (const { disk } of cluster.members) await (await disk.open(FILE)).sync();
    await proposeMany(cluster, 1);
    await cluster.agreed();
    for (const { id } of cluster.members) cluster.crash(id, "none");
  },
  "a release without the file": async (cluster) => {
    await cluster.closeAll();
    for (const { disk } of cluster.members) await disk.remove(FILE);
  },
  "damage to the file": async (cluster) => {
    await cluster.closeAll();
    for (const { disk } of cluster.members) (await disk.open(FILE)).write(12, bytes("junk"));
  },
};

for (const [name, lose] of Object.entries(LOSSES)) {
  test(`local-reads-2 after ${name}, peek fails until the node has caught up`, async () => {
    await inCluster({}, async (cluster) => {
      await withCommands(cluster, 5);
      const { lines } = cluster.member(1).machine;
      await lose(cluster);

      await cluster.start(1);
      assert.throws(() => linesOn(cluster, 1), NO_STATE);
      await cluster.stop(1);
      await cluster.start(1);
      assert.throws(() => linesOn(cluster, 1), NO_STATE, "another start doesn't help");

      await cluster.start(2);
      await cluster.replica(1).read(() => {});
      assert.equal(linesOn(cluster, 1), lines.length);
    });
  });

  test(`local-reads-2 after ${name}, the only voter shows its whole log`, async () => {
    await inCluster({ size: 1 }, async (cluster) => {
      await withCommands(cluster, 5);
      const { lines } = cluster.member(1).machine;
      await lose(cluster);
      await cluster.start(1);
      assert.equal(linesOn(cluster, 1), lines.length);
    });
  });
}

const ENDS = {
  kill: (cluster: Cluster, id: number) => cluster.crash(id, "all"),
  close: (cluster: Cluster, id: number) => cluster.stop(id),
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`local-reads-2 after a ${name}, peek fails if the log lacks entries that it has shown`, async () => {
    await inCluster({}, async (cluster) => {
      await withCommands(cluster, 5);
      const id = await cluster.follower();
      cluster.member(id).disk.beforeOperation = (_, operation, file) =>
        operation === "write" && file.includes("wal") ? "no-space" : undefined;
      await proposeMany(cluster, 2);
      await cluster.until("it shows them", () => linesOn(cluster, id) === 7);
      await end(cluster, id);
      cluster.member(id).disk.beforeOperation = undefined;
      cluster.network.filter = () => false;

      await cluster.start(id);

      assert.throws(() => linesOn(cluster, id), NO_STATE);
      cluster.network.filter = undefined;
      await cluster.replica(id).read(() => {});
      assert.equal(linesOn(cluster, id), 7);
    });
  });
}

test("local-reads-3 a new cluster shows the first state, a directory that joins one doesn't", async () => {
  const replica = { firstAnswersMs: 1000, replaceAfterMs: 2000 };
  await inCluster({ isUnfounded: true, hasConnections: true, replica }, async (cluster) => {
    for (const { id } of cluster.members) {
      await cluster.start(id);
      assert.equal(linesOn(cluster, id), 0);
    }
    await proposeMany(cluster, 5);
    const id = await cluster.follower();
    await cluster.stop(id);
    cluster.member(id).disk = cluster.newDisk(id);

    await cluster.start(id);

    assert.throws(() => linesOn(cluster, id), NO_STATE);
    const shown = await cluster.until("it shows a state", () => {
      try {
        return linesOn(cluster, id);
      } catch {
        return undefined;
      }
    });
    assert.equal(shown, 5);
  });
});

test("a machine that throws while the start applies the log fails the start, not the running node", async () => {
  const machine = (before: Journal): Journal =>
    Object.assign(new Journal(), before.lines.length > 0 && { before: () => assert.fail("no") });
  await inCluster({ size: 1, machine }, async (cluster) => {
    await withCommands(cluster, 1);
    await cluster.stop(1);
    await assert.rejects(cluster.start(1), { code: "MACHINE_FAILED" });
    assert.deepEqual(cluster.member(1).failures, []);
  });
});

for (const code of ["io", "no-space"] as const) {
  test(`local-reads-1 a sync that fails with ${code} at a close is reported only for a broken disk`, async () => {
    await inCluster({ size: 1 }, async (cluster) => {
      await withCommands(cluster, 3);
      const { disk, failures } = cluster.member(1);
      disk.beforeOperation = (_count, operation, name) =>
        operation === "sync" && name === FILE ? code : undefined;

      await cluster.replica(1).close();

      const codes = failures.splice(0).map((error) => Object(error).code);
      assert.deepEqual(codes, code === "io" ? ["DISK_FAILED"] : []);
    });
  });
}
