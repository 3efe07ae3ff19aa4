/**
 * Sending snapshots: bugs from other implementations, E2 to E17 of the catalogue (paper §7,
 * Fig. 13).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChunkRequest } from "@holdfast/raft";
import { acknowledge, Bench, bytesOf, matchedLeader } from "./kit.ts";
import { appendResponse, only, snapshotRequest, snapshotResponse } from "./messages.ts";

const COVERS = { term: 3, lastIndex: 5, lastTerm: 2 };

/**
 * A leader of term 2 that sends the snapshot of entry 5 to peer 2, and the first chunk it
 * asked for.
 */
function leaderSendingSnapshot(log: readonly number[] = [1]): { node: Bench; chunk: ChunkRequest } {
  const node = matchedLeader({ start: { index: 5, term: 1 }, log }, [3]);
  const { term } = node.raft;
  node.receive(appendResponse({ term, accepted: false, index: 0 }));
  const [chunk] = node.take().sendChunks;
  assert.ok(chunk !== undefined && chunk.to === 2);
  return { node, chunk };
}

test("E2 a transfer continues after the receiver has crashed and come back", () => {
  const { node, chunk } = leaderSendingSnapshot();
  for (let i = 0; i < 10; i++) {
    node.later(20);
    assert.equal(node.take().sendChunks.length, 0, "no answer, so no next chunk");
  }
  assert.equal(node.peer(2).silent, true);
  const { seq } = node.leader;
  node.receive(appendResponse({ term: 2, seq, index: 0 }));
  const [again] = node.take().sendChunks;
  assert.deepEqual([again?.to, again?.offset], [2, 0], "any answer starts it again");
  assert.ok((again?.seq ?? 0) > chunk.seq);
});

test("E2 a transfer continues after an election timeout, if the same leader is heard again", () => {
  const follower = new Bench({ id: 2, term: 3, config: { preVote: true } });
  const chunk = { from: 1, to: 2, ...COVERS, data: bytesOf("0123456789"), done: false };
  follower.receive(snapshotRequest(chunk));
  assert.equal(only(follower.settle(), "snapshot-response").offset, 10);

  follower.timeout();
  assert.equal(follower.role.kind, "pre-candidate");
  follower.timeout();
  follower.receive(snapshotRequest({ ...chunk, seq: 2, offset: 10 }));

  assert.equal(follower.role.kind, "follower");
  const { keepChunks, send } = follower.take();
  assert.equal(keepChunks[0]?.offset, 10);
  assert.equal(only(send, "snapshot-response").offset, 20);
});

test("E3 the answer that a snapshot is installed counts even if it comes after every timeout", () => {
  const { node, chunk } = leaderSendingSnapshot();
  for (let i = 0; i < 50; i++) {
    node.later(20);
    node.settle();
  }
  const late = { term: 2, seq: chunk.seq, lastIndex: 5, installed: true, matchIndex: 5 };
  node.receive(snapshotResponse(late));
  assert.deepEqual([node.peer(2).match, node.peer(2).flow], [5, "stream"]);
  assert.equal(only(node.settle(), "append-request", 2).entries.length, 1);
});

test("E4 a peer that has installed a snapshot of the leader's whole log is in flow stream", () => {
  const { node, chunk } = leaderSendingSnapshot([]);
  node.receive(
    snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, installed: true, matchIndex: 5 }),
  );
  assert.deepEqual([node.peer(2).flow, node.peer(2).next], ["stream", 6]);
  node.propose("x");
  assert.equal(only(node.settle(), "append-request", 2).prevIndex, 5);
});

test("E4 a transfer ends as soon as the logs match, also because of an append-response", () => {
  const { node } = leaderSendingSnapshot([1, 1]);
  node.receive(appendResponse({ term: 2, seq: node.leader.seq, index: 6 }));
  assert.deepEqual(
    [node.peer(2).flow, node.peer(2).next, node.peer(2).outgoing],
    ["stream", 7, undefined],
  );
});

test("E4 a match before the start of the leader's log doesn't end the transfer", () => {
  const { node } = leaderSendingSnapshot([1, 1]);
  node.receive(appendResponse({ term: 2, seq: node.leader.seq, index: 4 }));
  assert.equal(node.peer(2).flow, "snapshot");
});

test("E4 after installing a snapshot a peer gets the newest one if the log in between is compacted", () => {
  const { node, chunk } = leaderSendingSnapshot([1, 1, 1]);
  for (let i = 0; i < 10; i++) {
    node.later(20);
    node.settle();
  }
  node.propose("x");
  node.settle();
  acknowledge(node, 3);
  node.settle();
  node.step({ kind: "snapshot-taken", index: 8 });
  assert.equal(node.raft.log.startIndex, 8, "the log isn't kept for a silent peer");
  node.settle();
  node.takeEvents();
  node.receive(
    snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, installed: true, matchIndex: 5 }),
  );
  assert.deepEqual(
    node.take().sendChunks.map(({ snapshot, offset }) => [snapshot.index, offset]),
    [[8, 0]],
  );
  assert.deepEqual(node.takeEvents(), [], "it must not be in flow stream in between");
});

test("E4 the log after a snapshot is kept during its transfer, even if there are newer snapshots", () => {
  const { node, chunk } = leaderSendingSnapshot([1, 1, 1]);
  node.propose("x");
  node.take();
  node.persist();
  acknowledge(node, 3);
  node.take();
  node.step({ kind: "applied", index: 9 });
  node.step({ kind: "snapshot-taken", index: 9 });
  assert.deepEqual([node.raft.log.startIndex, node.raft.snapshot?.index], [5, 9]);
  assert.equal(node.take().write, undefined, "nothing is compacted");
  node.receive(
    snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, installed: true, matchIndex: 5 }),
  );
  assert.equal(only(node.settle(), "append-request", 2).entries.length, 4);
});

test("E16 a snapshot that failed its check at the peer isn't sent again if there is a newer one", () => {
  const { node, chunk } = leaderSendingSnapshot([1, 1, 1]);
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 40 }));
  const [last] = node.take().sendChunks;
  assert.equal(last?.offset, 40);
  node.propose("x");
  node.take();
  node.persist();
  acknowledge(node, 3);
  node.take();
  node.step({ kind: "applied", index: 9 });
  node.step({ kind: "snapshot-taken", index: 9 });
  node.receive(snapshotResponse({ term: 2, seq: last.seq, lastIndex: 5, offset: 0 }));
  const again = node
    .take()
    .sendChunks.map(({ to, offset, snapshot }) => [to, offset, snapshot.index]);
  assert.deepEqual(again, [[2, 0, 9]]);
});

test("E16 a peer that starts again gets the same snapshot if there is no newer one", () => {
  const { node, chunk } = leaderSendingSnapshot();
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 40 }));
  const [next] = node.take().sendChunks;
  node.receive(snapshotResponse({ term: 2, seq: next?.seq ?? 0, lastIndex: 5, offset: 0 }));
  const again = node.take().sendChunks.map(({ offset, snapshot }) => [offset, snapshot.index]);
  assert.deepEqual(again, [[0, 5]]);
});

test("E17 the answer to a chunk that is repeated or out of order asks for the right one", () => {
  const node = new Bench({ term: 3 });
  const kept: number[] = [];
  const wanted: number[] = [];
  for (const offset of [0, 0, 4, 2, 0, 2, 4]) {
    node.receive(snapshotRequest({ ...COVERS, offset, data: bytesOf("ab"), done: false }));
    const { keepChunks, send } = node.take();
    kept.push(...keepChunks.map((chunk) => chunk.offset));
    wanted.push(only(send, "snapshot-response").offset);
  }
  assert.deepEqual(kept, [0, 2, 4]);
  assert.deepEqual(wanted, [2, 2, 2, 4, 4, 4, 6]);
});

test("E17 if the last chunk is repeated during the check, only the latest request is answered", () => {
  const node = new Bench({ term: 3 });
  for (const seq of [7, 8, 9]) {
    node.receive(snapshotRequest({ ...COVERS, seq }));
    const { keepChunks, send } = node.take();
    assert.deepEqual([keepChunks.length, send.length], [seq === 7 ? 1 : 0, 0]);
  }
  node.step({ kind: "snapshot-checked", index: 5, term: 2, ok: true });
  assert.equal(only(node.settle(), "snapshot-response").seq, 9);
});

test("E17 an answer to an earlier request of the transfer counts only if it shows progress", () => {
  const { node, chunk } = leaderSendingSnapshot();
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq - 1, lastIndex: 5, offset: 50 }));
  assert.equal(node.take().sendChunks.length, 0);
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 10 }));
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 10 }));
  const [next, ...more] = node.take().sendChunks;
  assert.deepEqual([next?.offset, more.length], [10, 0]);
  for (const offset of [10, 0]) {
    node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset }));
    assert.equal(node.take().sendChunks.length, 0, "a late answer");
  }
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 20 }));
  assert.equal(node.take().sendChunks[0]?.offset, 20, "a chunk that was sent ahead");
});

test("E2 after an unreadable chunk the leader waits retransmitMs, and then sends the newest snapshot", () => {
  const { node } = leaderSendingSnapshot();
  node.step({ kind: "snapshot-unreadable", to: 2, index: 5 });
  assert.equal(node.take().sendChunks.length, 0, "not at once, to avoid a busy loop");
  node.step({ kind: "snapshot-unreadable", to: 2, index: 4 });
  node.step({ kind: "snapshot-unreadable", to: 9, index: 5 });
  for (let i = 0; i < 4; i++) {
    node.later(20);
    node.settle();
  }
  node.receive(appendResponse({ term: 2, seq: node.leader.seq, index: 0 }));
  assert.deepEqual(
    node.take().sendChunks.map(({ to, offset, snapshot }) => [to, offset, snapshot.index]),
    [[2, 0, 5]],
  );
});

test("E2 a report about a chunk of another snapshot changes nothing", () => {
  const { node, chunk } = leaderSendingSnapshot();
  node.step({ kind: "snapshot-unreadable", to: 2, index: 4 });
  node.receive(snapshotResponse({ term: 2, seq: chunk.seq, lastIndex: 5, offset: 10 }));
  assert.equal(node.take().sendChunks[0]?.offset, 10);
});

test("E2 a chunk that the transport reports as lost is sent again at once", () => {
  const { node, chunk } = leaderSendingSnapshot();
  node.step({ kind: "unreachable", peer: 2 });
  const [again] = node.take().sendChunks;
  assert.deepEqual([again?.offset, again?.snapshot.index], [chunk.offset, 5]);
  assert.ok((again?.seq ?? 0) > chunk.seq);
});
