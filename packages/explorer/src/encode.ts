/**
 * Encodes a world as numbers. Two worlds are the same if their codes are equal, so the code has
 * everything that a step can depend on. It leaves out clocks, random state, the numbers of writes
 * and requests, and the ids of the servers.
 */

import type { Entry, Message, NodeId, Raft } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { hearsLeader } from "./move.ts";
import type { RequestOrder } from "./request-order.ts";
import type { Past, ServerState, World } from "./world.ts";

type Role = Raft["role"];
type Leader = Extract<Role, { kind: "leader" }>;

/** New ids of the servers, by their old ids. 0 (no server) stays 0. */
type Labels = readonly number[];

/** One way to renumber the servers. */
export interface Order {
  /** Positions in `world.servers`, in the new order. */
  readonly positions: readonly number[];
  readonly labels: Labels;
  /** Where a server's `Memo` keeps the codes for this order. */
  readonly place: number;
}

export function orderOf(positions: readonly number[], place: number): Order {
  const labels: number[] = [0];
  for (const [label, at] of positions.entries()) labels[at + 1] = label + 1;
  return { positions, labels, place };
}

/** The code of a world after its servers were renumbered by `order`. */
export function encode(world: World, order: Order, requests: RequestOrder): number[] {
  const out: number[] = [];
  for (const at of order.positions) {
    const server = world.servers[at];
    assert(server !== undefined, "encode: no such server");
    out.push(...serverCodes(server, order, requests));
  }
  const { wire, past } = world;
  out.push(wire.length);
  if (wire.length > 0) {
    const codes = wire.map((message) => messageCode(message, order.labels, requests));
    out.push(...codes.sort((a, b) => a - b));
  }
  encodePast(out, past, order.labels);
  return out;
}

function serverCodes(server: ServerState, order: Order, requests: RequestOrder): readonly number[] {
  // The ranks of requests depend on the rest of the world, so codes with ranks are not cached.
  const isCacheable = server.pending.length === 0 && !requests.hasRequestsOf(server.raft.config.id);
  const known = isCacheable ? server.memo.codes[order.place] : undefined;
  if (known !== undefined) return known;
  const out: number[] = [];
  encodeServer(out, server, order, requests);
  if (isCacheable) server.memo.codes[order.place] = out;
  return out;
}

function encodeServer(
  out: number[],
  { raft, disk, pending }: ServerState,
  order: Order,
  requests: RequestOrder,
): void {
  const { labels } = order;
  const { log, inFlight } = raft;
  assert(disk.snapshot === undefined, "encode: no snapshots in scope");
  assert(raft.suspicion === undefined, "encode: no hints in scope");
  const label = (id: NodeId): number => labels[id] ?? 0;
  out.push(
    pack([raft.term, label(raft.vote), log.durable, raft.commit, raft.handed, raft.applied]),
    pack([raft.durableTerm, label(raft.durableVote), raft.writtenTerm, label(raft.writtenVote)]),
    pack([raft.written, disk.hardState.term, label(disk.hardState.vote), pending.length]),
    raft.isElectionOpen ? 1 : 0,
    logCode(log.entries),
    logCode(disk.entries),
  );
  encodeRole(out, raft, order, requests);
  for (const [at, { hardState, truncateFrom, entries, thenSend }] of pending.entries()) {
    const promised = inFlight[at];
    assert(promised !== undefined, "encode: the core does not know a pending write");
    const { last, term, vote } = promised;
    const { term: newTerm, vote: newVote } = hardState ?? { term: 0, vote: 0 };
    out.push(
      pack([
        last,
        term,
        label(vote),
        newTerm,
        label(newVote),
        truncateFrom,
        entries[0]?.index ?? 0,
      ]),
      logCode(entries),
      thenSend.length,
      ...thenSend.map((message) => messageCode(message, labels, requests)).sort((a, b) => a - b),
    );
  }
}

function encodeRole(
  out: number[],
  raft: Raft,
  { labels, positions }: Order,
  requests: RequestOrder,
): void {
  const { role } = raft;
  switch (role.kind) {
    case "follower":
      assert(role.incoming === undefined, "encode: no snapshots in scope");
      out.push(pack([1, labels[role.leader] ?? 0, hearsLeader(raft) ? 1 : 0]));
      break;
    case "pre-candidate":
      out.push(pack([2, role.resends]), setOf(role.granted, labels), setOf(role.refused, labels));
      out.push(setOf(role.votes, labels));
      break;
    case "candidate":
      out.push(pack([3, role.resends]), setOf(role.granted, labels), setOf(role.refused, labels));
      out.push(setOf(role.asked, labels));
      break;
    default:
      out.push(4, role.uncommittedBytes);
      for (const at of positions) encodePeer(out, raft.config.id, role, at + 1, requests);
  }
}

const FLOWS: readonly string[] = ["probe", "stream"];

function encodePeer(
  out: number[],
  leader: NodeId,
  { peers }: Leader,
  id: NodeId,
  requests: RequestOrder,
): void {
  const peer = peers.find((each) => each.id === id);
  if (peer === undefined) return;
  const flow = FLOWS.indexOf(peer.flow);
  const bits = (peer.silent ? 1 : 0) + (peer.commitIndexDueAt === Number.POSITIVE_INFINITY ? 0 : 2);
  const floor = requests.below(leader, id, peer.floorSeq, false);
  const matched = requests.below(leader, id, peer.matchSeq, true);
  const overdue = peer.overdueSeq && 1 + requests.below(leader, id, peer.overdueSeq, false);
  const length = peer.messagesInWindow;
  const { match, next, commitSent } = peer;
  out.push(pack([match, next, flow, bits, floor, matched, overdue, commitSent, length]));
  for (let at = 0; at < length; at++) {
    const rank = requests.inWindow(leader, id, peer.windowSeq[at] ?? 0);
    out.push(pack([rank, peer.windowFirst[at] ?? 0, peer.windowLast[at] ?? 0]));
  }
}

const KINDS: readonly string[] = [
  "vote-request",
  "vote-response",
  "append-request",
  "append-response",
];

function messageCode(message: Message, labels: Labels, requests: RequestOrder): number {
  const { kind, from, to, term } = message;
  const head = [KINDS.indexOf(kind), labels[from] ?? 0, labels[to] ?? 0, term];
  switch (kind) {
    case "vote-request":
      return pack([...head, Number(message.preVote), message.lastIndex, message.lastTerm]);
    case "vote-response":
      head.push(Number(message.preVote) + 2 * Number(message.granted), message.electionTerm);
      return pack(head);
    case "append-request": {
      const { seq, prevIndex, prevTerm, commit, entries } = message;
      // A request without a number gets no response, so it counts as a kind of its own.
      if (seq === 0) head[0] = KINDS.length;
      head.push(requests.of(message), prevIndex, prevTerm, commit, ...entries.map(entryCode));
      return pack(head);
    }
    case "append-response": {
      const { accepted, index, hintTerm } = message;
      return pack([...head, requests.of(message), Number(accepted), index, hintTerm]);
    }
    default:
      assert(false, "encode: no snapshots in scope");
  }
}

function encodePast(out: number[], past: Past, labels: Labels): void {
  // Loops, because `Array.from` and `flatMap` take ten times as long.
  const leaders: number[] = [];
  for (const id of past.leaders) leaders.push(labels[id ?? 0] ?? 0);
  const history = [past.crashes];
  for (const { term, during } of past.committed) history.push(term, during);
  out.push(pack(history), pack(leaders));
}

export function logCode(entries: readonly Entry[]): number {
  return pack(entries.map(entryCode));
}

function entryCode({ term, kind }: Entry): number {
  return term * 2 + (kind === "noop" ? 1 : 0);
}

/** A set of servers as bits. */
function setOf(ids: readonly NodeId[], labels: Labels): number {
  let bits = 0;
  for (const id of ids) bits |= 1 << (labels[id] ?? 0);
  return bits;
}

/** Up to 12 numbers from 0 to 15 as one number. Lists of different lengths never collide. */
function pack(digits: readonly number[]): number {
  assert(digits.length <= 12, "encode: too many digits");
  let code = 1;
  for (const digit of digits) {
    assert(digit >= 0 && digit < 16, "encode: digit outside the scope");
    code = code * 16 + digit;
  }
  return code;
}
