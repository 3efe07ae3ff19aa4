/** Metrics under etcd's names, for its dashboards and alerts: see `docs/reference/metrics.md`. */

import { familyText, type MetricType } from "@holdfast/node";
import { CLUSTER_VERSION, isLearner, quotaBytesOf, SERVER_VERSION } from "../etcd/standing.ts";
import type { CallCounts } from "../rpc/call-counts.ts";
import type { Method } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { callMetrics } from "./call-metrics.ts";
import { processMetrics } from "./process-metrics.ts";

/** Metrics of the member that mean the same: etcd's name, and what it calls the label `peer`. */
const ALIASES: Readonly<Record<string, readonly [name: string, label?: string]>> = {
  holdfast_has_leader: ["etcd_server_has_leader"],
  holdfast_leader: ["etcd_server_is_leader"],
  holdfast_leader_changes_total: ["etcd_server_leader_changes_seen_total"],
  holdfast_commit_index: ["etcd_server_proposals_committed_total"],
  holdfast_applied_index: ["etcd_server_proposals_applied_total"],
  holdfast_waiting_proposals: ["etcd_server_proposals_pending"],
  holdfast_sync_seconds: ["etcd_disk_wal_fsync_duration_seconds"],
  holdfast_peer_connected: ["etcd_network_active_peers", "Remote"],
  holdfast_peer_sent_bytes_total: ["etcd_network_peer_sent_bytes_total", "To"],
  holdfast_peer_received_bytes_total: ["etcd_network_peer_received_bytes_total", "From"],
  holdfast_peer_dropped_packets_total: ["etcd_network_peer_sent_failures_total", "To"],
  holdfast_peer_ping_seconds: ["etcd_network_peer_round_trip_time_seconds", "To"],
};

/** Without a value, the metric has no sample. */
type Row = readonly [name: string, help: string, value: number | undefined, labels?: string];

/** Those of the member, followed by etcd's, in the text format of Prometheus. */
export function allMetrics(
  service: KvService,
  methods: readonly Method[],
  counts: CallCounts,
): string {
  const own = service.node.metrics();
  const id = service.headerAt(0).memberId.toString(16);
  return [
    own,
    ...own.split(/^(?=# HELP )/m).map((family) => renamed(family, id)),
    ...gaugesOf(service, id).map((row) => rowText("gauge", row)),
    ...countersOf(service, counts).map((row) => rowText("counter", row)),
    callMetrics(methods, counts),
    processMetrics(),
  ].join("");
}

/** Empty if etcd has no such metric. It writes the ids of members in hexadecimal. */
function renamed(family: string, id: string): string {
  const name = family.split(" ", 3)[2] ?? "";
  const [alias, label] = ALIASES[name] ?? [];
  if (alias === undefined) return "";
  const local = label === "Remote" ? `Local="${id}",` : "";
  return family
    .replaceAll(name, alias)
    .replaceAll(/peer="(\d+)"/g, (_, peer) => `${local}${label}="${Number(peer).toString(16)}"`);
}

function gaugesOf(service: KvService, id: string): readonly Row[] {
  const { local: store, quota } = service.store;
  const memoryBytes = store.sizes.heldBytes - store.sizes.onDiskBytes;
  const compacted = Math.max(0, store.compactedRevision);
  return [
    ["etcd_server_is_learner", "1 if the member doesn't vote", Number(isLearner(service))],
    ["etcd_server_id", "Id of the member", 1, `server_id="${id}"`],
    ["etcd_server_version", "Version of the API", 1, `server_version="${SERVER_VERSION}"`],
    ["etcd_cluster_version", "Version of the API", 1, `cluster_version="${CLUSTER_VERSION}"`],
    // etcd's alerts divide the size by the quota. So there is no quota of 0, and the size is the
    // one that the quota limits: with the history, they would fire too early or too late.
    ["etcd_server_quota_backend_bytes", "Lowest quota", quotaBytesOf(service) || undefined],
    ["etcd_mvcc_db_total_size_in_bytes", "Size that counts against the quota", quota.usedBytes],
    ["etcd_mvcc_db_total_size_in_use_in_bytes", "The same", quota.usedBytes],
    ["holdfast_store_memory_bytes", "Memory of the store with its history", memoryBytes],
    ["etcd_debugging_mvcc_keys_total", "Keys that exist", store.sizes.keyCount],
    ["etcd_debugging_mvcc_current_revision", "Revision of the store", store.revision],
    ["etcd_debugging_mvcc_compact_revision", "Revision of the last compaction", compacted],
    ["etcd_debugging_mvcc_watcher_total", "Open watches", service.inspector.watchers.size],
  ];
}

function countersOf({ store }: KvService, counts: CallCounts): readonly Row[] {
  const { operations } = store.local;
  return [
    ["etcd_server_proposals_failed_total", "Writes that failed or timed out", store.failedWrites],
    ["etcd_mvcc_put_total", "Puts applied", operations.puts],
    ["etcd_mvcc_delete_total", "Deletions applied", operations.deletions],
    ["etcd_mvcc_txn_total", "Transactions carried out", operations.txns],
    ["etcd_mvcc_range_total", "Ranges read", operations.ranges],
    ["etcd_network_client_grpc_received_bytes_total", "Size of requests", counts.receivedBytes],
    ["etcd_network_client_grpc_sent_bytes_total", "Size of responses", counts.sentBytes],
  ];
}

function rowText(type: MetricType, [name, help, value, labels]: Row): string {
  return familyText(name, type, help, value === undefined ? [] : [[value, labels]]);
}
