/** The routes for leases, with etcd's requests and responses. */

import { randomBytes } from "node:crypto";
import {
  LEASE_GRANT_REQUEST,
  LEASE_GRANT_RESPONSE,
  LEASE_KEEP_ALIVE_REQUEST,
  LEASE_KEEP_ALIVE_RESPONSE,
  LEASE_LEASES_RESPONSE,
  LEASE_REVOKE_REQUEST,
  LEASE_REVOKE_RESPONSE,
  LEASE_TIME_TO_LIVE_REQUEST,
  LEASE_TIME_TO_LIVE_RESPONSE,
} from "@holdfast/kv/internal";
import type { KvService } from "../service/kv-service.ts";
import { readJson, toBase64 } from "./request-json.ts";
import { post, type Route } from "./routes.ts";

export function leaseRoutes(service: KvService): [string, Route][] {
  const revoke = post((body, signal) => revokeLease(service, body, signal));
  const timeToLive = post((body) => timeToLiveOf(service, body));
  const leases = post(() => allLeases(service));
  return [
    ["/v3/lease/grant", post((body, signal) => grant(service, body, signal))],
    ["/v3/lease/keepalive", post((body, signal) => keepAlive(service, body, signal))],
    ["/v3/lease/revoke", revoke],
    ["/v3/lease/timetolive", timeToLive],
    ["/v3/lease/leases", leases],
    // etcd has these under two paths.
    ["/v3/kv/lease/revoke", revoke],
    ["/v3/kv/lease/timetolive", timeToLive],
    ["/v3/kv/lease/leases", leases],
  ];
}

async function grant(service: KvService, body: string, signal: AbortSignal): Promise<object> {
  const request = readJson(LEASE_GRANT_REQUEST, body);
  const command = request.id === 0n ? { ...request, id: randomId() } : request;
  const { header, response } = await service.execute(command, signal);
  return LEASE_GRANT_RESPONSE.toJson({ ...response, header }, toBase64);
}

async function revokeLease(service: KvService, body: string, signal: AbortSignal): Promise<object> {
  const { header } = await service.execute(readJson(LEASE_REVOKE_REQUEST, body), signal);
  return LEASE_REVOKE_RESPONSE.toJson({ header }, toBase64);
}

/** In etcd, this is a stream of requests and responses. The gateway sends one of them. */
async function keepAlive(service: KvService, body: string, signal: AbortSignal): Promise<object> {
  const request = readJson(LEASE_KEEP_ALIVE_REQUEST, body);
  const { header, response } = await service.execute(request, signal);
  return { result: LEASE_KEEP_ALIVE_RESPONSE.toJson({ ...response, header }, toBase64) };
}

async function timeToLiveOf(service: KvService, body: string): Promise<object> {
  const { id, keys } = readJson(LEASE_TIME_TO_LIVE_REQUEST, body);
  const { lease, revision } = await service.ask((store) => ({
    lease: store.lease(id),
    revision: store.revision,
  }));
  const leftMs = lease === undefined ? -1 : Math.max(0, lease.deadlineMs - service.node.logTimeMs);
  const answer = {
    header: service.headerAt(revision),
    id,
    ttl: Math.floor(leftMs / 1000),
    grantedTtl: lease?.grantedTtl ?? 0,
    keys: keys && lease !== undefined ? lease.keys : [],
  };
  return LEASE_TIME_TO_LIVE_RESPONSE.toJson(answer, toBase64);
}

async function allLeases(service: KvService): Promise<object> {
  const { ids, revision } = await service.ask((store) => ({
    ids: store.leaseIds(),
    revision: store.revision,
  }));
  const leases = ids.map((id) => ({ id }));
  return LEASE_LEASES_RESPONSE.toJson({ header: service.headerAt(revision), leases }, toBase64);
}

/** From 1 to 2^63 - 1, as etcd chooses them. */
function randomId(): bigint {
  return randomBytes(8).readBigUInt64BE() >> 1n || 1n;
}
