/** Valid states, and ways to break them to see the assertions of the invariants fail. */

import assert from "node:assert/strict";
import { checkState, checkStep, membersOf, type Raft, remember } from "@holdfast/raft";
import { Bench, entryOf, matchedLeader } from "./kit.ts";
import { appendResponse } from "./messages.ts";

export interface Broken {
  readonly message: string;
  readonly scene: () => Bench;
  readonly breakIt: (raft: Raft, node: Bench) => void;
}

export const plain = (): Bench => new Bench({ term: 3, log: [1, 2], commit: 2 });
export const compacted = (): Bench =>
  new Bench({ term: 3, start: { index: 2, term: 1 }, log: [2, 2], commit: 4 });
export const top = (): Bench => matchedLeader({ term: 2, log: [1, 2] });

/** A leader that has committed an entry of its own term. */
export function committed(): Bench {
  const node = matchedLeader({ term: 2, log: [1, 2] });
  node.propose("x");
  node.settle();
  node.receive(appendResponse({ term: node.raft.term, seq: node.leader.seq, index: 3 }));
  assert.equal(node.raft.commit, node.raft.log.lastIndex);
  return node;
}

export function appendMembers({ log, term }: Raft, voters: readonly number[]): void {
  const entry = entryOf(log.lastIndex + 1, term);
  log.push({ ...entry, kind: "members", members: membersOf(voters) });
}

export function assertStateFails({ message, scene, breakIt }: Broken): void {
  const node = scene();
  checkState(node.raft);
  breakIt(node.raft, node);
  assert.throws(() => checkState(node.raft), { code: "RAFT_INVARIANT", message });
}

export function assertStepFails({ message, scene, breakIt }: Broken): void {
  const node = scene();
  const before = remember(node.raft);
  checkStep(before, node.raft);
  breakIt(node.raft, node);
  assert.throws(() => checkStep(before, node.raft), { code: "RAFT_INVARIANT", message });
}
