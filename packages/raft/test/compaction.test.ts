/** Which entries a node drops after a snapshot, and which it keeps for its peers (paper §7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSendingSnapshot } from "@holdfast/raft";
import { acknowledge, Bench, matchedLeader } from "./kit.ts";
import { appendRequest, appendResponse, only, snapshotResponse } from "./messages.ts";

const SIX = [1, 1, 1, 1, 1, 1];
const COMMAND_BYTES = 1 << 20;
const COMMAND = new Uint8Array(COMMAND_BYTES);

/** A leader that is sending the snapshot of entry 5 to peer 2. Peer 3 has all entries. */
function leaderSendingSnapshot(): Bench {
  const node = matchedLeader({ start: { index: 5, term: 1 } }, [3]);
  node.receive(appendResponse({ term: node.raft.term, accepted: false, index: 0 }));
  assert.equal(node.take().sendChunks.length, 1);
  return node;
}

/** Commits and applies commands of 1 MiB each, with the help of peer 3. */
function commit(node: Bench, megabytes: number): void {
  node.step({ kind: "propose", commands: Array.from({ length: megabytes }, () => COMMAND) });
  node.settle();
  acknowledge(node, 3);
  node.settle();
  assert.equal(node.raft.applied, node.raft.log.lastIndex);
}

function takeSnapshot(node: Bench): void {
  node.step({ kind: "snapshot-taken", index: node.raft.applied });
  node.settle();
}

/** Peer 2 has received the chunks up to `offset`, or has installed the whole snapshot. */
function peerReceived(node: Bench, offset: number | "all"): void {
  const { outgoing } = node.peer(2);
  assert.ok(outgoing !== undefined);
  const { seq, meta } = outgoing;
  const answer = { term: node.raft.term, seq, lastIndex: meta.index };
  const installed = { installed: true, matchIndex: meta.index };
  node.receive(snapshotResponse({ ...answer, ...(offset === "all" ? installed : { offset }) }));
}

test("§7 the log keeps at most trailingBytes of the entries before a snapshot", () => {
  // Each entry has 3 bytes of data and counts 16 more.
  for (const [trailingBytes, startIndex] of [
    [0, 5],
    [18, 5],
    [19, 4],
    [3 * 19, 2],
    [1000, 1],
  ] as const) {
    const node = new Bench({ log: SIX, commit: 6, config: { trailingEntries: 4, trailingBytes } });
    node.step({ kind: "snapshot-taken", index: 5 });
    assert.equal(node.raft.log.startIndex, startIndex, `${trailingBytes} bytes`);
  }
});

test("§7 the log keeps the entries that an older snapshot needs, until it needs fewer", () => {
  const node = new Bench({ log: SIX, commit: 6 });
  node.step({ kind: "snapshot-taken", index: 5, neededAfter: 2 });
  assert.deepEqual([node.raft.log.startIndex, node.raft.snapshot?.index], [2, 5]);
  node.step({ kind: "snapshot-taken", index: 5 });
  assert.deepEqual([node.raft.log.startIndex, node.raft.snapshot?.index], [5, 5]);
  assert.equal(node.take().write?.compactTo, 5);
});

test("E4 the log is kept until a peer has caught up after its snapshot, and then compacted", () => {
  const node = leaderSendingSnapshot();
  commit(node, 1);
  takeSnapshot(node);
  assert.equal(node.raft.log.startIndex, 5);
  peerReceived(node, "all");
  const { lastIndex } = node.raft.log;
  node.step({ kind: "snapshot-taken", index: lastIndex });
  assert.equal(
    node.raft.log.startIndex,
    5,
    "the peer has installed the snapshot, but still needs the entries after it",
  );
  assert.equal(only(node.settle(), "append-request", 2).prevIndex, 5);
  acknowledge(node, 2);
  node.settle();
  assert.equal(node.raft.log.startIndex, lastIndex, "no peer needs it any more");
});

test("E4 a leader that steps down no longer keeps the log for a peer", () => {
  const node = leaderSendingSnapshot();
  commit(node, 1);
  takeSnapshot(node);
  const { term, log } = node.raft;
  assert.equal(log.startIndex, 5);
  const prev = { prevIndex: log.lastIndex, prevTerm: log.lastTerm };
  node.receive(appendRequest({ from: 3, term: term + 1, commit: log.lastIndex, ...prev }));
  node.settle();
  assert.equal(log.startIndex, log.lastIndex);
});

test("E4 the log is kept for a peer that is gone for the longest election timeout", () => {
  const node = leaderSendingSnapshot();
  commit(node, 1);
  takeSnapshot(node);
  assert.equal(isSendingSnapshot(node.raft, 5), true);
  node.later(199);
  node.settle();
  assert.equal(node.raft.log.startIndex, 5);
  node.later(1);
  node.settle();
  assert.equal(node.raft.log.startIndex, node.raft.log.lastIndex);
  assert.equal(isSendingSnapshot(node.raft, 5), false);
});

test("E4 a transfer that is slower than the log grows starts again with the newest snapshot", () => {
  const node = leaderSendingSnapshot();
  commit(node, 63);
  takeSnapshot(node);
  peerReceived(node, 20 * COMMAND_BYTES);
  commit(node, 20);
  takeSnapshot(node);
  assert.equal(
    node.raft.log.startIndex,
    5,
    "the log has grown by 83 MiB, and the peer has received 20 MiB",
  );
  commit(node, 2);
  takeSnapshot(node);
  const { log, snapshot } = node.raft;
  assert.equal(log.startIndex, log.lastIndex);
  const { outgoing } = node.peer(2);
  assert.deepEqual([outgoing?.meta, outgoing?.offset], [snapshot, 0]);
});
