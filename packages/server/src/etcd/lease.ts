/** The service Lease. */

import { randomBytes } from "node:crypto";
import type { Store } from "@holdfast/kv";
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
} from "@holdfast/kv/internal";
import { type Method, streaming, unary } from "../rpc/method.ts";
import { pipelined } from "../rpc/pipelined.ts";
import type { KvService } from "../service/kv-service.ts";

export function leaseMethods(service: KvService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Lease/LeaseGrant",
      paths: ["lease/grant"],
      request: LEASE_GRANT_REQUEST,
      response: LEASE_GRANT_RESPONSE,
      answer: (request, call) =>
        service.execute(request.id === 0n ? { ...request, id: newLeaseId() } : request, call),
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseRevoke",
      paths: ["lease/revoke", "kv/lease/revoke"],
      request: LEASE_REVOKE_REQUEST,
      response: LEASE_REVOKE_RESPONSE,
      answer: (request, call) => service.execute(request, call),
    }),
    streaming({
      name: "etcdserverpb.Lease/LeaseKeepAlive",
      paths: ["lease/keepalive"],
      request: LEASE_KEEP_ALIVE_REQUEST,
      response: LEASE_KEEP_ALIVE_RESPONSE,
      // A client renews all its leases on one stream, and each renewal is a commit.
      answer: (requests, call) => pipelined(requests, (request) => service.execute(request, call)),
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseTimeToLive",
      paths: ["lease/timetolive", "kv/lease/timetolive"],
      request: LEASE_TIME_TO_LIVE_REQUEST,
      response: LEASE_TIME_TO_LIVE_RESPONSE,
      answer: ({ id, keys }) =>
        service.ask((store) => {
          const header = service.headerAt(store.revision);
          const lease = store.lease(id);
          if (lease === undefined) return { header, id, ttl: -1, grantedTtl: 0, keys: [] };
          const ttl = Math.floor(Math.max(0, lease.deadlineMs - service.node.logTimeMs) / 1000);
          return { header, id, ttl, grantedTtl: lease.grantedTtl, keys: keys ? lease.keys : [] };
        }),
    }),
    unary({
      name: "etcdserverpb.Lease/LeaseLeases",
      paths: ["lease/leases", "kv/lease/leases"],
      request: EMPTY_REQUEST,
      response: LEASE_LEASES_RESPONSE,
      answer: () =>
        service.ask((store: Store) => ({
          header: service.headerAt(store.revision),
          leases: store.leaseIds().map((id) => ({ id })),
        })),
    }),
  ];
}

/** From 1 to 2^63 - 1, as etcd chooses them. */
function newLeaseId(): bigint {
  return randomBytes(8).readBigUInt64BE() >> 1n || 1n;
}
