/**
 * The metrics of a node in the text format of Prometheus. Their names are stable:
 * `docs/reference/metrics.md` has the same table, and a test compares the two.
 */

import { CONDITIONS, isDifference } from "@holdfast/member";
import type { Index } from "@holdfast/raft";
import type { ApplicationHost } from "../member/application-host.ts";
import { familyText, type MetricType, type Sample } from "../observing/exposition.ts";
import type { NodeMetrics } from "../observing/node-metrics.ts";
import type { NodeStatus } from "../observing/node-status.ts";

export interface MetricsSource {
  readonly status: NodeStatus;
  readonly metrics: NodeMetrics;
  readonly application?: ApplicationHost | undefined;
  readonly lagAfter: (index: Index) => { readonly bytes: number; readonly ms: number };
}

interface Metric {
  readonly type: MetricType;
  readonly help: string;
  readonly read: (source: MetricsSource) => readonly Sample[];
}

type Traffic = NodeStatus["traffic"][number];

const METRICS: Readonly<Record<string, Metric>> = {
  holdfast_healthy: gauge("1 if the member can be relied on", ({ status }) =>
    Number(status.trouble === undefined),
  ),
  holdfast_condition: {
    type: "gauge",
    help: "1 while the member has the condition with this code",
    read: ({ status }) => {
      const present = new Set<string>(status.conditions?.map(({ code }) => code));
      return Object.keys(CONDITIONS).map((code) => [Number(present.has(code)), `code="${code}"`]);
    },
  },
  holdfast_leader: gauge("1 if the member leads", ({ status }) => Number(status.role === "leader")),
  holdfast_has_leader: gauge("1 if the member knows a leader", ({ status }) =>
    Number(status.leader !== 0),
  ),
  holdfast_spare_voters: {
    type: "gauge",
    help: "How many more voters may fail; exact on the leader, and absent without one",
    read: ({ status: { spareVoters } }) => (spareVoters === undefined ? [] : [[spareVoters]]),
  },
  holdfast_term: gauge("Current term", ({ status }) => status.term),
  holdfast_elections_total: counter(
    "Elections that the member has started",
    ({ metrics }) => metrics.elections,
  ),
  holdfast_leader_changes_total: counter(
    "Leaders that the member has followed, including itself",
    ({ metrics }) => metrics.leaders,
  ),
  holdfast_last_index: gauge("Last entry in the log", ({ status }) => status.lastIndex),
  holdfast_durable_index: gauge("Last entry on the local disk", ({ status }) => status.durable),
  holdfast_commit_index: gauge("Last entry known to be committed", ({ status }) => status.commit),
  holdfast_applied_index: gauge("Last entry applied", ({ status }) => status.applied),
  holdfast_log_bytes: gauge("Size of the log on disk", ({ status }) => status.walBytes),
  holdfast_snapshot_index: gauge(
    "Last entry in the newest snapshot",
    ({ status }) => status.snapshotIndex,
  ),
  holdfast_snapshot_bytes: gauge(
    "Size of the newest snapshot",
    ({ status }) => status.snapshotBytes,
  ),
  holdfast_uses_packs: gauge("1 once the directory has had packs", ({ status }) =>
    Number(status.usesPacks),
  ),
  holdfast_snapshot_received_ratio: {
    type: "gauge",
    help: "Share of the snapshot that is being received; absent if there is none",
    read: ({ status: { snapshotProgress } }) =>
      snapshotProgress?.share === undefined ? [] : [[snapshotProgress.share]],
  },
  holdfast_waiting_proposals: gauge(
    "Proposals without an outcome",
    ({ status }) => status.waitingProposals,
  ),
  holdfast_waiting_bytes: gauge(
    "Memory taken by data that waits for a leader, the disk or the state machine",
    ({ status }) => status.waitingBytes,
  ),
  holdfast_disk_full: gauge("1 while the log has no space", ({ status }) =>
    Number(status.isDiskFull),
  ),
  holdfast_disk_wait_seconds: gauge(
    "Age of the oldest write that is not on disk",
    ({ status }) => status.diskWaitMs / 1000,
  ),
  holdfast_stalls_total: {
    type: "counter",
    help: "Times that the process was blocked or paused, or the clock jumped",
    read: ({ metrics }) =>
      Object.entries(metrics.stalls).map(([kind, times]) => [times, `kind="${kind}"`]),
  },
  holdfast_commands_failed_total: counter(
    "Commands of the application that have thrown",
    ({ application }) => application?.failedCommands ?? 0,
  ),
  holdfast_timers_failing: gauge(
    "Timers whose command has thrown, and that wait for their next try",
    ({ application }) => application?.failingTimers() ?? 0,
  ),
  holdfast_timers_refused_total: counter(
    "Timers whose command has refused",
    ({ application }) => application?.refusedTimers ?? 0,
  ),
  holdfast_idempotency_bytes: gauge(
    "Memory of the records of idempotency keys",
    ({ application }) => application?.idempotency().bytes ?? 0,
  ),
  holdfast_idempotency_quota_bytes: gauge(
    "Bound of that memory; 0 if there is none",
    ({ application }) => application?.idempotency().quotaBytes ?? 0,
  ),
  holdfast_differs: gauge(
    "1 while the member differs from others, or from its own past",
    ({ status }) => Number(status.conditions?.some(isDifference) ?? false),
  ),
  holdfast_adoptions_total: counter(
    "Times that the member has taken the copy of another one",
    ({ application }) => application?.adoptions ?? 0,
  ),
  holdfast_store_bytes: gauge(
    "Size of the store, without history, as the quota counts it",
    ({ application }) => application?.space()?.dataBytes ?? 0,
  ),
  holdfast_store_quota_bytes: gauge(
    "Lowest quota of all members; 0 if there is none",
    ({ application }) => {
      const bytes = application?.space()?.quotaBytes ?? 0;
      return Number.isFinite(bytes) ? bytes : 0;
    },
  ),
  holdfast_store_fixed_bytes: gauge(
    "Part of holdfast_store_bytes that can't leave memory",
    ({ application }) => application?.spaceInMemory()?.dataBytes ?? 0,
  ),
  holdfast_store_fixed_quota_bytes: gauge(
    "Lowest quota of all members for that part; 0 if there is none",
    ({ application }) => {
      const bytes = application?.spaceInMemory()?.quotaBytes ?? 0;
      return Number.isFinite(bytes) ? bytes : 0;
    },
  ),
  holdfast_store_on_disk_bytes: gauge(
    "Size of the values that have left memory, history included",
    ({ application }) => application?.valuesOnDisk().bytes ?? 0,
  ),
  holdfast_store_read_values_total: counter(
    "Values that were read from the disk",
    ({ application }) => application?.valuesOnDisk().read ?? 0,
  ),
  holdfast_store_fetched_values_total: counter(
    "Values that came from another member because the disk couldn't deliver them",
    ({ application }) => application?.valuesOnDisk().fetched ?? 0,
  ),
  holdfast_peer_connected: ofPeers("1 if the member has a connection to the peer", (peer) =>
    Number(peer.sending.append.connected),
  ),
  holdfast_peer_round_trip_seconds: ofPeers(
    "Round trip to the peer; absent if it doesn't answer",
    ({ roundTripMs }) => (roundTripMs === null ? undefined : roundTripMs / 1000),
  ),
  holdfast_peer_ping_seconds: {
    type: "histogram",
    help: "Round trips to the peer, sampled once a second",
    read: ({ metrics }) => Array.from(metrics.pings, ([peer, times]) => [times, `peer="${peer}"`]),
  },
  holdfast_peer_sent_bytes_total: ofPeers(
    "Bytes sent to the peer",
    (peer) => inAllLanes(peer, "sentBytes"),
    "counter",
  ),
  holdfast_peer_received_bytes_total: ofPeers(
    "Bytes received from the peer",
    (peer) => peer.receivedBytes,
    "counter",
  ),
  holdfast_peer_dropped_packets_total: ofPeers(
    "Packets not sent to the peer, for lack of a connection or of space in its queue",
    (peer) => inAllLanes(peer, "droppedPackets"),
    "counter",
  ),
  holdfast_peer_lag_entries: ofFollowers(
    "Entries that the peer doesn't have on disk; only on the leader",
    (match, { status }) => status.lastIndex - match,
  ),
  holdfast_peer_lag_bytes: ofFollowers(
    "Size of these entries, as far as they are in the log",
    (match, { lagAfter }) => lagAfter(match).bytes,
  ),
  holdfast_peer_lag_seconds: ofFollowers(
    "Age of the oldest of these entries",
    (match, { lagAfter }) => lagAfter(match).ms / 1000,
  ),
  holdfast_commit_seconds: {
    type: "histogram",
    help: "Time of an entry on the leader: to its disk, to a majority, and then until it is applied",
    read: ({ metrics }) =>
      Object.entries(metrics.stages.times).map(([stage, times]) => [times, `stage="${stage}"`]),
  },
  holdfast_sync_seconds: {
    type: "histogram",
    help: "Duration of a sync of a file",
    read: ({ metrics }) => [[metrics.syncTimes]],
  },
  holdfast_event_loop_delay_seconds: {
    type: "histogram",
    help: "Delay of the event loop, measured every 0.1 s",
    read: ({ metrics }) => [[metrics.loopDelays]],
  },
};

/** What a worker reports while no member answers. These two raise the alerts for an outage. */
export const NO_MEMBER_METRICS: string = ["holdfast_healthy", "holdfast_has_leader"]
  .map((name) => familyText(name, "gauge", METRICS[name]?.help ?? "", [[0]]))
  .join("");

export function metricsText(source: MetricsSource): string {
  return Object.entries(METRICS)
    .map(([name, { type, help, read }]) => familyText(name, type, help, read(source)))
    .join("");
}

function gauge(help: string, read: (source: MetricsSource) => number): Metric {
  return { type: "gauge", help, read: (source) => [[read(source)]] };
}

function counter(help: string, read: (source: MetricsSource) => number): Metric {
  return { ...gauge(help, read), type: "counter" };
}

/** A sample for each peer for which `read` returns a number. */
function ofPeers(
  help: string,
  read: (peer: Traffic) => number | undefined,
  type: MetricType = "gauge",
): Metric {
  return {
    type,
    help,
    read: ({ status }) =>
      status.traffic.flatMap((peer) => {
        const value = read(peer);
        return value === undefined ? [] : [[value, `peer="${peer.peer}"`] as const];
      }),
  };
}

function inAllLanes({ sending }: Traffic, field: "sentBytes" | "droppedPackets"): number {
  return Object.values(sending).reduce((sum, lane) => sum + lane[field], 0);
}

/** A gauge for each peer of a leader. `match`: the peer has the log on disk up to here. */
function ofFollowers(help: string, read: (match: Index, source: MetricsSource) => number): Metric {
  return {
    type: "gauge",
    help,
    read: (source) =>
      source.status.peers.map(({ id, match }) => [read(match, source), `peer="${id}"`]),
  };
}
