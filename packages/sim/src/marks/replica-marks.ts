/** The marks of the replica: rare situations that a campaign must reach. */

import { type Mark, marksOf } from "./mark.ts";

/** Sorted by name. Each is reported by exactly one line of code. */
export const REPLICA_MARKS: readonly Mark[] = marksOf({
  "apply: a snapshot is skipped for a newer one":
    "The entries between the two are skipped as well.",
  "apply: other work runs between two entries":
    "The time slice ended before the batch did (fault:machine-slow, G10).",
  "disk queue: a snapshot waits for earlier writes":
    "Everything promised before must be on disk when it is installed (H4).",
  "disk queue: a write waits for a snapshot":
    "It builds on the snapshot that is being installed (fault:snapshot-log-gap).",
  "driver: a packet can't be read": "It is dropped and counted.",
  "driver: a snapshot chunk is dropped because the disk is slow":
    "Its sender sends it again. So only a few chunks wait in memory.",
  "driver: the timer is late, and received packets go first":
    "The process was paused, and the leader may have sent something since (fault:process-pause).",
  "forwarding: a command reaches a node that doesn't lead":
    "It ignores it. The sender will hear of the next leader.",
  "forwarding: the leader can't be reached":
    "The command waits until it can. It is certainly not in any log.",
  "forwarding: the leader can't take a command now":
    "Too much is uncommitted, or it is handing over. The command is sent again.",
  "identity: a new directory takes the place of a lost one":
    "The leader has found it at the address of the old one (identity-7).",
  "log: unloaded entries are read again": "The state machine or a follower needs them (space-7).",
  "proposals: a command times out after it was appended": "The outcome is unknown.",
  "proposals: a newer term supersedes a command before its index is applied":
    "Entries of an older leader after a committed entry of a newer one are lost (§5.3).",
  "proposals: a snapshot covers the entry of a command":
    "This node can't know whether the command was committed (E14).",
  "proposals: a snapshot has the answer to a command":
    "This node has skipped its entry, and needn't send it again (sessions-5).",
  "proposals: another leader's entry has the index of a command":
    "The command was certainly not committed.",
  "proposals: refused because the disk or the state machine is slow":
    "A leader accepts no more than it can hold (G8).",
  "proposals: refused because too many are pending": "The limit of this node is reached.",
  "proposals: the session ends, and a command is forgotten":
    "Its entry may have been skipped. Its outcome can no longer be known.",
  "proposals: the session ends, and a command is sent in the next one":
    "It certainly wasn't applied.",
  "reads: the leader changes, or doesn't answer":
    "The reads are part of the next request, which has a new number (reads-6).",
  "recovery: a snapshot covers the damage": "The log then begins after it (fault:bit-rot).",
  "recovery: a torn write is removed": "It was never acknowledged (fault:write-torn).",
  "recovery: an unfinished segment is removed": "A crash came while it was being created.",
  "recovery: damage is recognized and reported":
    "Good records follow bad ones, or a finished segment is bad (fault:bit-rot).",
  "recovery: the newest batch is written again":
    "It can be read, but may never have reached the device (fault:sync-failed).",
  "recovery: the spare of an earlier run is used": "It is long enough.",
  "scrub: a damaged identity is found": "It is written again (fault:bit-rot).",
  "scrub: a damaged segment is found": "A new segment and a snapshot replace it (fault:bit-rot).",
  "sessions: a command is in the log again":
    "It was sent again because its answer seemed lost, and isn't applied again.",
  "sessions: a command is settled before it is applied":
    "Its caller has stopped waiting, and now it will never be applied.",
  "sessions: a leader lets log time pass": "Something is due, or waits in a quiet cluster.",
  "sessions: one ends because it wasn't used": "All nodes end it at the same entry.",
  "snapshots: a checked one is no longer needed":
    "The transfer has ended meanwhile, and the file is removed (E11).",
  "snapshots: a chunk for a peer is gone":
    "A newer snapshot has replaced this one, or the disk fails.",
  "snapshots: a chunk is dropped because its transfer has ended":
    "Another transfer of the same snapshot may already be installed (E12).",
  "snapshots: a damaged one is found at the start": "An older one, or the log, replaces it.",
  "snapshots: a damaged one is found while the node runs":
    "A new one from the state machine replaces it (fault:bit-rot).",
  "snapshots: no space for a local one": "It is retried (fault:disk-full).",
  "snapshots: no space for an incoming one": "It is requested again (fault:disk-full).",
  "space: the older snapshots and their log are given up":
    "The disk is full, and the newest snapshot was just verified (fault:disk-full).",
  "start: a second cluster is set aside": "Its founder joins the first one again (identity-10).",
  "start: damaged data is set aside": "The node joins again as a new one (identity-8).",
  "start: entries are applied without a leader": "The node had applied them before.",
  "start: refused, entries are missing after the snapshot": "STORE_GAP (fault:snapshot-log-gap).",
  "start: the log doesn't fit into memory": "Only its last entry is loaded (space-7).",
  "start: the snapshot is ahead of the log":
    "A crash came between the two. A new log starts after the snapshot (fault:snapshot-log-gap).",
  "start: the snapshot is newer than what the machine has kept":
    "It is restored from the snapshot, like one that keeps nothing.",
  "wal: a write fails and the log stops": "Nothing is acknowledged afterwards (H7).",
  "wal: an old segment is removed": "All its entries are obsolete.",
  "wal: an old segment is reused": "It becomes the spare.",
  "wal: no space for a spare": "The log continues without one.",
  "wal: segments are dropped on a full disk":
    "The record that allows it overtakes the writes that wait (fault:disk-full).",
  "wal: several writes share a sync": "Group commit.",
  "wal: the spare becomes a segment": "Its space was allocated ahead of time.",
  "wal: writes wait for a snapshot that needs the space":
    "Only a snapshot lets the log shrink (fault:disk-full).",
  "wal: writes wait for space on the disk": "The node goes on by itself (fault:disk-full).",
});
