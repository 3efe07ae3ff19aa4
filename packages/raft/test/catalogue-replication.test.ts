/**
 * Replication and commit: bugs from other implementations, B1 to B20 of the catalogue (paper §5.3,
 * §5.4.2, thesis §10.2.1).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { majorityOf, membersOf } from "@holdfast/raft";
import fc from "fast-check";
import { Cluster } from "./cluster.ts";
import { acknowledge, Bench, entriesOf, leader, matchedLeader, termsOf } from "./kit.ts";
import {
  appendRequest,
  appendResponse,
  only,
  pick,
  snapshotRequest,
  voteRequest,
} from "./messages.ts";

test("B1 Figure 8: an entry of an earlier term can be overwritten, even if a majority has it", () => {
  // (c): S1 leads term 4 and has replicated its entry 2^2 to S2 and S3.
  const s1 = leader({ voters: 5, term: 3, log: [1, 2] });
  for (const id of [2, 3]) acknowledge(s1, id, 2);
  assert.equal(s1.raft.commit, 0);
  // (d): S5 has 2^3. It wins with the votes of servers that have 2^2, and overwrites it.
  const s3 = new Bench({ id: 3, voters: 5, term: 4, log: [1, 2] });
  s3.receive(voteRequest({ from: 5, to: 3, term: 5, lastIndex: 2, lastTerm: 3 }));
  assert.equal(only(s3.settle(), "vote-response").granted, true);
  s3.receive(
    appendRequest({
      from: 5,
      to: 3,
      term: 5,
      prevIndex: 1,
      prevTerm: 1,
      entries: entriesOf(2, [3]),
    }),
  );
  assert.deepEqual(termsOf(s3), [1, 3]);
});

test("B1 Figure 8: once a majority has a later entry of the current term both are committed, and S5 can't win", () => {
  const s1 = leader({ voters: 5, term: 3, log: [1, 2] });
  s1.propose("x");
  s1.settle();
  for (const id of [2, 3]) acknowledge(s1, id, 3);
  assert.equal(s1.raft.commit, 3);
  const s3 = new Bench({ id: 3, voters: 5, term: 4, log: [1, 2, 4] });
  s3.receive(voteRequest({ from: 5, to: 3, term: 5, lastIndex: 2, lastTerm: 3 }));
  assert.equal(only(s3.settle(), "vote-response").granted, false);
});

test("B2 entries that match are neither truncated nor written again", () => {
  const node = new Bench({ log: [1, 1, 1, 1], commit: 3 });
  node.receive(appendRequest({ entries: entriesOf(1, [1, 1, 1, 1]), commit: 3 }));
  const { write, events } = node.take();
  assert.equal(write, undefined);
  assert.deepEqual(
    events.filter((event) => event.kind === "truncated" || event.kind === "appended"),
    [],
  );
});

test("B3 a delayed append doesn't shorten the log", () => {
  const node = new Bench({ term: 1, log: [1, 1] });
  node.receive(appendRequest({ seq: 2, prevIndex: 4, prevTerm: 1, entries: entriesOf(5, [1]) }));
  node.receive(
    appendRequest({ seq: 3, prevIndex: 2, prevTerm: 1, entries: entriesOf(3, [1, 1, 1, 1]) }),
  );
  assert.equal(node.raft.log.lastIndex, 6);
  node.receive(appendRequest({ seq: 1, prevIndex: 2, prevTerm: 1, entries: entriesOf(3, [1]) }));
  node.receive(appendRequest({ seq: 4, prevIndex: 0, entries: [] }));
  assert.equal(node.raft.log.lastIndex, 6);
});

test("B4 a follower commits only entries that the request has shown to match, even if its log is longer", () => {
  const node = new Bench({ term: 3, log: [1, 1, 2, 2, 2, 2] });
  node.receive(
    appendRequest({ term: 3, prevIndex: 1, prevTerm: 1, entries: entriesOf(2, [1]), commit: 6 }),
  );
  assert.equal(node.raft.commit, 2);
  node.receive(appendRequest({ term: 3, prevIndex: 0, commit: 6 }));
  assert.equal(node.raft.commit, 2, "an empty append at 0 shows nothing");
});

test("B5 a compacted previous entry is not a conflict: the append is accepted and truncates nothing", () => {
  const node = new Bench({ start: { index: 100, term: 2 }, log: [2, 2], commit: 101 });
  node.receive(
    appendRequest({
      term: 2,
      prevIndex: 90,
      prevTerm: 1,
      entries: entriesOf(91, [1, 1]),
      commit: 120,
    }),
  );
  const answer = only(node.settle(), "append-response");
  assert.deepEqual([answer.accepted, answer.index], [true, 101], "committed entries always match");
  assert.deepEqual([node.raft.log.lastIndex, node.raft.commit], [102, 101]);
});

test("B5 an append that starts before the log does still adds the entries after it", () => {
  const node = new Bench({ start: { index: 100, term: 2 }, term: 3 });
  const request = { from: 2, to: 1, term: 3, prevIndex: 98, prevTerm: 1 };
  node.receive(appendRequest({ ...request, entries: entriesOf(99, [2, 2, 3]), commit: 101 }));

  const answer = only(node.settle(), "append-response");
  assert.deepEqual([answer.accepted, answer.index], [true, 101]);
  assert.deepEqual([node.raft.log.lastIndex, node.raft.commit], [101, 101]);

  const other = { ...request, entries: entriesOf(99, [2, 3, 3]), commit: 101 };
  assert.match(node.refused(appendRequest(other)), /contradicts a committed entry/);
});

test("B5 a peer that accepted only part of an append gets the rest again, even without a new proposal", () => {
  const node = matchedLeader({ voters: 2 });
  node.propose("a", "b", "c");
  const sent = only(pick(node.settle(), "append-request"), "append-request");
  assert.equal(sent.entries.length, 3);

  node.receive(appendResponse({ seq: sent.seq, index: sent.prevIndex + 1 }));

  const again = only(node.settle(), "append-request");
  assert.deepEqual([again.prevIndex, again.entries.length], [sent.prevIndex + 1, 2]);
});

test("B6 the majority is of the current members, not of those in the options", () => {
  const node = new Bench({ term: 3, voters: 1 });
  node.receive(
    snapshotRequest({ term: 3, lastIndex: 5, lastTerm: 2, members: membersOf([1, 2, 3, 4, 5]) }),
  );
  node.take();
  node.step({ kind: "snapshot-checked", index: 5, term: 2, ok: true });
  node.settle();
  node.timeout();
  assert.equal(pick(node.settle(), "vote-request").length, 4);
  assert.equal(node.role.kind, "candidate", "one vote of five isn't enough");
});

test("B7 a majority is the smallest number above half, for 1 to 9 servers", () => {
  assert.deepEqual([1, 2, 3, 4, 5, 6, 7, 8, 9].map(majorityOf), [1, 2, 2, 3, 3, 4, 4, 5, 5]);
});

test("B8 the commit index is what plain sorting gives, for any order of acknowledgements and 1 to 9 servers", () => {
  const scene = fc.integer({ min: 1, max: 9 }).chain((voters) => {
    const ack = fc.tuple(fc.integer({ min: 1, max: voters }), fc.integer({ min: 0, max: 8 }));
    return fc.tuple(fc.constant(voters), fc.array(ack, { maxLength: 40 }));
  });
  fc.assert(
    fc.property(scene, ([voters, acks]) => {
      const node = matchedLeader({ voters });
      node.propose("1", "2", "3", "4", "5", "6", "7", "8");
      node.take();
      const held = Array<number>(voters).fill(0);
      for (const [id, index] of acks) {
        if (id === 1) node.persist();
        else acknowledge(node, id, index);
        held[id - 1] = Math.max(held[id - 1] ?? 0, id === 1 ? 8 : index);
        const sorted = [...held].sort((a, b) => b - a);
        assert.equal(node.raft.commit, sorted[majorityOf(voters) - 1]);
      }
    }),
    { seed: 8, numRuns: 300 },
  );
});

test("B9 a single server commits only entries that are on its disk", () => {
  const node = matchedLeader({ voters: 1 });
  node.propose("x");
  const { apply } = node.take();
  assert.deepEqual([apply, node.raft.commit], [[], 0]);
  node.persist();
  assert.deepEqual(node.take().apply, node.raft.log.entries);
});

test("B10 acceptances out of order never lower match or next", () => {
  const node = matchedLeader({ voters: 3 });
  for (const text of ["a", "b", "c"]) {
    node.propose(text);
    node.settle();
  }
  const seqs = [...node.peer(2).windowSeq];
  for (const [at, match] of [
    [2, 3],
    [0, 3],
    [1, 3],
  ] as const) {
    node.receive(appendResponse({ seq: seqs[at] ?? 0, index: at + 1 }));
    assert.deepEqual([node.peer(2).match, node.peer(2).next], [match, 4]);
  }
});

test("B11 an acknowledgement from an earlier leadership doesn't count in a later one", () => {
  const node = leader({ term: 1, log: [1] });
  node.propose("x");
  node.settle();
  node.receive(appendRequest({ from: 3, term: 5, prevIndex: 1, prevTerm: 1 }));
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
  node.settle();
  node.receive(appendResponse({ from: 2, term: 2, seq: 1, index: 2 }));
  assert.equal(node.peer(2).match, 0);
  assert.equal(node.raft.commit, 0);
});

test("B12 a late refusal of an overtaken request doesn't move next back", () => {
  const node = leader({ voters: 2, term: 1, log: [1, 1, 1, 1] });
  const first = node.leader.seq;
  node.receive(appendResponse({ term: 2, seq: first, accepted: false, index: 2, hintTerm: 1 }));
  const retry = only(node.settle(), "append-request");
  assert.deepEqual([retry.prevIndex, retry.entries.length], [2, 2]);
  node.receive(appendResponse({ term: 2, seq: first, accepted: false, index: 0 }));
  assert.equal(node.peer(2).next, 5, "the same answer again is outdated");
  node.receive(appendResponse({ term: 2, seq: retry.seq, index: 4 }));
  node.receive(appendResponse({ term: 2, seq: retry.seq, accepted: false, index: 4, hintTerm: 1 }));
  assert.deepEqual([node.peer(2).match, node.peer(2).next], [4, 5]);
});

test("B12 a heartbeat to a peer that lags refers only to entries that are known to match", () => {
  const node = matchedLeader({ voters: 2, log: [1, 1] });
  node.propose("x");
  node.settle();
  node.later(20);
  const beat = only(node.settle(), "append-request");
  assert.deepEqual([beat.prevIndex, beat.prevTerm, beat.entries.length], [2, 1, 0]);
});

for (const length of [100, 10_000]) {
  test(`B13 the leader skips ${length} divergent entries with one refusal per term`, () => {
    for (const terms of [1, 7]) {
      const log = [
        1,
        ...Array.from({ length }, (_, i) => 2 + Math.floor((i * terms) / length) * 2),
      ];
      const top = leader({
        voters: 2,
        term: 40,
        log: [1, ...log.slice(1).map((term) => term + 1)],
      });
      const follower = new Bench({ id: 2, voters: 2, term: 40, log });
      let refusals = 0;
      for (let round = 0; round < 40 && top.peer(2).match < log.length; round++) {
        top.later(20);
        for (const message of top.settle()) follower.receive(message);
        for (const answer of follower.settle()) {
          if (answer.kind === "append-response" && !answer.accepted) refusals++;
          top.receive(answer);
        }
      }
      assert.equal(top.peer(2).match, log.length);
      assert.ok(refusals <= terms + 1, `${refusals} refusals for ${terms} terms`);
      assert.deepEqual(termsOf(follower), termsOf(top));
    }
  });
}

test("B14 committed entries are applied in order and completely, even if each message has only one", () => {
  const config = { messageBytesMax: 1, windowMessages: 2 };
  const cluster = new Cluster([{ config }, { config }, { config }]);
  const id = cluster.elect();
  for (let i = 0; i < 10; i++) {
    cluster.server(id).propose("a", "b", "c");
    cluster.run(3);
  }
  cluster.run(100);
  for (const node of cluster.servers) {
    const indexes = node.applied.map((entry) => entry.index);
    assert.deepEqual(
      indexes,
      Array.from({ length: 30 }, (_, i) => i + 1),
    );
  }
});

test("B15 late reports about overwritten entries don't make the new ones durable", () => {
  const node = new Bench({ voters: 5, term: 1 });
  for (const [term, from] of [
    [2, 2],
    [3, 3],
    [4, 2],
  ] as const) {
    node.receive(appendRequest({ term, from, entries: entriesOf(1, [term, term]) }));
    node.take();
  }
  assert.equal(node.pending.length, 3);
  const promised: number[] = [];
  for (const durable of [0, 0, 2]) {
    const sent = pick(node.persist(1), "append-response");
    promised.push(...sent.map((answer) => answer.term));
    assert.equal(node.raft.log.durable, durable);
  }
  assert.deepEqual(promised, [2, 3, 4], "each answer has the term in which it was given");
});

test("B16 a single server doesn't stall if writes are reported out of order", () => {
  const node = matchedLeader({ voters: 1 });
  for (const text of ["a", "b"]) {
    node.propose(text);
    node.take();
  }
  const [first, second] = node.pending.splice(0);
  node.step({ kind: "persisted", seq: second?.seq ?? 0 });
  assert.equal(node.raft.commit, 2);
  node.step({ kind: "persisted", seq: first?.seq ?? 0 });
  assert.deepEqual([node.raft.commit, node.raft.log.durable], [2, 2]);
});

test("B17 the entries in a request follow its previous entry without a gap", () => {
  const node = matchedLeader({ voters: 2, log: [1, 1], config: { messageBytesMax: 40 } });
  node.propose("a", "b", "c", "d", "e");
  const requests = pick(node.settle(), "append-request");
  assert.ok(requests.length >= 3);
  for (const { prevIndex, prevTerm, entries } of requests) {
    assert.equal(prevTerm, node.raft.log.termAt(prevIndex));
    for (const [i, entry] of entries.entries()) assert.equal(entry.index, prevIndex + 1 + i);
  }
});

test("B18 a peer whose match is compacted gets a snapshot, and the leader doesn't invent a term for it", () => {
  const node = matchedLeader({ voters: 3, log: [1, 1, 1] });
  node.propose("x", "y");
  node.settle();
  acknowledge(node, 3);
  node.settle();
  node.step({ kind: "snapshot-taken", index: 5 });
  assert.ok(node.peer(2).match < node.raft.log.startIndex);
  node.later(50);
  const { send, sendChunks } = node.take();
  const beat = only(send, "append-request", 2);
  assert.deepEqual([beat.prevIndex, beat.prevTerm, beat.entries.length], [0, 0, 0]);
  assert.equal(sendChunks.length, 0, "a silent peer must answer first");
  node.receive(appendResponse({ term: 2, seq: beat.seq, index: 0 }));
  assert.deepEqual(
    node.take().sendChunks.map(({ to, snapshot }) => [to, snapshot.index]),
    [[2, 5]],
  );
});

test("B19 when the write of an earlier snapshot completes, a later one isn't durable yet", () => {
  const node = new Bench({ term: 3 });
  for (const index of [10, 20]) {
    node.receive(snapshotRequest({ term: 3, seq: index, lastIndex: index, lastTerm: 3 }));
    node.take();
    node.step({ kind: "snapshot-checked", index, term: 3, ok: true });
    node.take();
  }
  const first = pick(node.persist(1), "snapshot-response");
  assert.deepEqual([first[0]?.matchIndex, node.raft.log.durable], [10, 0]);
  const second = pick(node.persist(1), "snapshot-response");
  assert.deepEqual([second[0]?.matchIndex, node.raft.log.durable], [20, 20]);
});

test("B20 a leader that steps down keeps its entries until the new leader's conflict with them", () => {
  const node = matchedLeader({ term: 1, log: [1] });
  node.propose("x", "y");
  node.settle();
  node.receive(appendRequest({ from: 3, term: 5, prevIndex: 1, prevTerm: 1, commit: 1 }));
  assert.deepEqual(
    termsOf(node),
    [1, 2, 2],
    "an empty append from the new leader truncates nothing",
  );
  node.receive(
    appendRequest({
      from: 3,
      term: 5,
      prevIndex: 2,
      prevTerm: 2,
      entries: entriesOf(3, [5]),
      commit: 2,
    }),
  );
  assert.deepEqual(termsOf(node), [1, 2, 5]);
  assert.equal(node.raft.commit, 2);
});

test("B12 a refusal that was sent before the previous request arrived doesn't mean a lost log", () => {
  const node = matchedLeader({ voters: 2 });
  for (const text of ["a", "b"]) {
    node.propose(text);
    node.settle();
  }
  const [first = 0, second = 0] = node.peer(2).windowSeq;
  // The second request arrived first and was refused. Then the first was accepted.
  node.receive(appendResponse({ seq: first, index: 1 }));
  node.receive(appendResponse({ seq: second, accepted: false, index: 0 }));
  assert.deepEqual([node.peer(2).match, node.peer(2).next], [1, 2]);
  const again = only(node.settle(), "append-request");
  assert.deepEqual([again.prevIndex, again.entries.length], [1, 1]);
});
