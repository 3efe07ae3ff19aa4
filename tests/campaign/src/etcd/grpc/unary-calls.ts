/** Calls a server, and leaves out of the response what can't be the same in another one. */

import * as kv from "@holdfast/kv/internal";
import {
  type GrpcClient,
  GrpcStatusError,
  KEEP_ALIVE,
  PUT,
  RANGE,
  type Remote,
  TXN,
} from "@holdfast/server/internal";
import type { UnaryRequest } from "./grpc-request.ts";

type Kind = UnaryRequest["kind"];
type RequestOf<K extends Kind> = Extract<UnaryRequest, { readonly kind: K }>;

export interface Reply extends kv.WithHeader {
  /** Only in an error. */
  readonly code?: number;
  readonly message?: string;
}

/** A lease of the comparison is never older than this, in s, and its TTL is a multiple of it. */
const TTL_STEP = 1000;

const TIME_TO_LIVE = [
  "etcdserverpb.Lease/LeaseTimeToLive",
  kv.LEASE_TIME_TO_LIVE_REQUEST,
  {
    decode(bytes: Uint8Array): Reply | undefined {
      const reply = kv.LEASE_TIME_TO_LIVE_RESPONSE.decode(bytes);
      if (reply === undefined) return undefined;
      const ttl = reply.ttl > 0 ? Math.ceil(reply.ttl / TTL_STEP) * TTL_STEP : reply.ttl;
      // etcd has them in any order.
      return Object.assign(reply, { ttl, keys: reply.keys.toSorted(Buffer.compare) });
    },
  },
] as const;

const LEASES = [
  "etcdserverpb.Lease/LeaseLeases",
  kv.EMPTY_REQUEST,
  {
    decode(bytes: Uint8Array): Reply | undefined {
      const reply = kv.LEASE_LEASES_RESPONSE.decode(bytes);
      // etcd has them by their deadlines, which depend on its clock.
      const leases = reply?.leases.toSorted((a, b) => Number(a.id - b.id));
      return reply && Object.assign(reply, { leases });
    },
  },
] as const;

const REMOTES: { readonly [K in Kind]: Remote<RequestOf<K>, Reply> } = {
  range: RANGE,
  put: PUT,
  "delete-range": [
    "etcdserverpb.KV/DeleteRange",
    kv.DELETE_RANGE_REQUEST,
    kv.DELETE_RANGE_RESPONSE,
  ],
  txn: TXN,
  compact: ["etcdserverpb.KV/Compact", kv.COMPACTION_REQUEST, kv.COMPACTION_RESPONSE],
  "lease-grant": ["etcdserverpb.Lease/LeaseGrant", kv.LEASE_GRANT_REQUEST, kv.LEASE_GRANT_RESPONSE],
  "lease-revoke": [
    "etcdserverpb.Lease/LeaseRevoke",
    kv.LEASE_REVOKE_REQUEST,
    kv.LEASE_REVOKE_RESPONSE,
  ],
  "lease-keep-alive": KEEP_ALIVE,
  "lease-time-to-live": TIME_TO_LIVE,
  "lease-leases": LEASES,
  alarm: ["etcdserverpb.Maintenance/Alarm", kv.ALARM_REQUEST, kv.ALARM_RESPONSE],
};

/** An error is a reply too, also that of a server that has crashed. */
export async function callUnary<K extends Kind>(
  client: GrpcClient,
  kind: K,
  request: RequestOf<K>,
): Promise<Reply> {
  return await client.call(REMOTES[kind], request).then(comparable, errorReply);
}

export function errorReply(error: unknown): Reply {
  if (!(error instanceof GrpcStatusError)) throw error;
  return { code: error.status, message: error.message };
}

/** Of the ids and the term in the header, only whether they are set. */
export function comparable<T extends kv.WithHeader>(reply: T): T {
  if (reply.header === undefined) return reply;
  const { clusterId, memberId, revision, raftTerm } = reply.header;
  const header = {
    clusterId: Math.sign(clusterId),
    memberId: Math.sign(memberId),
    revision,
    raftTerm: Math.sign(raftTerm),
  };
  return { ...reply, header };
}
