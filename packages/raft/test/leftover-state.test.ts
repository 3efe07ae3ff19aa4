/** The invariants report state that outlasts its term, role or configuration (§5.1, §5.2). */

import { test } from "node:test";
import { checkStep, remember } from "@holdfast/raft";
import {
  appendMembers,
  assertStateFails,
  assertStepFails,
  type Broken,
  committed,
  compacted,
  plain,
} from "./broken-states.ts";
import { Bench, candidate, entryOf, leader } from "./kit.ts";
import { snapshotRequest, voteResponse } from "./messages.ts";

/** A follower of node 2, which it suspects to be down, and from which a snapshot is arriving. */
function receiving(): Bench {
  const node = new Bench({ term: 3, vote: 1, config: { preVote: true } });
  node.receive(snapshotRequest({ term: 3, data: Uint8Array.of(1), done: true }));
  node.step({ kind: "unreachable", peer: 2, isDown: true });
  return node;
}

const STATES: readonly Broken[] = [
  {
    message: "election: open while the log has an entry of its term",
    scene: () => new Bench({ log: [1, 2], vote: 1 }),
    breakIt: (raft) => Object.assign(raft, { isElectionOpen: true }),
  },
  {
    message: "election: open while its winner is known",
    scene: receiving,
    breakIt: (raft) => Object.assign(raft, { isElectionOpen: true }),
  },
  {
    message: "suspicion: of another leader",
    scene: receiving,
    breakIt: ({ role }) => Object.assign(role, { leader: 3 }),
  },
  {
    message: "incoming: a snapshot outlasts its term",
    scene: receiving,
    breakIt: (raft) => Object.assign(raft, { term: 4 }),
  },
  {
    message: "incoming: a check outlasts its follower",
    scene: receiving,
    breakIt: ({ role }) => Object.assign(role, { leader: 0 }),
  },
  {
    message: "state: may compact beyond the snapshot",
    scene: compacted,
    breakIt: (raft) => Object.assign(raft, { compactableTo: 3 }),
  },
  {
    message: "state: a write in flight outlasts a truncation",
    scene: plain,
    breakIt: (raft) =>
      raft.inFlight.push({ seq: 1, last: 3, term: 3, vote: 0, snapshot: 0, since: 0 }),
  },
  {
    message: "leader: a member is no peer",
    scene: committed,
    breakIt: (raft) => appendMembers(raft, [1, 2, 3, 4]),
  },
  {
    message: "leader: a peer has the vote of other members",
    scene: committed,
    breakIt: (raft) => appendMembers(raft, [1, 2]),
  },
  {
    message: "leader: hands over to a node that has lost its vote",
    scene: committed,
    breakIt: (raft, node) => {
      node.step({ kind: "transfer", to: 3 });
      appendMembers(raft, [1, 2]);
    },
  },
];

const STEPS: readonly Broken[] = [
  {
    message: "step: the log changes during an election",
    scene: () => candidate({ term: 1 }),
    breakIt: ({ log }) => log.push(entryOf(1, 1)),
  },
  {
    message: "step: a suspicion outlasts its term",
    scene: receiving,
    breakIt: (raft) => Object.assign(raft, { term: 4 }),
  },
  {
    message: "step: the answers of voters outlast their term",
    scene: () => {
      const node = candidate({ voters: 5 });
      node.receive(voteResponse());
      return node;
    },
    breakIt: (raft) => Object.assign(raft, { term: 4 }),
  },
  {
    message: "step: reads outlast their leadership",
    scene: candidate,
    breakIt: (raft) => {
      raft.role = leader().role;
      raft.reads.push({ id: 1, index: 0, after: 0 });
    },
  },
];

for (const one of STATES) test(`checkState reports '${one.message}'`, () => assertStateFails(one));
for (const one of STEPS) test(`checkStep reports '${one.message}'`, () => assertStepFails(one));

test("a driver with a synchronous disk may check an election timeout and its write as one step", () => {
  const node = new Bench();
  const before = remember(node.raft);
  node.timeout();
  node.settle();
  checkStep(before, node.raft);
});
