/** Windows, limits and silent peers: G1 to G7 of the catalogue (thesis §10.2.1). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { deadlineOf } from "@holdfast/raft";
import { acknowledge, leader, matchedLeader } from "./kit.ts";
import { appendRequest, appendResponse, only, pick } from "./messages.ts";
import { Run } from "./schedule.ts";

test("G1 the bytes in flight return to zero after an answer, refusal, loss, timeout or snapshot", () => {
  for (const end of ["answer", "refusal", "loss", "silence", "snapshot"] as const) {
    const node = matchedLeader({ voters: 3, log: [1], config: { windowBytes: 10_000 } });
    node.propose("a", "b");
    node.settle();
    const peer = node.peer(2);
    assert.equal(peer.bytesInWindow, 34);
    const [seq = 0] = peer.windowSeq;
    if (end === "answer") acknowledge(node, 2);
    else if (end === "refusal") {
      node.receive(appendResponse({ term: 2, seq, accepted: false, index: 1, hintTerm: 1 }));
    } else if (end === "loss") node.step({ kind: "unreachable", peer: 2 });
    else if (end === "silence") node.later(50);
    else {
      acknowledge(node, 3);
      node.settle();
      node.step({ kind: "snapshot-taken", index: 3 });
      node.later(50);
      node.take();
      assert.equal(peer.flow, "snapshot");
    }
    assert.equal(peer.bytesInWindow, 0, end);
    // After the timeout only a probe without entries is in flight.
    assert.equal(peer.messagesInWindow, end === "silence" ? 1 : 0, end);
  }
});

test("G2 the uncommitted bytes return to zero when entries are committed, and start at zero for each leader", () => {
  const config = { uncommittedBytesMax: 40 };
  const node = matchedLeader({ voters: 3, config });
  node.propose("a", "b", "c");
  assert.equal(node.leader.uncommittedBytes, 51);
  assert.equal(node.propose("d").ok, false);
  node.settle();
  acknowledge(node, 2, 2);
  assert.equal(node.leader.uncommittedBytes, 17);
  node.receive(appendRequest({ from: 3, term: 5, prevIndex: 3, prevTerm: 1 }));
  node.settle();
  node.timeout();
  node.settle();
  node.receive({
    kind: "vote-response",
    from: 3,
    to: 1,
    term: 6,
    preVote: false,
    electionTerm: 6,
    granted: true,
    removedAt: 0,
  });
  assert.equal(node.leader.uncommittedBytes, 0, "entries of earlier terms don't count");
  node.propose("e");
  node.settle();
  acknowledge(node, 2);
  assert.deepEqual([node.raft.commit, node.leader.uncommittedBytes], [4, 0]);
});

test("G3 a window full of lost requests opens again when the peer answers a heartbeat", () => {
  const node = matchedLeader({ voters: 2, config: { windowMessages: 2 } });
  for (const text of ["a", "b", "c"]) {
    node.propose(text);
    node.settle();
  }
  assert.equal(node.peer(2).messagesInWindow, 2);
  node.later(50);
  node.settle();
  node.later(20);
  const beat = only(node.settle(), "append-request");
  node.receive(appendResponse({ seq: beat.seq, index: beat.prevIndex }));
  const again = only(node.settle(), "append-request");
  assert.deepEqual([again.prevIndex, again.entries.length], [0, 3]);
});

test("G3 G7 requests don't count as lost until the peer has made no progress for retransmitMs", () => {
  const node = matchedLeader({ voters: 2, config: { windowMessages: 2 } });
  node.propose("a");
  node.settle();
  node.later(30);
  node.propose("b");
  node.settle();
  const [first = 0] = node.peer(2).windowSeq;
  node.later(19);
  node.receive(appendResponse({ seq: first, index: 1 }));
  node.later(49);
  assert.deepEqual([node.peer(2).flow, node.peer(2).messagesInWindow], ["stream", 1]);
  node.later(1);
  assert.equal(node.peer(2).flow, "probe");
});

test("G7 after a timeout, entries wait until the last request in flight or a later one is answered", () => {
  for (const last of ["request", "heartbeat"]) {
    const node = matchedLeader({ voters: 2, config: { messageBytesMax: 33 } });
    for (const text of ["a", "b"]) {
      node.propose(text);
      node.settle();
    }
    const [first = 0, second = 0] = node.peer(2).windowSeq;
    node.later(50);
    const beat = only(node.settle(), "append-request");
    // The heartbeat times out too. If that counted, a long link would never get entries again.
    node.later(50);
    node.propose("c");
    node.receive(appendResponse({ seq: first, index: 1 }));
    const entriesSent = () => pick(node.settle(), "append-request").flatMap((one) => one.entries);
    assert.deepEqual(entriesSent(), []);

    const isLost = last === "heartbeat";
    node.receive(appendResponse({ seq: isLost ? beat.seq : second, index: isLost ? 0 : 2 }));
    assert.deepEqual(
      entriesSent().map((entry) => entry.index),
      isLost ? [2, 3] : [3],
    );
  }
});

test("G7 entries that fit in one message delay nothing when they time out", () => {
  const node = matchedLeader({ voters: 2 });
  for (const text of ["a", "b"]) {
    node.propose(text);
    node.settle();
  }
  const [first = 0] = node.peer(2).windowSeq;
  node.later(50);
  node.settle();
  node.propose("c");
  node.receive(appendResponse({ seq: first, index: 1 }));
  assert.equal(only(node.settle(), "append-request").entries.at(-1)?.index, 3);
});

test("G4 the refusal of a probe counts although the probe has timed out", () => {
  const node = leader({ voters: 2, log: [1, 1] });
  const [probe = 0] = node.peer(2).windowSeq;
  node.later(50);
  node.settle();
  node.receive(appendResponse({ term: 2, seq: probe, accepted: false, index: 0, hintTerm: 0 }));
  const again = only(node.settle(), "append-request");
  assert.deepEqual([again.prevIndex, again.entries.length], [0, 2]);
});

test("G4 a peer that has all entries and was reported unreachable returns to flow stream after one answer", () => {
  const node = matchedLeader({ voters: 2, log: [1] });
  node.step({ kind: "unreachable", peer: 2 });
  assert.equal(node.peer(2).flow, "probe");
  node.later(20);
  const probe = only(node.settle(), "append-request");
  assert.deepEqual([probe.prevIndex, probe.entries.length], [1, 0]);
  node.receive(appendResponse({ term: 2, seq: probe.seq, index: 1 }));
  assert.equal(node.peer(2).flow, "stream");
});

test("G4 a loss report for a silent peer or an unknown node changes nothing", () => {
  const node = matchedLeader({ voters: 2 });
  node.propose("x");
  node.settle();
  node.later(50);
  node.settle();
  assert.equal(node.peer(2).silent, true);
  node.later(5);
  const due = deadlineOf(node.raft);
  node.step({ kind: "unreachable", peer: 2 });
  node.step({ kind: "unreachable", peer: 7 });
  assert.equal(deadlineOf(node.raft), due, "heartbeats are not delayed");
  assert.deepEqual(node.settle(), []);
});

test("G4 an accepted probe shows where the logs match, and the waiting entries follow", () => {
  const node = leader({ voters: 2, log: [1, 1] });
  node.propose("x", "y");
  node.settle();
  const [probe = 0] = node.peer(2).windowSeq;
  node.receive(appendResponse({ term: 2, seq: probe, index: 2 }));
  assert.deepEqual([node.peer(2).flow, node.peer(2).match], ["stream", 2]);
  assert.equal(pick(node.settle(), "append-request")[0]?.entries.length, 2);
});

test("after random schedules, all windows and uncommitted bytes return to zero once the cluster has recovered", () => {
  for (let seed = 800; seed < 830; seed++) {
    const run = new Run(seed);
    for (let turn = 0; turn < 1000; turn++) run.turn();
    run.heal();
    run.cluster.run(100);
    const [id = 0] = run.cluster.leaders();
    const top = run.cluster.server(id);
    const { peers, uncommittedBytes } = top.leader;
    assert.equal(uncommittedBytes, 0);
    for (const peer of peers) {
      assert.equal(peer.match, top.raft.log.lastIndex, `seed ${seed}`);
      assert.equal(peer.bytesInWindow, 0, `seed ${seed}`);
    }
  }
});

test("G3 an answer completes its request even if the peer accepted only some of the entries", () => {
  const node = matchedLeader({ voters: 2, log: [1, 1] });
  node.propose("x", "y");
  node.settle();
  const [seq = 0] = node.peer(2).windowSeq;
  // A peer whose log starts later confirms what it has committed, and skips the entries.
  node.receive(appendResponse({ term: 2, seq, index: 3 }));
  assert.deepEqual([node.peer(2).match, node.peer(2).messagesInWindow], [3, 0]);
});

test("G5 a lost commit index is sent again when the transport reports the loss", () => {
  const node = matchedLeader({ voters: 2 });
  node.propose("x");
  node.settle();
  acknowledge(node, 2);
  assert.equal(only(node.settle(), "append-request").commit, 1);
  assert.deepEqual(node.settle(), []);
  node.step({ kind: "unreachable", peer: 2 });
  assert.equal(only(node.settle(), "append-request").commit, 1);
});

test("G4 lost entries wait coalesceMs, so a failing transport can't cause a busy loop", () => {
  const node = matchedLeader({ voters: 2, config: { coalesceMs: 5 } });
  node.later(6);
  node.settle();
  acknowledge(node, 2);
  node.later(6);
  node.propose("x");
  node.settle();
  node.later(6);
  node.step({ kind: "unreachable", peer: 2 });
  assert.deepEqual(node.settle(), []);
  const since = node.now;
  node.timeout();
  assert.equal(only(node.settle(), "append-request").entries.length, 1);
  assert.equal(node.now - since, 5);
});

test("G5 a heartbeat carries entries that wait for coalesceMs, however long that is", () => {
  for (const coalesceMs of [20, 30]) {
    const node = matchedLeader({ voters: 2, config: { heartbeatMs: 20, coalesceMs } });
    // A command arrives just after a heartbeat, so it has to wait for coalesceMs.
    do node.timeout();
    while (node.settle().length === 0);
    acknowledge(node, 2);
    const since = node.now;
    const matched = node.raft.log.lastIndex;
    node.propose("x");
    let sent = 0;
    while (sent === 0 && node.now < since + 100) {
      for (const message of node.settle()) {
        if (message.kind === "append-request") sent += message.entries.length;
      }
      acknowledge(node, 2, matched);
      if (sent === 0) node.timeout();
    }
    assert.deepEqual([sent, node.now - since <= 20], [1, true], `coalesceMs ${coalesceMs}`);
  }
});

test("G4 a heartbeat during a probe is not a second probe", () => {
  const node = leader({ voters: 2, log: [1, 1] });
  assert.equal(node.peer(2).messagesInWindow, 1);
  node.later(20);
  const beat = only(node.settle(), "append-request");
  assert.deepEqual([beat.prevIndex, node.peer(2).messagesInWindow], [0, 1]);
});

test("G5 a silent peer gets no commit index before the next heartbeat", () => {
  const node = matchedLeader({ voters: 2 });
  node.propose("x");
  node.settle();
  acknowledge(node, 2);
  node.settle();
  node.step({ kind: "unreachable", peer: 2 });
  assert.equal(node.settle().length, 1);
  for (const [ms, count] of [
    [20, 1],
    [20, 1],
    [10, 0],
    [10, 1],
  ] as const) {
    node.later(ms);
    assert.equal(node.settle().length, count);
  }
  assert.equal(node.peer(2).silent, true);
});
