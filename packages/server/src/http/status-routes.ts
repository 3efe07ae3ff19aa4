/** `GET /health`, `GET /status` and `GET /metrics`. */

import type { NodeStatus } from "holdfast";
import { sentence, summaryOf } from "holdfast/internal";
import type { KvService } from "../service/kv-service.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";
import type { PeerPage, SnapshotProgress, StatusPage, StoreCounts } from "./status-page.ts";

/** As key and end of a range: all keys. */
const ZERO = new Uint8Array(1);

export async function healthOf(service: KvService): Promise<ApiResponse> {
  await arrivals();
  const { id, trouble } = service.node.status();
  if (trouble === undefined) return { status: 200, body: { health: "true" } };
  return { status: 503, body: { health: "false", reason: sentence(id, trouble) } };
}

export async function statusOf(service: KvService): Promise<ApiResponse> {
  await arrivals();
  return { status: 200, body: pageOf(service) };
}

/** In the text format of Prometheus. */
export function metricsOf(service: KvService): StreamedResponse {
  const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
  return { status: 200, headers, chunks: [service.node.metrics()] };
}

/**
 * Resolves once everything that has arrived from peers by now is handled. After a pause of this
 * process, a peer must not seem silent only because the request is handled first.
 */
async function arrivals(): Promise<void> {
  // One round of the event loop to look at the sockets, and one to handle what was found there.
  for (let round = 0; round < 2; round++) await new Promise((resolve) => setImmediate(resolve));
}

function pageOf(service: KvService): StatusPage {
  const status = service.node.status();
  const { history } = service;
  const summary = summaryOf(status, service.node.explain());
  const runs = service.node
    .termRuns()
    .map((run) => ({ ...run, leader: history.leaderOf(run.term) }));
  const progress = progressOf(status, service.store.snapshotShare);
  return {
    ...summary,
    log: { ...summary.log, runs },
    ...(progress !== undefined && { snapshotProgress: progress }),
    store: storeCounts(service),
    peers: peersOf(status),
    commits: history.commits.seconds(),
  };
}

function storeCounts(service: KvService): StoreCounts {
  const store = service.store.local;
  const { revision, compactedRevision, historyBytes, leaseCount } = store;
  const all = store.range({ key: ZERO, rangeEnd: ZERO, countOnly: true });
  const keys = "count" in all ? all.count : 0;
  const counts = { revision, compactedRevision, keys, historyBytes };
  return { ...counts, leases: leaseCount, watchers: service.watchers.size };
}

/** The replica doesn't know the size of a snapshot before it is taken, but the store does. */
function progressOf(
  { snapshotProgress }: NodeStatus,
  takenShare: number,
): SnapshotProgress | undefined {
  if (snapshotProgress === undefined) return undefined;
  const { kind, index, share = 0 } = snapshotProgress;
  return { kind, index, share: kind === "taking" ? takenShare : share };
}

function peersOf({ traffic, peers }: NodeStatus): readonly PeerPage[] {
  return traffic
    .map(({ peer: id, roundTripMs }) => {
      const progress = peers.find((one) => one.id === id);
      return {
        id,
        roundTripMs: roundTripMs === null ? null : Number(roundTripMs.toPrecision(3)),
        ...(progress && { ...progress, heardMsAgo: Math.round(progress.heardMsAgo) }),
      };
    })
    .sort((one, other) => one.id - other.id);
}
