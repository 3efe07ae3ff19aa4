/** Which members are current at which index, and what snapshots record of them (paper §6, §7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { Bench, entriesOf } from "./kit.ts";
import { appendRequest, snapshotRequest } from "./messages.ts";

const FOUR = membersOf([4, 3, 2, 1, 3]);

/** A follower in a cluster of three that has installed a snapshot of entry 5 with four members. */
function installed(): Bench {
  const node = new Bench();
  node.receive(snapshotRequest({ lastIndex: 5, members: FOUR }));
  node.step({ kind: "snapshot-checked", index: 5, term: 1, ok: true });
  node.settle();
  return node;
}

test("§7 a snapshot from the leader contains the members as of its last entry", () => {
  const node = installed();

  assert.deepEqual(FOUR.voters, [1, 2, 3, 4]);
  assert.equal(node.raft.log.membersAt(5), FOUR);
  assert.equal(node.raft.log.membersAt(6), FOUR);
});

test("§7 a local snapshot records the members as of its own index", () => {
  const node = installed();
  const entries = entriesOf(6, [1, 1]);
  node.receive(appendRequest({ prevIndex: 5, prevTerm: 1, entries, commit: 7 }));
  node.settle();

  node.step({ kind: "snapshot-taken", index: 6 });

  assert.deepEqual(node.raft.snapshot, { index: 6, term: 1, time: 0, members: FOUR });
});
