/** The service Lease. */

import type { Caller, Store, StoreErrorCode } from "@holdfast/kv";
import {
  EMPTY_REQUEST,
  LEASE_GRANT_REQUEST,
  LEASE_GRANT_RESPONSE,
  LEASE_KEEP_ALIVE_REQUEST,
  LEASE_KEEP_ALIVE_RESPONSE,
  LEASE_LEASES_RESPONSE,
  LEASE_REVOKE_REQUEST,
  LEASE_REVOKE_RESPONSE,
  LEASE_TIME_TO_LIVE_REQUEST,
  LEASE_TIME_TO_LIVE_RESPONSE,
} from "@holdfast/kv";
import { type Method, streaming, unary } from "../rpc/method.ts";
import { pipelined } from "../rpc/pipelined.ts";
import type { Host } from "../service/host.ts";
import type { KvService } from "../service/kv-service.ts";
import { storeError } from "../service/rpc-error.ts";

export function leaseMethods(service: KvService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Lease/LeaseGrant",
      paths: ["lease/grant"],
      access: "user",
      request: LEASE_GRANT_REQUEST,
      response: LEASE_GRANT_RESPONSE,
      answer: (request, call) =>
        service.execute(
          request.id === 0n ? { ...request, id: newLeaseId(service.host) } : request,
          call,
        ),
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseRevoke",
      paths: ["lease/revoke", "kv/lease/revoke"],
      access: "user",
      request: LEASE_REVOKE_REQUEST,
      response: LEASE_REVOKE_RESPONSE,
      answer: (request, call) => service.execute(request, call),
    }),
    streaming({
      name: "etcdserverpb.Lease/LeaseKeepAlive",
      paths: ["lease/keepalive"],
      access: "user",
      request: LEASE_KEEP_ALIVE_REQUEST,
      response: LEASE_KEEP_ALIVE_RESPONSE,
      // A client renews all its leases on one stream, and each renewal is a commit.
      answer: (requests, call) => pipelined(requests, (request) => service.execute(request, call)),
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseTimeToLive",
      paths: ["lease/timetolive", "kv/lease/timetolive"],
      access: "user",
      request: LEASE_TIME_TO_LIVE_REQUEST,
      response: LEASE_TIME_TO_LIVE_RESPONSE,
      isRead: true,
      answer: async ({ id, keys }, call) => {
        const answer = await service.ask((store) => {
          const error = keys ? whyHidden(store, id, call.caller) : undefined;
          if (error !== undefined) return error;
          const header = service.headerAt(store.revision);
          const lease = store.leases.lease(id);
          if (lease === undefined) return { header, id, ttl: -1, grantedTtl: 0, keys: [] };
          const ttl = Math.floor(Math.max(0, lease.deadlineMs - service.node.logTimeMs) / 1000);
          return { header, id, ttl, grantedTtl: lease.grantedTtl, keys: keys ? lease.keys : [] };
        });
        if (typeof answer === "string") throw storeError(answer);
        return answer;
      },
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseLeases",
      paths: ["lease/leases", "kv/lease/leases"],
      access: "user",
      request: EMPTY_REQUEST,
      response: LEASE_LEASES_RESPONSE,
      isRead: true,
      answer: (_request, call) =>
        service.ask((store: Store) => ({
          header: service.headerAt(store.revision),
          leases: store.leases
            .leaseIds()
            .filter((id) => !whyHidden(store, id, call.caller))
            .map((id) => ({ id })),
        })),
    }),
  ];
}

/** Why the caller may not read all keys of the lease. */
function whyHidden(
  store: Store,
  id: bigint,
  caller: Caller | undefined,
): StoreErrorCode | undefined {
  const { auth } = store;
  if (auth.whyNotRoot(caller) === undefined) return undefined;
  for (const key of store.leases.lease(id)?.keys ?? []) {
    const error = auth.whyNoAccess(caller, "read", { key });
    if (error !== undefined) return error;
  }
  return undefined;
}

/** From 1 to 2^63 - 1, as etcd chooses them. */
export function newLeaseId(host: Host): bigint {
  return host.randomBytes(8).readBigUInt64BE() >> 1n || 1n;
}
