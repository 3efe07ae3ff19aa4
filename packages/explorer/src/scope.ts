/** The scope of a search, and the configuration of the servers in it. */

import {
  assert,
  makeConfig,
  membersOf,
  type NodeId,
  type RaftConfig,
  type Term,
} from "@holdfast/raft";

/** The limits of a search. It covers everything within them and nothing outside. */
export interface Scope {
  /** Servers of the cluster, 1 to 5. */
  readonly voters: number;
  /** Highest term that a server may enter, 1 to 7. */
  readonly termMax: Term;
  /** Longest log, in entries, 0 to 4. */
  readonly entriesMax: number;
  /** Messages in flight at once, 0 to 8. Any that exceed the limit are lost. */
  readonly messagesMax: number;
  /** Pending writes of a server, 0 to 4. With 0, each write is on disk at once. */
  readonly writesMax: number;
  /** Crashes in one history, 0 to 15. Servers restart at once: a slow restart looks like loss. */
  readonly crashesMax: number;
  /** A message may arrive more than once. */
  readonly duplicates: boolean;
  /** Messages that may be late. All others arrive before anything else happens, or never. */
  readonly delays: "all" | "requests" | "none";
  /** The heartbeat timer of a leader may fire at any time. */
  readonly heartbeats: boolean;
  /** The retransmission timer of a leader may fire at any time. */
  readonly timeouts: boolean;
  /** The transport may report a peer as unreachable at any time. */
  readonly reports: boolean;
  /** Clients propose commands. Without them, the only entries are no-ops. */
  readonly proposals: boolean;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly noop: boolean;
  /** Entries per append-request, 1 to 4. */
  readonly batchMax: number;
  /** Unanswered append-requests with entries per peer, 1 to 4. */
  readonly windowMessages: number;
}

/** Two servers, two terms, one entry: a complete search takes less than a second. */
export const SMALLEST: Scope = {
  voters: 2,
  termMax: 2,
  entriesMax: 1,
  messagesMax: 2,
  writesMax: 0,
  crashesMax: 0,
  duplicates: false,
  delays: "all",
  heartbeats: false,
  timeouts: false,
  reports: true,
  proposals: true,
  preVote: false,
  checkQuorum: false,
  noop: false,
  batchMax: 4,
  windowMessages: 2,
};

/** Throws `InvariantError` if a field is out of range: larger states don't fit their encoding. */
export function checkScope(scope: Scope): void {
  assert(isWhole(scope.voters, 1, 5), "scope: voters must be 1 to 5");
  assert(isWhole(scope.termMax, 1, 7), "scope: termMax must be 1 to 7");
  assert(isWhole(scope.entriesMax, 0, 4), "scope: entriesMax must be 0 to 4");
  assert(isWhole(scope.messagesMax, 0, 8), "scope: messagesMax must be 0 to 8");
  assert(isWhole(scope.writesMax, 0, 4), "scope: writesMax must be 0 to 4");
  assert(isWhole(scope.crashesMax, 0, 15), "scope: crashesMax must be 0 to 15");
  assert(isWhole(scope.batchMax, 1, 4), "scope: batchMax must be 1 to 4");
  assert(isWhole(scope.windowMessages, 1, 4), "scope: windowMessages must be 1 to 4");
}

function isWhole(value: number, from: number, to: number): boolean {
  return Number.isInteger(value) && value >= from && value <= to;
}

/** All commands have the same length, so that limits in bytes are limits in entries. */
export const COMMAND: Uint8Array = Uint8Array.of(1);
const ENTRY_BYTES = 17;

/**
 * The timeouts are orders of magnitude apart, so in one history short ones never add up to a longer
 * one. The clock then never decides what can happen, and worlds can leave it out.
 */
export const HEARTBEAT_MS = 1;
const RETRANSMIT_MS = 10_000;
const ELECTION_MS = 100_000_000;

/** The configuration of a server in this scope. */
export function configOf(scope: Scope, id: NodeId): RaftConfig {
  const voters = Array.from({ length: scope.voters }, (_, at) => at + 1);
  return makeConfig({
    id,
    members: membersOf(voters),
    electionTimeoutMs: ELECTION_MS,
    electionTimeoutMaxMs: 2 * ELECTION_MS,
    heartbeatMs: HEARTBEAT_MS,
    retransmitMs: RETRANSMIT_MS,
    coalesceMs: 0,
    commitIndexDelayMs: 0,
    preVote: scope.preVote,
    checkQuorum: scope.checkQuorum,
    noop: scope.noop,
    messageBytesMax: scope.batchMax * ENTRY_BYTES,
    windowMessages: scope.windowMessages,
  });
}
