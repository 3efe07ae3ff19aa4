/** A new cluster that begins with the state of an old one, also if a crash interrupts it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY, membersOf } from "@holdfast/raft";
import {
  type ClusterState,
  examineStore,
  foundCluster,
  isStore,
  joinedId,
  StoreIncompleteError,
} from "@holdfast/replica";
import { Random, type SimDisk } from "@holdfast/virtual";
import { encodePart } from "../src/sessions/snapshot-part.ts";
import { inCluster } from "./cluster.ts";
import { crashingDisk, fewOutcomes } from "./crashes.ts";
import { bytes } from "./journal.ts";
import { entries, snapshotMeta } from "./writes.ts";

const random = new Random("new cluster");

/** A snapshot up to entry 9 of nodes 1, 2 and 3, and two entries after it. */
function oldState(): ClusterState & { floor: number } {
  const [command, old] = entries(10, 11, 4);
  assert.ok(command !== undefined && old !== undefined);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield encodePart({ sessions: new Map(), termStarts: [], format: 6 });
    yield bytes("one\n");
    yield bytes("two\n");
  }
  return {
    floor: 1000,
    snapshot: { meta: snapshotMeta(9, 3), chunks: chunks() },
    entries: [command, { ...old, kind: "members", data: EMPTY, members: membersOf([1, 2, 3]) }],
  };
}

test("foundCluster: the node is the only member, and its log goes on after the snapshot", async () => {
  await inCluster({ size: 1, isUnfounded: true }, async (cluster) => {
    const { disk } = cluster.member(1);
    const { clusterId } = await foundCluster(disk, 1, oldState(), () => random.word());

    await cluster.start(1);
    await cluster.leader();

    const { result, index } = await cluster.replica(1).propose(bytes("three"));
    assert.deepEqual(cluster.member(1).machine.lines, ["one", "two", "entry-10-4", "three"]);
    assert.equal(result, 4);
    assert.equal(index, 14, "after entry 11, the skip, and the no-op of the new leader");
    const status = cluster.replica(1).status();
    assert.equal(status.clusterId, clusterId);
    assert.equal(status.logStart, 9, "a member that joins needs the snapshot");
  });
});

test("D11 E13 a node that joins a restored cluster gets the restored state, and is recorded at the index of its entry", async () => {
  await inCluster({ size: 2, isUnfounded: true }, async (cluster) => {
    await foundCluster(cluster.member(1).disk, 1, oldState(), () => random.word());
    const first = await cluster.start(1);
    await first.propose(bytes("three"));
    const { members } = first;
    assert.equal(members.version, 0, "no entry of the old cluster counts as a change");

    const id = joinedId(2, 2 ** 40);
    const nodes = [...members.nodes, { id, storeId: 0, name: "n2", address: "2" }];
    const added = first.request({
      kind: "change-members",
      voters: [1, id],
      learners: [],
      nodes,
      ifVersion: members.version,
    });
    assert.ok(added.ok);
    assert.equal(first.members.version, added.last);
    const next = await cluster.start(2);
    await cluster.until("member 2 votes", () => first.members.voters.length === 2);

    assert.deepEqual(await cluster.agreed(), ["one", "two", "entry-10-4", "three"]);
    assert.equal(cluster.member(2).machine.restores, 1);
    assert.deepEqual(next.members, first.members);
  });
});

/** Whether all of the state is there. If not, checks that a start is refused. */
async function isComplete(left: SimDisk, context: string): Promise<boolean> {
  if (!isStore(await left.list())) return false;
  const { node, problems } = await examineStore(async () => left.copy());
  if (node === undefined) {
    assert.ok(problems[0] instanceof StoreIncompleteError, `${context}: ${problems[0]?.message}`);
    return false;
  }
  assert.equal(node.snapshot?.index, 9, context);
  assert.equal(node.log.lastIndex, 12, context);
  return true;
}

test("foundCluster: after a crash at any operation, a start is refused or finds everything", async () => {
  const seen = { complete: 0, refused: 0 };
  for (let crashAt = 1; ; crashAt++) {
    const disk = crashingDisk(crashAt);
    const isDone = await foundCluster(disk, 1, oldState(), () => random.word()).then(
      () => true,
      () => false,
    );
    for (const left of fewOutcomes(disk, `${crashAt}`, 10)) {
      const context = `crash at ${crashAt}`;
      const isWhole = await isComplete(left, context);
      assert.ok(isWhole || !isDone, `${context}: what was reported as done is incomplete`);
      seen[isWhole ? "complete" : "refused"] += 1;
    }
    if (disk.operations < crashAt) break;
  }
  assert.ok(seen.refused > 100 && seen.complete > 10, JSON.stringify(seen));
});
