/**
 * A follower learns a commit in a term that isn't on its disk yet, and restarts. A leader of an
 * earlier term may lack that entry without any loss (Fig. 8, local-reads-4).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { OperationHook } from "@holdfast/virtual";
import { AppliedFile } from "../src/store/applied-file.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes, Journal } from "./journal.ts";

/** A leader that is cut off stays a leader, and the nodes vote for whoever asks. */
const OPTIONS = { size: 5, config: { preVote: false, checkQuorum: false } };

const timeouts = (ms: number) => ({ electionTimeoutMs: ms, electionTimeoutMaxMs: ms + 10 });
const PASSIVE = timeouts(60_000);

const refuseLogWrites: OperationHook = (_, operation, name) =>
  operation === "write" && name.includes("wal") ? "no-space" : undefined;

/** Only the nodes within each group reach each other. */
function connect(cluster: Cluster, ...groups: readonly (readonly number[])[]): void {
  cluster.network.filter = (from, to) =>
    groups.some((ids) => ids.includes(from) && ids.includes(to));
}

function leads(cluster: Cluster, id: number, term: number): Promise<boolean> {
  return cluster.until(`${id} leads term ${term}`, () => {
    const status = cluster.replica(id).status();
    return status.role === "leader" && status.term === term;
  });
}

/** Node 2 applies an entry of term 1, which term 3 commits. Its log can't save that term. */
async function playFigure8(cluster: Cluster): Promise<void> {
  for (const [at, ms] of [150, 60_000, 600, 60_000, 60_000].entries()) {
    await cluster.start(at + 1, timeouts(ms));
  }
  await cluster.agreed();
  connect(cluster, [1, 2]);
  cluster.replica(1).append(bytes("of term 1"));
  await cluster.clock.sleep(20);
  // Node 3 wins term 2, but its first entry reaches no other node.
  cluster.network.filter = (from, to, lane) => lane === "vote" && from > 2 && to > 2;
  await leads(cluster, 3, 2);
  connect(cluster, [1, 4, 5]);
  await leads(cluster, 1, 3);
  cluster.member(2).disk.beforeOperation = refuseLogWrites;
  connect(cluster, [1, 2, 4, 5]);
  await cluster.until("2 applies the entry", () => cluster.member(2).machine.lines.length > 0);
}

const ENDS: Record<string, (cluster: Cluster) => Promise<void> | void> = {
  "a kill": (cluster) => cluster.crash(2, "all"),
  "two kills": async (cluster) => {
    connect(cluster, [1, 4, 5]);
    cluster.crash(2, "all");
    await cluster.start(2);
    cluster.crash(2, "all");
  },
  "a snapshot and a power failure": async (cluster) => {
    await cluster.replica(2).snapshot();
    cluster.crash(2, "none");
  },
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`local-reads-4 a deposed leader doesn't stop a node that restarts after ${name}`, async () => {
    await inCluster(OPTIONS, async (cluster) => {
      await playFigure8(cluster);
      await end(cluster);
      connect(cluster, [1, 4, 5], [2, 3]);

      await cluster.start(2, PASSIVE);
      await cluster.clock.sleep(500);

      assert.deepEqual(cluster.member(2).failures, []);
      assert.deepEqual(cluster.member(2).machine.lines, ["of term 1"]);
      assert.notEqual(cluster.replica(3).status().role, "leader");
    });
  });
}

for (const code of ["io", "no-space"] as const) {
  test(`local-reads-4 a sync of the note that fails with ${code} stops only a broken disk`, async () => {
    await inCluster(OPTIONS, async (cluster) => {
      await playFigure8(cluster);
      cluster.member(2).disk.beforeOperation = (count, operation, name) =>
        operation === "sync" && name === "applied.dat"
          ? code
          : refuseLogWrites(count, operation, name);

      await cluster
        .replica(2)
        .snapshot()
        .catch(() => {});

      const codes = cluster
        .member(2)
        .failures.splice(0)
        .map((error) => Object(error).code);
      const hasSnapshot = cluster.replica(2).status().snapshotIndex > 0;
      assert.deepEqual([codes, hasSnapshot], code === "io" ? [["DISK_FAILED"], false] : [[], true]);
    });
  });
}

class KeptJournal extends Journal {
  position() {
    return this.given.at(-1) ?? { index: 0, term: 0 };
  }
}

test("machine-2 a deposed leader doesn't replace an entry that a machine has kept through a power failure", async () => {
  const machine = (before: Journal) => (before instanceof KeptJournal ? before : new KeptJournal());
  await inCluster({ ...OPTIONS, machine }, async (cluster) => {
    await playFigure8(cluster);
    cluster.crash(2, "none");
    connect(cluster, [1, 4, 5], [2, 3]);
    await cluster.start(2, PASSIVE);
    await cluster.clock.sleep(500);
    await cluster.stop(2);

    await cluster.start(2, PASSIVE);

    assert.deepEqual(cluster.member(2).machine.lines, ["of term 1"]);
  });
});

test("identity-4 the term in the note doesn't hide that a directory is an old copy", async () => {
  await inCluster({ ...OPTIONS, size: 3 }, async (cluster) => {
    for (const [at, ms] of [150, 600, 60_000].entries()) await cluster.start(at + 1, timeouts(ms));
    await cluster.agreed();
    // Node 1 gets an entry to the others without learning so, and then appends more alone.
    cluster.network.filter = (_, to) => to !== 1;
    cluster.replica(1).append(bytes("shared"));
    await cluster.clock.sleep(20);
    connect(cluster, [2, 3]);
    for (let nth = 0; nth < 10; nth++) cluster.replica(1).append(bytes("never committed"));
    await leads(cluster, 2, 2);
    await cluster.clock.sleep(100);
    const { disk } = cluster.member(1);
    disk.beforeOperation = refuseLogWrites;
    connect(cluster, [1, 2, 3]);
    await cluster.until("1 applies the entry", () => cluster.member(1).machine.lines.length > 0);
    const copy = disk.copy();
    disk.beforeOperation = undefined;
    await cluster.clock.sleep(3000);
    connect(cluster, [1, 2]);
    await cluster.replica(2).propose(bytes("acknowledged by 1"));
    cluster.crash(1, "all");
    cluster.member(1).disk = copy;

    const { code } = await cluster.start(1, PASSIVE).then(
      () => cluster.failureOf(1),
      (error) => error,
    );

    assert.equal(code, "STORE_OUTDATED");
  });
});

test("local-reads-4 the term follows the bytes that earlier versions read, and has its own checksum", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    const { disk } = cluster.member(1);
    const point = { index: 2 ** 45, term: 2 ** 33 };
    const note = { start: 1000, applied: point, durable: point };
    const write = async (term: number): Promise<Uint8Array> => {
      (await AppliedFile.open(disk, 7)).write({ ...note, term });
      const file = await disk.open("applied.dat");
      return (await file.read(0, file.size)).slice();
    };
    const read = async () => (await AppliedFile.open(disk, 7)).found;

    const [without, withTerm] = [await write(0), await write(2 ** 34)];

    const end = without.subarray(0, 60).findLastIndex((byte) => byte !== 0) + 1;
    assert.deepEqual([withTerm.length, withTerm.slice(0, end)], [64, without.slice(0, end)]);
    assert.deepEqual(await read(), { ...note, term: 2 ** 34 });
    (await disk.open("applied.dat")).write(end, Uint8Array.of(0x81));
    assert.deepEqual(await read(), { ...note, term: 0 });
  });
});
