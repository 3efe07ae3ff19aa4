/** One action in one world: steps the real core and carries out its effects. */

import {
  assert,
  type Entry,
  type Input,
  InvariantError,
  type Message,
  type Raft,
  type RaftEvent,
  step,
} from "@holdfast/raft";
import { cloneRaft } from "./clone.ts";
import {
  brokenIn,
  brokenPromise,
  type Invariant,
  secondEntry,
  secondLeader,
  type Violation,
} from "./invariants.ts";
import type { Action } from "./move.ts";
import { COMMAND, HEARTBEAT_MS, type Scope } from "./scope.ts";
import { type Core, Server } from "./server.ts";
import { type Past, stateOf, type World } from "./world.ts";

/** The rules of a search. */
export interface Rules {
  readonly scope: Scope;
  readonly core: Core;
  /** Invariants that may be broken, to see what else a bug leads to. */
  readonly ignored: readonly Invariant[];
}

/** The outcome of an action. */
export interface Turn {
  /** Without the messages in `sent`: the caller decides which of them are lost. */
  readonly world: World;
  readonly sent: readonly Message[];
  readonly events: readonly RaftEvent[];
  readonly violation: Violation | undefined;
}

/** A turn in progress: a copy of the server that acts, and what came of the action so far. */
interface Draft {
  readonly rules: Rules;
  readonly server: Server;
  readonly sent: Message[];
  readonly events: RaftEvent[];
  past: Past;
  violation: Violation | undefined;
}

/** Carries out `action`. The result may be outside the scope: see {@link isWithin}. */
export function perform(world: World, action: Action, rules: Rules): Turn {
  const message = action.kind === "deliver" ? world.wire[action.target] : undefined;
  const at = (message?.to ?? action.target) - 1;
  const before = world.servers[at];
  assert(before !== undefined, "explore: no such server");
  assert(action.kind !== "deliver" || message !== undefined, "explore: no such message");
  const { raft, disk, pending } = before;
  const server = new Server(cloneRaft(raft), disk, pending.slice(), rules.core);
  const { past } = world;
  const draft: Draft = { rules, server, sent: [], events: [], past, violation: undefined };
  try {
    act(draft, action, message);
  } catch (error) {
    if (!(error instanceof InvariantError)) throw error;
    report(draft, { invariant: "core", detail: error.message });
  }
  const wire =
    message !== undefined && action.detail === 0
      ? world.wire.filter((_, index) => index !== action.target)
      : world.wire;
  const after = { servers: world.servers.with(at, stateOf(server)), wire, past: draft.past };
  const found = brokenIn(after);
  if (found !== undefined) report(draft, found);
  return { world: after, sent: draft.sent, events: draft.events, violation: draft.violation };
}

/** Whether terms, logs and pending writes are within the limits of the scope. */
export function isWithin({ servers }: World, scope: Scope): boolean {
  return servers.every(
    ({ raft, pending }) =>
      raft.term <= scope.termMax &&
      raft.log.lastIndex <= scope.entriesMax &&
      pending.length <= scope.writesMax,
  );
}

function report(draft: Draft, violation: Violation): void {
  if (!draft.rules.ignored.includes(violation.invariant)) draft.violation ??= violation;
}

function act(draft: Draft, action: Action, message: Message | undefined): void {
  const { raft } = draft.server;
  const { kind, detail } = action;
  if (kind === "persist") persist(draft);
  else if (kind === "crash") crash(draft, detail);
  // Only the clock moves: no timer is due yet.
  else if (kind === "quiet") raft.now += raft.config.electionTimeoutMs;
  else if (kind === "propose") feed(draft, { kind, commands: [COMMAND] }, raft.now);
  else if (kind === "unreachable") feed(draft, { kind, peer: detail }, raft.now);
  else if (message !== undefined) feed(draft, { kind: "received", message }, raft.now);
  else feed(draft, { kind: "tick" }, whenDue(raft, kind));
}

/** The time at which this timer has expired, and no timer with a longer timeout has. */
function whenDue(raft: Raft, kind: Action["kind"]): number {
  const { role, config, now } = raft;
  if (role.kind !== "leader") return role.electionAt;
  if (kind === "lose-quorum") return now + config.electionTimeoutMaxMs;
  let due = now;
  for (const peer of role.peers) {
    const lastSentAt = peer.windowSentAt.at(-1);
    const giveUpFrom = lastSentAt === undefined ? 0 : Math.max(lastSentAt, peer.windowMovedAt);
    const since = kind === "give-up" ? giveUpFrom : peer.sentAt;
    const wait = kind === "give-up" ? config.retransmitMs : HEARTBEAT_MS;
    due = Math.max(due, since + wait);
  }
  return due;
}

/** Steps one input and carries out its effects, like a driver with nothing else in its queue. */
function feed(draft: Draft, input: Input, now: number): void {
  const { server, rules } = draft;
  server.step(input, now);
  const effects = server.take();
  for (const event of effects.events) observe(draft, event);
  send(draft, effects.send);
  for (const entry of effects.apply) commit(draft, entry);
  const { raft, pending } = server;
  if (effects.apply.length > 0) step(raft, { kind: "applied", index: raft.handed }, raft.now);
  if (pending.length > 0 && rules.scope.writesMax === 0) persist(draft);
}

/** Completes the oldest write: its messages leave, then the core learns of it. */
function persist(draft: Draft): void {
  const { server } = draft;
  const { seq, thenSend } = server.completeWrite();
  send(draft, thenSend);
  feed(draft, { kind: "persisted", seq }, server.raft.now);
}

/** Crashes and restarts a server. The `kept` oldest pending writes are on its disk. */
function crash(draft: Draft, kept: number): void {
  draft.server.crash(kept);
  draft.server.restart(1, 0);
  draft.past = { ...draft.past, crashes: draft.past.crashes + 1 };
}

function send(draft: Draft, messages: readonly Message[]): void {
  for (const message of messages) {
    draft.sent.push(message);
    const broken = brokenPromise(message, draft.server);
    if (broken !== undefined) report(draft, broken);
  }
}

function observe(draft: Draft, event: RaftEvent): void {
  draft.events.push(event);
  if (event.kind !== "became-leader") return;
  const { id } = draft.server.raft.config;
  const second = secondLeader(draft.past, id, event);
  if (second !== undefined) report(draft, second);
  const leaders = draft.past.leaders.slice();
  leaders[event.term] = id;
  draft.past = { ...draft.past, leaders };
}

function commit(draft: Draft, entry: Entry): void {
  const { past, server } = draft;
  const { config, term: during } = server.raft;
  const second = secondEntry(past, config.id, entry);
  if (second !== undefined) report(draft, second);
  if (past.committed[entry.index - 1] !== undefined) return;
  draft.past = { ...past, committed: [...past.committed, { term: entry.term, during }] };
}
