/** Every reason to refuse a message or input. A refusal must change nothing (paper §5.5). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, membersOf, step } from "@holdfast/raft";
import { Bench, candidate, entriesOf, entryOf, leader, matchedLeader, pictureOf } from "./kit.ts";
import {
  appendRequest,
  appendResponse,
  snapshotRequest,
  snapshotResponse,
  voteRequest,
  voteResponse,
} from "./messages.ts";

const MAX = Number.MAX_SAFE_INTEGER;

const MALFORMED: readonly (readonly [reason: string, ...messages: Message[]])[] = [
  ["message: for another node", appendRequest({ to: 2 })],
  ["message: sender is not a node id", appendRequest({ from: 0 }), appendRequest({ from: 1.5 })],
  ["message: from this node itself", appendRequest({ from: 1 })],
  ["message: invalid term", appendRequest({ term: -1 }), voteRequest({ term: MAX + 1 })],
  [
    "message: term is too far ahead",
    appendRequest({ term: 2 ** 32 + 3 }),
    voteRequest({ term: MAX }),
    voteResponse({ term: MAX, electionTerm: MAX, granted: false }),
  ],
  ["message: unknown kind", { ...appendRequest(), kind: "greeting" } as unknown as Message],
  [
    "vote-request: invalid last entry",
    voteRequest({ lastIndex: -1 }),
    voteRequest({ lastTerm: 0.5 }),
  ],
  ["vote-request: log is ahead of the term", voteRequest({ term: 3, lastTerm: 4 })],
  [
    "vote-request: wrong election term",
    voteRequest({ electionTerm: 2 }),
    voteRequest({ preVote: true, electionTerm: 1 }),
  ],
  ["vote-request: term 0 has no leader", voteRequest({ term: 0 })],
  ["vote-response: invalid election term", voteResponse({ electionTerm: Number.NaN })],
  [
    "vote-response: granted in another term",
    voteResponse({ electionTerm: 2 }),
    voteResponse({ electionTerm: 0 }),
  ],
  ["append-request: term 0 has no leader", appendRequest({ term: 0 })],
  ["append-request: invalid number", appendRequest({ seq: -1 }), appendRequest({ commit: -1 })],
  [
    "append-request: invalid previous entry",
    appendRequest({ prevIndex: -1 }),
    appendRequest({ prevTerm: -1 }),
  ],
  [
    "append-request: previous entry is from a later term",
    appendRequest({ prevIndex: 1, prevTerm: 2 }),
  ],
  [
    "append-request: index 0 and term 0 go together",
    appendRequest({ prevIndex: 1 }),
    appendRequest({ prevTerm: 1 }),
  ],
  [
    "append-request: entries are not contiguous",
    appendRequest({ entries: entriesOf(2, [1]) }),
    appendRequest({ entries: [entryOf(1, 1), entryOf(3, 1)] }),
    appendRequest({ prevIndex: MAX, prevTerm: 1, entries: [entryOf(MAX + 1, 1)] }),
  ],
  [
    "append-request: terms go back",
    appendRequest({ term: 3, entries: entriesOf(1, [3, 2]) }),
    appendRequest({ term: 3, prevIndex: 1, prevTerm: 3, entries: entriesOf(2, [2]) }),
    appendRequest({ entries: entriesOf(1, [0.5]) }),
  ],
  ["append-request: an entry is from a later term", appendRequest({ entries: entriesOf(1, [2]) })],
  ["append-request: an entry of term 0", appendRequest({ entries: entriesOf(1, [0]) })],
  ["append-response: invalid number", appendResponse({ seq: -1 }), appendResponse({ index: 0.1 })],
  ["append-response: invalid hint", appendResponse({ hintTerm: -1 })],
  ["snapshot-request: term 0 has no leader", snapshotRequest({ term: 0 })],
  [
    "snapshot-request: invalid number",
    snapshotRequest({ seq: -1 }),
    snapshotRequest({ offset: -1 }),
  ],
  [
    "snapshot-request: offset is too large",
    snapshotRequest({ offset: MAX, data: Uint8Array.of(1) }),
  ],
  [
    "snapshot-request: covers nothing",
    snapshotRequest({ lastIndex: 0 }),
    snapshotRequest({ lastIndex: -1 }),
  ],
  [
    "snapshot-request: wrong last term",
    snapshotRequest({ lastTerm: 0 }),
    snapshotRequest({ lastTerm: 2 }),
    snapshotRequest({ lastTerm: -1 }),
  ],
  ["snapshot-request: empty chunk", snapshotRequest({ done: false })],
  [
    "snapshot-request: invalid members",
    ...[[], [2, 1], [1, 1], [0], [-1, 2], [1.5]].map((voters) =>
      snapshotRequest({ members: { ...membersOf([]), voters } }),
    ),
  ],
  [
    "snapshot-response: invalid number",
    snapshotResponse({ seq: -1 }),
    snapshotResponse({ offset: -1 }),
  ],
  [
    "snapshot-response: invalid index",
    snapshotResponse({ lastIndex: -1 }),
    snapshotResponse({ matchIndex: -1 }),
  ],
];

for (const [reason, ...messages] of MALFORMED) {
  test(`malformed: '${reason}' is reported and changes nothing`, () => {
    assert.ok(messages.length > 0);
    for (const message of messages) {
      for (const make of [(): Bench => new Bench({ term: 1, log: [1] }), candidate, leader]) {
        const node = make();
        const before = pictureOf(node.raft);
        assert.equal(node.refused(message), `malformed: ${reason}`);
        assert.deepEqual(pictureOf(node.raft), before);
        const { events } = node.take();
        assert.deepEqual(events, [{ kind: "refused-message", from: message.from, why: reason }]);
      }
    }
  });
}

test("malformed: the table has each of the 32 reasons once", () => {
  assert.equal(MALFORMED.length, 32);
  assert.equal(new Set(MALFORMED.map(([reason]) => reason)).size, 32);
});

test("malformed: the default messages are valid, so each message in the table has one fault", () => {
  const sound = [
    voteRequest(),
    voteRequest({ preVote: true, term: 0 }),
    voteResponse(),
    appendRequest({ entries: entriesOf(1, [1]) }),
    appendResponse(),
    snapshotRequest(),
    snapshotResponse(),
  ];
  for (const message of sound) new Bench({ term: 1 }).receive(message);
});

interface Impossible {
  readonly reason: string;
  readonly scene: () => Bench;
  readonly message: Message;
}

const follower = (): Bench => new Bench({ term: 3, log: [1, 1, 2], commit: 2 });
const matched = (): Bench => matchedLeader({ log: [1], voters: 3 }, [2]);

const IMPOSSIBLE: readonly Impossible[] = [
  {
    reason: "append-request: contradicts a committed entry",
    scene: follower,
    message: appendRequest({ term: 3, prevIndex: 2, prevTerm: 2 }),
  },
  {
    reason: "append-request: would truncate a committed entry",
    scene: follower,
    message: appendRequest({ term: 3, prevIndex: 1, prevTerm: 1, entries: entriesOf(2, [3]) }),
  },
  {
    reason: "append: from another leader while leading",
    scene: matched,
    message: appendRequest({ term: 2 }),
  },
  {
    reason: "append: from a second leader of this term",
    scene: follower,
    message: appendRequest({ from: 3, term: 3 }),
  },
  {
    reason: "append: from a second leader of this term",
    scene: follower,
    message: snapshotRequest({ from: 3, term: 3, lastIndex: 9 }),
  },
  {
    reason: "snapshot-request: contradicts a committed entry",
    scene: () => new Bench({ term: 3, log: [1, 1, 2], commit: 3 }),
    message: snapshotRequest({ from: 2, term: 3, lastIndex: 9, lastTerm: 1 }),
  },
  {
    reason: "append-response: answers a request that was never sent",
    scene: matched,
    message: appendResponse({ term: 2, seq: 99 }),
  },
  {
    reason: "append-response: accepts beyond the leader's log",
    scene: matched,
    message: appendResponse({ term: 2, index: 2 }),
  },
  {
    reason: "snapshot-response: answers a request that was never sent",
    scene: matched,
    message: snapshotResponse({ term: 2, seq: 99 }),
  },
  {
    reason: "snapshot-response: matches beyond the leader's log",
    scene: matched,
    message: snapshotResponse({ term: 2, installed: true, matchIndex: 2 }),
  },
];

for (const { reason, scene, message } of IMPOSSIBLE) {
  test(`impossible: '${reason}' refuses the ${message.kind} and changes nothing else`, () => {
    const node = scene();
    const { term, vote, commit } = node.raft;
    const before = structuredClone({ ...node.raft.log });
    const role = node.role.kind;
    assert.equal(node.refused(message), `impossible: ${reason}`);
    assert.deepEqual([node.raft.term, node.raft.vote, node.raft.commit], [term, vote, commit]);
    assert.deepEqual(structuredClone({ ...node.raft.log }), before);
    assert.equal(node.role.kind, role);
    const { send, events } = node.take();
    assert.deepEqual([send.length, events.length], [0, 1]);
  });
}

test("B11 H13 impossible: an answer from a follower that lost acknowledged entries is refused, and match stays", () => {
  const node = matchedLeader({ log: [1, 1] });
  node.later(20);
  node.settle();
  const { seq } = node.leader;
  assert.equal(
    node.refused(appendResponse({ term: 2, seq, accepted: false, index: 1, hintTerm: 1 })),
    "impossible: append-response: the follower lost what it acknowledged",
  );
  assert.equal(node.peer(2).match, 2);
});

test("B11 H13 a leader steps down if all answers are from followers that lost their logs", () => {
  const node = matchedLeader({ log: [1, 1], config: { checkQuorum: true } });
  for (let ms = 0; ms < 1000; ms += 20) {
    node.later(20);
    node.settle();
    if (node.role.kind !== "leader") break;
    const { seq } = node.leader;
    for (const from of [2, 3]) {
      node.refused(appendResponse({ from, term: 2, seq, accepted: false, index: 0, hintTerm: 0 }));
    }
  }
  assert.equal(node.role.kind, "follower");
});

test("impossible: wrong reports from the driver are refused and change nothing", () => {
  const node = new Bench({ log: [1, 1], commit: 1 });
  const reports = [
    [{ kind: "persisted", seq: 7 }, "persisted: there is no such write"],
    [{ kind: "applied", index: 2 }, "applied: beyond the entries to apply"],
    [{ kind: "applied", index: -1 }, "applied: beyond the entries to apply"],
    [{ kind: "applied", index: Number.NaN }, "applied: beyond the entries to apply"],
    [{ kind: "snapshot-taken", index: 2 }, "snapshot-taken: beyond what was applied"],
    [{ kind: "snapshot-taken", index: 0.5 }, "snapshot-taken: beyond what was applied"],
    [{ kind: "snapshot-taken", index: Number.NaN }, "snapshot-taken: beyond what was applied"],
    [{ kind: "persisted", seq: Number.NaN }, "persisted: there is no such write"],
  ] as const;
  for (const [input, detail] of reports) {
    const before = pictureOf(node.raft);
    assert.deepEqual(node.step(input), { ok: false, reason: "impossible", detail });
    assert.deepEqual(pictureOf(node.raft), before);
  }
});

test("propose refuses the whole batch if it is empty, a command is too large, or too much is uncommitted", () => {
  const config = { commandBytesMax: 10, uncommittedBytesMax: 52 };
  const node = matchedLeader({ config });
  const sizes = (...list: number[]): Uint8Array[] => list.map((size) => new Uint8Array(size));
  const attempt = (...list: number[]): string => {
    const result = node.step({ kind: "propose", commands: sizes(...list) });
    return result.ok ? `${result.first}..${result.last}` : `${result.reason}: ${result.detail}`;
  };
  assert.equal(attempt(), "malformed: No command to propose");
  assert.equal(attempt(1, 11), "too-large: The command exceeds commandBytesMax");
  assert.equal(node.raft.log.lastIndex, 0);
  assert.equal(attempt(10, 10), "1..2");
  assert.equal(node.leader.uncommittedBytes, 52);
  const full = "too-much-uncommitted: The leader waits for earlier commands to commit";
  assert.equal(attempt(1), full);
  node.settle();
  node.receive(appendResponse({ seq: node.leader.seq, index: 1 }));
  assert.equal(node.leader.uncommittedBytes, 26);
  assert.equal(attempt(1), "3..3");
});

test("an unknown kind of input throws, because it is a bug in the program", () => {
  const { raft } = new Bench();
  assert.throws(() => step(raft, { kind: "nonsense" } as never, 0), { code: "RAFT_INVARIANT" });
});

test("impossible: an answer to a request that wasn't sent yet is refused", () => {
  for (const make of [appendResponse, snapshotResponse]) {
    const node = matched();
    const { seq } = node.leader;
    assert.match(node.refused(make({ term: 2, seq: seq + 1 })), /was never sent$/);
    node.receive(make({ term: 2, seq }));
  }
});

test("reporting a lower applied index changes nothing", () => {
  const node = new Bench({ log: [1, 1], commit: 2 });
  assert.equal(node.step({ kind: "applied", index: 1 }).ok, true);
  assert.equal(node.raft.applied, 2);
});
