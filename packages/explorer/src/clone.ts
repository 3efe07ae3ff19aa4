/** Copies a core, so that the explorer can try several inputs from the same state. */

import type { Raft } from "@holdfast/raft";
import { Progress } from "@holdfast/raft";

type Role = Raft["role"];
type Writable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * An independent copy. It shares only values that the core never changes: entries, messages,
 * members, options and snapshot metadata.
 */
export function cloneRaft(raft: Raft): Raft {
  const { outbox } = raft;
  // Field by field: a spread would give the copy another hidden class, and take ten times as long.
  return {
    config: raft.config,
    term: raft.term,
    vote: raft.vote,
    isElectionOpen: raft.isElectionOpen,
    role: cloneRole(raft.role),
    suspicion: raft.suspicion && { ...raft.suspicion },
    losses: raft.losses,
    log: cloneLog(raft.log),
    commit: raft.commit,
    removedAt: raft.removedAt,
    handed: raft.handed,
    applied: raft.applied,
    snapshot: raft.snapshot,
    compactableTo: raft.compactableTo,
    reads: raft.reads.slice(),
    durableTerm: raft.durableTerm,
    durableVote: raft.durableVote,
    writtenTerm: raft.writtenTerm,
    writtenVote: raft.writtenVote,
    written: raft.written,
    inFlight: raft.inFlight.map((write) => ({ ...write })),
    writeSeq: raft.writeSeq,
    now: raft.now,
    random: raft.random,
    outbox: {
      send: outbox.send.slice(),
      afterWrite: outbox.afterWrite.slice(),
      truncateFrom: outbox.truncateFrom,
      snapshot: outbox.snapshot,
      restore: outbox.restore,
      compactTo: outbox.compactTo,
      sendChunks: outbox.sendChunks.slice(),
      keepChunks: outbox.keepChunks.slice(),
      reads: outbox.reads.slice(),
      failedReads: outbox.failedReads.slice(),
      events: outbox.events.slice(),
    },
  };
}

function cloneLog(log: Raft["log"]): Raft["log"] {
  const copy = shallow(log);
  const writable: Writable<Raft["log"]> = copy;
  writable.recent = log.recent.slice();
  writable.configurations = log.configurations.slice();
  return copy;
}

function cloneRole(role: Role): Role {
  switch (role.kind) {
    case "follower":
      return {
        kind: role.kind,
        leader: role.leader,
        heardAt: role.heardAt,
        electionAt: role.electionAt,
        incoming: role.incoming && { ...role.incoming },
      };
    case "pre-candidate":
      return {
        kind: role.kind,
        granted: role.granted.slice(),
        refused: role.refused.slice(),
        votes: role.votes.slice(),
        resends: role.resends,
        electionAt: role.electionAt,
        incoming: role.incoming && { ...role.incoming },
      };
    case "candidate":
      return {
        kind: role.kind,
        granted: role.granted.slice(),
        refused: role.refused.slice(),
        asked: role.asked.slice(),
        resends: role.resends,
        electionAt: role.electionAt,
        forced: role.forced,
      };
    default:
      return {
        kind: role.kind,
        peers: role.peers.map(cloneProgress),
        seq: role.seq,
        firstIndex: role.firstIndex,
        quorumCheckAt: role.quorumCheckAt,
        uncommittedBytes: role.uncommittedBytes,
        time: role.time,
        transfer: role.transfer && { ...role.transfer },
        failedTransferAt: role.failedTransferAt,
        successors: role.successors,
      };
  }
}

function cloneProgress(peer: Progress): Progress {
  // Twice as fast as `shallow`, and most of a search is copying.
  const copy = Object.assign(new Progress(peer.id, peer.next, peer.heardAt), peer);
  const writable: Writable<Progress> = copy;
  writable.outgoing = peer.outgoing && { ...peer.outgoing };
  writable.windowSeq = peer.windowSeq.slice();
  writable.windowFirst = peer.windowFirst.slice();
  writable.windowLast = peer.windowLast.slice();
  writable.windowBytes = peer.windowBytes.slice();
  writable.windowSentAt = peer.windowSentAt.slice();
  return copy;
}

/** A new object with the same fields and methods. */
function shallow<T extends object>(value: T): T {
  return Object.assign(Object.create(Object.getPrototypeOf(value) as object) as T, value);
}
