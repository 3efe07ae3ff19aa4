/**
 * `hearMarks` of release fc882c7. Most marks of the core and of the replica have been renamed since
 * then, and a program of that release looks them up in `RAFT_MARKS` and `REPLICA_MARKS`.
 */

import { onMark } from "../sometimes.ts";

/** Sets the listener for all marks, which gets their former names. `undefined` removes it. */
export function hearMarks(listener: ((mark: string) => void) | undefined): void {
  onMark(listener && ((mark) => listener(FORMER_NAMES.get(mark) ?? mark)));
}

/** The name that each renamed mark had, by today's name. */
const FORMER_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "commit: a majority has an entry of an earlier term, which must wait":
      "commit: a majority holds an entry of an earlier term, which must wait",
    "commit: before the leader's own write is durable": "commit: without the leader's own disk",
    "commit: entries of earlier terms are committed with a later one":
      "commit: an entry commits those of earlier terms before it",
    "disk: entries are truncated while their write is in flight":
      "disk: the log is cut while the write of the cut part is in flight",
    "election: a candidate hears from the winner": "election: a candidate hears of the winner",
    "election: a candidate's vote for itself is durable after its timeout":
      "election: the own vote is durable after its end",
    "election: a late vote elects a leader": "election: a late vote makes a leader",
    "election: a pre-vote is lost": "election: a trial is lost",
    "election: a vote for an earlier election is ignored":
      "election: an answer to an earlier one is dropped",
    "election: times out": "election: ends without a leader",
    "following: a conflict covers several terms": "following: a conflict over several terms",
    "following: a deposed leader is sent the higher term":
      "following: a deposed leader is told the higher term",
    "following: an append has compacted and new entries":
      "following: an append reaches over the start of the log",
    "following: an append starts before the log does":
      "following: an append begins before the start of the log",
    "following: entries arrive again while their write is in flight":
      "following: entries are repeated while their first write is in flight",
    "following: the commit index is ahead of the matching log":
      "following: commits no further than was proved",
    "leading: a connection breaks with several appends in flight":
      "leading: a connection breaks with appends on it",
    "leading: a proposal is refused while too much is uncommitted":
      "leading: a proposal is refused by the budget",
    "leading: a refusal arrives after a later acceptance":
      "leading: a refusal was overtaken by an acceptance",
    "leading: an append makes a snapshot unnecessary":
      "leading: an append makes a snapshot needless",
    "leading: one refusal skips several entries":
      "leading: one refusal passes over several entries",
    "leading: steps down because it can't reach a majority":
      "leading: steps down for want of a majority",
    "leading: steps down because its disk doesn't respond":
      "leading: steps down for the want of its own disk",
    "leading: steps down with uncommitted entries":
      "leading: steps down with entries not committed",
    "snapshot: a chunk arrives during the check":
      "snapshot: a piece comes while the whole is checked",
    "snapshot: a chunk belongs to an outdated one":
      "snapshot: what a piece belongs to is here already",
    "snapshot: a chunk is lost": "snapshot: a piece is lost on the way",
    "snapshot: a chunk is repeated or out of order":
      "snapshot: a piece is repeated or out of place",
    "snapshot: a local one is outdated": "snapshot: an own one comes too late",
    "snapshot: a received one is damaged": "snapshot: one that arrived is not whole",
    "snapshot: a transfer replaces another":
      "snapshot: another one takes the place of one that is arriving",
    "snapshot: becomes unreadable during a transfer":
      "snapshot: becomes unreadable while it is sent",
    "snapshot: its transfer ends during the check":
      "snapshot: the transfer has ended before it is checked",
    "snapshot: replaces uncommitted entries": "snapshot: takes the place of other entries",
    "snapshot: the log after it is compacted before it is installed":
      "snapshot: the log has gone on when it is installed",
    "snapshot: the log already has what it covers":
      "snapshot: the log holds already what it covers",
    "snapshot: the log is kept for a peer that receives one":
      "snapshot: a transfer holds the log behind it",
    "vote: a higher term is ignored while the leader is alive":
      "vote: a live leader keeps a higher term out",
    "vote: a pre-vote is refused while the leader is alive":
      "vote: a trial is refused because the leader lives",
    "vote: refused because of a vote before a restart":
      "vote: one from before a restart keeps another from it",
    "vote: refused because the candidate's log is behind": "vote: refused to a log that is behind",
    "apply: a snapshot is skipped for a newer one": "apply: a newer snapshot makes one needless",
    "apply: other work runs between two entries":
      "apply: others get their turn between two entries",
    "disk queue: a snapshot waits for earlier writes":
      "disk queue: a snapshot waits for writes before it",
    "disk queue: a write waits for a snapshot": "disk queue: a write waits behind a snapshot",
    "driver: a snapshot chunk is dropped because the disk is slow":
      "driver: a piece of a snapshot is turned away by a slow disk",
    "driver: the timer is late, and received packets go first":
      "driver: the timer is late, and what was received goes first",
    "proposals: a command times out after it was appended":
      "proposals: the time is up with a place in the log",
    "proposals: a newer term supersedes a command before its index is applied":
      "proposals: a newer term ends all hope before the place is reached",
    "proposals: a snapshot covers the entry of a command":
      "proposals: a snapshot takes the place of the entry",
    "proposals: another leader's entry has the index of a command":
      "proposals: another leader's entry stands in the place",
    "proposals: refused because the disk or the state machine is slow":
      "proposals: refused because the own disk or machine is behind",
    "proposals: refused because too many are pending": "proposals: refused because too many wait",
    "recovery: a torn write is removed": "recovery: a torn write is cut from the end",
    "recovery: an unfinished segment is removed": "recovery: a segment that got no name is removed",
    "recovery: damage is recognized and reported":
      "recovery: damage is told from a torn write and refused",
    "recovery: the spare of an earlier run is used":
      "recovery: a spare of an earlier run serves again",
    "snapshots: a checked one is no longer needed":
      "snapshots: one that was checked is not wanted any more",
    "snapshots: a chunk for a peer is gone": "snapshots: a piece that a peer needs is gone",
    "snapshots: a chunk is dropped because its transfer has ended":
      "snapshots: a piece comes to the disk when nobody waits for it",
    "snapshots: a damaged one is found at the start":
      "snapshots: a damaged one is set aside at the start",
    "snapshots: no space for a local one": "snapshots: no room for an own one",
    "snapshots: no space for an incoming one": "snapshots: no room for one that arrives",
    "start: refused, entries are missing after the snapshot":
      "start: refused, entries are missing behind the snapshot",
    "wal: a write fails and the log stops": "wal: fails and stops for good",
    "wal: an old segment is reused": "wal: an old segment is used again",
    "wal: no space for a spare": "wal: no room for a spare",
  }),
);
