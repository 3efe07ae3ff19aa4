/** The Raft timings of the suite, and the reasons for them. */

import { DEFAULTS, makeConfig, membersOf, type NodeId, type RaftConfig } from "@holdfast/raft";

/**
 * Size of a log segment, in bytes. Small, because the course limits the log that is left after a
 * snapshot.
 */
export const SEGMENT_BYTES = 512;

/**
 * Size of a snapshot chunk, in bytes. The suite's largest snapshot has about 4 KB, so it takes one
 * call.
 */
export const SNAPSHOT_CHUNK_BYTES = 65_536;

/**
 * Longest sync of the simulated disk, in ms, as on a good SSD. So a crash can come between a write
 * and its sync. The course's disk takes no time and loses nothing.
 */
export const SYNC_MS_MAX = 2;

/** The core's options for server `id` of the suite. */
export function courseConfig(id: NodeId, servers: readonly NodeId[]): RaftConfig {
  return makeConfig({
    ...DEFAULTS,
    id,
    members: membersOf(servers),
    // Two heartbeats may be lost before a server campaigns. An election is nearly always over
    // before the harness checks for a leader, which is at least 450 ms after a start or a failure.
    // A shorter timeout gains nothing there, and costs elections where leaders are replaced often
    // (Figure 8).
    electionTimeoutMs: 340,
    electionTimeoutMaxMs: 480,
    // About seven per second. The course allows tens.
    heartbeatMs: 150,
    // Commands that arrive within 16 ms are sent together, and their commit index is sent with the
    // next ones. With 20 ms, the commit index would miss the next check of the harness, which comes
    // every 20 ms. With less, the same work takes more calls.
    coalesceMs: 16,
    commitIndexDelayMs: 16,
    // A call may take 7 s to fail, so requests are sent again after one heartbeat.
    retransmitMs: 150,
    // The course checks indexes, so a leader must not add no-ops.
    noop: false,
    // The course allows 2,000 bytes of log, so only a few entries are kept before a snapshot. They
    // are enough for a follower whose last entries are in flight when the leader compacts its log.
    // A follower that was disconnected mostly needs a snapshot, as part 2D intends.
    trailingEntries: 5,
  });
}
