/**
 * Messages with default fields, so that a test names only those that matter. By default from node 2
 * to node 1 in term 1.
 */

import assert from "node:assert/strict";
import type {
  AppendRequest,
  AppendResponse,
  Message,
  MessageKind,
  NodeId,
  SnapshotRequest,
  SnapshotResponse,
  VoteRequest,
  VoteResponse,
} from "@holdfast/raft";
import { EMPTY, membersOf } from "@holdfast/raft";

type Of<K extends MessageKind> = Extract<Message, { kind: K }>;
type Fields<K extends MessageKind> = Partial<Omit<Of<K>, "kind">>;

const ENVELOPE = { from: 2, to: 1, term: 1 };

export function voteRequest(fields: Fields<"vote-request"> = {}): VoteRequest {
  const { term = 1, preVote = false } = fields;
  const electionTerm = preVote ? term + 1 : term;
  const log = { lastIndex: 0, lastTerm: 0, forced: false };
  return { kind: "vote-request", ...ENVELOPE, preVote, electionTerm, ...log, ...fields };
}

export function voteResponse(fields: Fields<"vote-response"> = {}): VoteResponse {
  const electionTerm = fields.term ?? 1;
  const answer = { preVote: false, electionTerm, granted: true, removedAt: 0 };
  return { kind: "vote-response", ...ENVELOPE, ...answer, ...fields };
}

export function appendRequest(fields: Fields<"append-request"> = {}): AppendRequest {
  const prev = { prevIndex: 0, prevTerm: 0 };
  return {
    kind: "append-request",
    ...ENVELOPE,
    seq: 1,
    ...prev,
    commit: 0,
    durable: 0,
    entries: [],
    ...fields,
  };
}

export function appendResponse(fields: Fields<"append-response"> = {}): AppendResponse {
  const answer = { seq: 1, accepted: true, index: 0, hintTerm: 0 };
  return { kind: "append-response", ...ENVELOPE, ...answer, ...fields };
}

export function snapshotRequest(fields: Fields<"snapshot-request"> = {}): SnapshotRequest {
  const covers = { lastIndex: 1, lastTerm: 1, lastTime: 0, members: membersOf([1, 2, 3]) };
  const chunk = { offset: 0, data: EMPTY, done: true };
  return { kind: "snapshot-request", ...ENVELOPE, seq: 1, ...covers, ...chunk, ...fields };
}

export function snapshotResponse(fields: Fields<"snapshot-response"> = {}): SnapshotResponse {
  const answer = { seq: 1, lastIndex: 1, offset: 0, installed: false, matchIndex: 0 };
  return { kind: "snapshot-response", ...ENVELOPE, ...answer, ...fields };
}

/** The messages of one kind, to `to` if it is given. */
export function pick<K extends MessageKind>(
  messages: readonly Message[],
  kind: K,
  to?: NodeId,
): readonly Of<K>[] {
  const isWanted = (message: Message): message is Of<K> =>
    message.kind === kind && (to === undefined || message.to === to);
  return messages.filter(isWanted);
}

/** The only message of one kind. Fails if there are none or several. */
export function only<K extends MessageKind>(
  messages: readonly Message[],
  kind: K,
  to?: NodeId,
): Of<K> {
  const found = pick(messages, kind, to);
  assert.equal(found.length, 1, `${found.length} of ${kind}, expected one`);
  return found[0] as Of<K>;
}
