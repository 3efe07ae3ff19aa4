/**
 * A follower learns a commit in a term that isn't on its disk yet, and restarts. A leader of an
 * earlier term may lack that entry without any loss (Fig. 8, local-reads-4).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppliedFile } from "../src/store/applied-file.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

/** A leader that is cut off stays a leader, and the nodes vote for whoever asks. */
const OPTIONS = { size: 5, config: { preVote: false, checkQuorum: false } };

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
    await cluster.start(at + 1, { electionTimeoutMs: ms, electionTimeoutMaxMs: ms + 10 });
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
  cluster.member(2).disk.beforeOperation = (_, operation, name) =>
    operation === "write" && name.includes("wal") ? "no-space" : undefined;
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

      await cluster.start(2, { electionTimeoutMs: 60_000, electionTimeoutMaxMs: 60_010 });
      await cluster.clock.sleep(500);

      assert.deepEqual(cluster.member(2).failures, []);
      assert.deepEqual(cluster.member(2).machine.lines, ["of term 1"]);
      assert.notEqual(cluster.replica(3).status().role, "leader");
    });
  });
}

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

    const end = without.findLastIndex((byte) => byte !== 0) + 1;
    assert.deepEqual([withTerm.length, withTerm.slice(0, end)], [64, without.slice(0, end)]);
    assert.deepEqual(await read(), { ...note, term: 2 ** 34 });
    (await disk.open("applied.dat")).write(end, Uint8Array.of(0x81));
    assert.deepEqual(await read(), { ...note, term: 0 });
  });
});
