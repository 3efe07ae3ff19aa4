/** Log compaction and InstallSnapshot (paper §7, Fig. 12 and Fig. 13). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { deadlineOf, membersOf } from "@holdfast/raft";
import { Bench, bytesOf, entriesOf, matchedLeader, membersUpTo, termsOf } from "./kit.ts";
import {
  appendRequest,
  appendResponse,
  only,
  pick,
  snapshotRequest,
  snapshotResponse,
} from "./messages.ts";

const COVERS = { lastIndex: 5, lastTerm: 2, term: 3 };

/** Sends a complete snapshot to `node`, and reports that its check succeeded. */
function installed(node: Bench, fields: Parameters<typeof snapshotRequest>[0] = COVERS): void {
  const request = snapshotRequest(fields);
  node.receive(request);
  assert.equal(node.take().keepChunks.length, 1);
  const { lastIndex: index, lastTerm: term } = request;
  node.step({ kind: "snapshot-checked", index, term, ok: true });
}

test("§7 each server compacts the entries that it has applied, and keeps the last index and term", () => {
  const node = new Bench({ log: [1, 1, 2, 2], commit: 3 });
  assert.deepEqual(node.step({ kind: "snapshot-taken", index: 3 }), {
    ok: true,
    first: 0,
    last: 0,
    term: 0,
  });
  const { log, snapshot } = node.raft;
  assert.deepEqual([log.startIndex, log.startTerm, log.lastIndex], [3, 2, 4]);
  assert.deepEqual(snapshot, { index: 3, term: 2, time: 0, members: membersUpTo(3) });
  const { write } = node.take();
  assert.deepEqual([write?.compactTo, write?.compactTerm], [3, 2]);
});

test("§7 entries that aren't applied yet can't be compacted", () => {
  const node = new Bench({ log: [1, 1, 1] });
  node.receive(appendRequest({ prevIndex: 3, prevTerm: 1, commit: 2 }));
  node.take();
  const result = node.step({ kind: "snapshot-taken", index: 2 });
  assert.deepEqual(result, {
    ok: false,
    reason: "impossible",
    detail: "snapshot-taken: beyond what was applied",
  });
  assert.equal(node.raft.log.startIndex, 0);
  node.step({ kind: "applied", index: 2 });
  assert.equal(node.step({ kind: "snapshot-taken", index: 2 }).ok, true);
  assert.equal(node.raft.log.startIndex, 2);
});

test("§7 the log keeps the last trailingEntries before a snapshot", () => {
  const log = [1, 1, 1, 1, 1, 1];
  const node = new Bench({ log, commit: 6, config: { trailingEntries: 2 } });
  node.step({ kind: "snapshot-taken", index: 5 });
  assert.deepEqual([node.raft.log.startIndex, node.raft.snapshot?.index], [3, 5]);
  const all = new Bench({ log, commit: 6, config: { trailingEntries: 50 } });
  all.step({ kind: "snapshot-taken", index: 5 });
  assert.deepEqual([all.raft.log.startIndex, all.take().write], [0, undefined]);
});

test("§7 the consistency check works for the first entry after a snapshot", () => {
  const node = new Bench({ start: { index: 5, term: 2 } });
  node.receive(
    appendRequest({ term: 2, prevIndex: 5, prevTerm: 2, entries: entriesOf(6, [2]), commit: 6 }),
  );
  assert.deepEqual([termsOf(node), node.raft.commit], [[2], 6]);
});

test("§7 a leader sends a snapshot only if the next entry for a peer is compacted", () => {
  for (const [hint, flow] of [
    [4, "probe"],
    [2, "snapshot"],
  ] as const) {
    const node = matchedLeader({ start: { index: 3, term: 1 }, log: [1, 1] }, [3]);
    const { term } = node.raft;
    node.receive(appendResponse({ term, accepted: false, index: hint, hintTerm: 1 }));
    const effects = node.take();
    assert.equal(node.peer(2).flow, flow, `logs may agree at ${hint}`);
    assert.equal(effects.sendChunks.length, flow === "snapshot" ? 1 : 0);
  }
});

test("§7 a snapshot brings the members as of its last entry, which the follower adopts", () => {
  const node = new Bench({ term: 3, voters: 3 });
  installed(node, { ...COVERS, members: membersOf([1, 2, 3, 4, 5]) });
  assert.deepEqual(node.raft.log.members.voters, [1, 2, 3, 4, 5]);
});

test("Fig. 13 InstallSnapshot 1: a request of an earlier term is answered with the current term and ignored", () => {
  const node = new Bench({ term: 4 });
  node.receive(snapshotRequest(COVERS));
  const effects = node.take();
  assert.equal(effects.keepChunks.length, 0);
  const answer = only(effects.send, "snapshot-response");
  assert.deepEqual([answer.term, answer.installed], [4, false]);
});

test("Fig. 13 InstallSnapshot 2-4: chunks are stored in order, and each answer asks for the next offset", () => {
  const node = new Bench({ term: 3 });
  let offset = 0;
  for (const [text, done] of [
    ["abc", false],
    ["de", false],
    ["f", true],
  ] as const) {
    node.receive(
      snapshotRequest({ ...COVERS, seq: offset + 1, offset, data: bytesOf(text), done }),
    );
    const effects = node.take();
    assert.deepEqual(
      effects.keepChunks.map((chunk) => [
        chunk.offset,
        chunk.data,
        chunk.done,
        chunk.snapshot.index,
      ]),
      [[offset, bytesOf(text), done, 5]],
    );
    offset += text.length;
    const answers = pick(effects.send, "snapshot-response");
    assert.deepEqual(
      answers.map((answer) => [answer.offset, answer.installed]),
      done ? [] : [[offset, false]],
    );
  }
});

test("Fig. 13 InstallSnapshot 5: a chunk of another snapshot replaces an incomplete one", () => {
  const node = new Bench({ term: 3 });
  node.receive(snapshotRequest({ ...COVERS, data: bytesOf("abc"), done: false }));
  node.take();
  const newer = { ...COVERS, lastIndex: 9, seq: 2 };
  node.receive(snapshotRequest({ ...newer, offset: 3, data: bytesOf("def"), done: true }));
  const effects = node.take();
  assert.equal(effects.keepChunks.length, 0, "the first chunk is missing");
  assert.equal(only(effects.send, "snapshot-response").offset, 0);
  node.receive(snapshotRequest({ ...newer, data: bytesOf("xyz"), done: true }));
  assert.equal(node.take().keepChunks[0]?.snapshot.index, 9);
  const other = { ...newer, lastTerm: 3, seq: 3 };
  node.receive(snapshotRequest({ ...other, data: bytesOf("uvw"), done: false }));
  assert.deepEqual(node.take().keepChunks[0]?.snapshot.term, 3, "another term is another snapshot");
});

test("Fig. 13 InstallSnapshot 6: if the log has the snapshot's last entry, the entries after it stay", () => {
  const node = new Bench({ term: 3, log: [1, 1, 1, 2, 2, 3] });
  installed(node);
  assert.deepEqual(termsOf(node), [1, 1, 1, 2, 2, 3]);
  assert.equal(node.raft.commit, 5, "the entries that it covers are committed");
  const effects = node.take();
  assert.equal(effects.restore, undefined);
  assert.deepEqual(effects.apply, entriesOf(1, [1, 1, 1, 2, 2]), "they are applied, not restored");
  const answer = only(effects.send, "snapshot-response");
  assert.deepEqual([answer.installed, answer.matchIndex], [true, 5]);
});

test("Fig. 13 InstallSnapshot 7: without that entry the whole log is dropped", () => {
  for (const log of [[1, 1], [1, 1, 1, 1, 1, 3], []]) {
    const node = new Bench({ term: 3, log });
    installed(node);
    assert.deepEqual(termsOf(node), []);
    assert.deepEqual([node.raft.log.startIndex, node.raft.log.startTerm], [5, 2]);
  }
});

test("Fig. 13 InstallSnapshot 8: the state machine loads the snapshot before it applies more entries", () => {
  const node = new Bench({ term: 3, log: [1] });
  installed(node);
  node.receive(
    appendRequest({ term: 3, prevIndex: 5, prevTerm: 2, entries: entriesOf(6, [3]), commit: 6 }),
  );
  const effects = node.take();
  assert.equal(effects.restore?.index, 5);
  assert.deepEqual(effects.apply, entriesOf(6, [3]));
  const { write } = effects;
  assert.equal(write?.snapshot?.index, 5);
  assert.deepEqual(write?.entries, entriesOf(6, [3]));
  assert.equal(write?.truncateFrom, 0);
});

test("Fig. 13 a chunk comes from the leader, so it resets the election timeout", () => {
  const node = new Bench({ term: 3 });
  node.now = 99;
  node.receive(snapshotRequest(COVERS));
  assert.ok(deadlineOf(node.raft) >= 199);
  assert.equal(node.role.kind === "follower" && node.role.leader, 2);
});

test("Fig. 13 a snapshot of committed entries is answered but not installed", () => {
  const node = new Bench({ term: 3, log: [1, 1, 2, 2, 2, 3], commit: 5 });
  node.receive(snapshotRequest(COVERS));
  const effects = node.take();
  assert.deepEqual(
    [effects.keepChunks.length, effects.restore, effects.write],
    [0, undefined, undefined],
  );
  const answer = only(effects.send, "snapshot-response");
  assert.deepEqual([answer.installed, answer.matchIndex, answer.lastIndex], [true, 5, 5]);
});

test("§7 the answer that a snapshot is installed waits until it is on disk (thesis §3.8)", () => {
  const node = new Bench({ term: 3 });
  installed(node);
  const { send, write } = node.take();
  assert.deepEqual(send, []);
  assert.equal(write?.thenSend.length, 1);
  assert.equal(node.raft.log.durable, 0);
  const [answer] = node.persist();
  assert.ok(answer?.kind === "snapshot-response" && answer.installed && answer.matchIndex === 5);
  assert.equal(node.raft.log.durable, 5);
});

test("§7 after a failed check the follower asks for the snapshot from the start", () => {
  const node = new Bench({ term: 3 });
  node.receive(snapshotRequest({ ...COVERS, seq: 4 }));
  node.take();
  node.step({ kind: "snapshot-checked", index: 5, term: 2, ok: false });
  const { send, restore } = node.take();
  const answer = only(send, "snapshot-response");
  assert.deepEqual([answer.installed, answer.offset, answer.seq], [false, 0, 4]);
  assert.deepEqual([restore, node.raft.commit], [undefined, 0]);
  node.receive(snapshotRequest({ ...COVERS, seq: 5 }));
  assert.equal(node.take().keepChunks[0]?.offset, 0);
});

test("Fig. 13 the leader sends one chunk after each answer, and then appends", () => {
  const node = matchedLeader({ start: { index: 5, term: 1 }, log: [1] }, [3]);
  const { term } = node.raft;
  node.receive(appendResponse({ term, accepted: false, index: 0 }));
  const [first] = node.take().sendChunks;
  assert.deepEqual([first?.to, first?.offset, first?.snapshot.index, first?.term], [2, 0, 5, term]);
  assert.equal(node.take().sendChunks.length, 0, "one chunk at a time");
  const seq = first?.seq ?? 0;
  node.receive(snapshotResponse({ term, seq, lastIndex: 5, offset: 100 }));
  const [second] = node.take().sendChunks;
  assert.equal(second?.offset, 100);
  const last = { term, seq: second?.seq ?? 0, lastIndex: 5, installed: true, matchIndex: 5 };
  node.receive(snapshotResponse(last));
  assert.deepEqual([node.peer(2).flow, node.peer(2).match, node.peer(2).next], ["stream", 5, 6]);
  const next = only(node.take().send, "append-request", 2);
  assert.deepEqual([next.prevIndex, next.entries.length], [5, 1]);
});

test("§7 during a transfer the leader sends heartbeats that claim nothing about the log", () => {
  const node = matchedLeader({ start: { index: 5, term: 1 }, log: [1] }, [3]);
  node.receive(appendResponse({ term: 2, accepted: false, index: 0 }));
  node.take();
  node.later(20);
  const beat = only(node.take().send, "append-request", 2);
  assert.deepEqual([beat.prevIndex, beat.prevTerm, beat.entries.length], [0, 0, 0]);
  const follower = new Bench({ id: 2, term: 2, log: [1, 1] });
  follower.receive(beat);
  const answer = only(follower.settle(), "append-response");
  assert.deepEqual([answer.accepted, answer.index, follower.raft.commit], [true, 0, 0]);
});
