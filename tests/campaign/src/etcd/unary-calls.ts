/** Calls a server, and leaves out of the response what can't be the same in another one. */

import * as kv from "@holdfast/kv";
import * as grpc from "@holdfast/server";
import type { UnaryRequest } from "./request.ts";

type Kind = UnaryRequest["kind"];
type RequestOf<K extends Kind> = Extract<UnaryRequest, { readonly kind: K }>;
type RemoteOf<K extends Kind> = grpc.Remote<RequestOf<K>, Reply>;
type AuthRemotes = { readonly [K in keyof typeof AUTH]: RemoteOf<K> };

export interface Reply extends kv.WithHeader {
  /** Only in an error. */
  readonly code?: number;
  readonly message?: string;
  /** Only in the answer to `authenticate`. */
  readonly token?: string;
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

const AUTH = { ...kv.AUTH_COMMANDS, ...kv.AUTH_QUERIES };

export const REMOTES: { readonly [K in Kind]: RemoteOf<K> } = {
  range: grpc.RANGE,
  put: grpc.PUT,
  "delete-range": [
    "etcdserverpb.KV/DeleteRange",
    kv.DELETE_RANGE_REQUEST,
    kv.DELETE_RANGE_RESPONSE,
  ],
  txn: grpc.TXN,
  compact: grpc.COMPACT,
  "lease-grant": grpc.LEASE_GRANT,
  "lease-revoke": grpc.LEASE_REVOKE,
  "lease-keep-alive": grpc.KEEP_ALIVE,
  "lease-time-to-live": TIME_TO_LIVE,
  "lease-leases": LEASES,
  alarm: ["etcdserverpb.Maintenance/Alarm", kv.ALARM_REQUEST, kv.ALARM_RESPONSE],
  authenticate: grpc.SIGN_IN,
  ...(Object.fromEntries(Object.entries(AUTH).map(authRemote)) as AuthRemotes),
};

export const UNARY_KINDS: readonly string[] = Object.keys(REMOTES);

/** An error is a reply too, also that of a server that has crashed. */
export async function callUnary<K extends Kind>(
  client: grpc.GrpcClient,
  kind: K,
  request: RequestOf<K>,
  token: string | undefined,
): Promise<Reply> {
  const metadata = token === undefined ? {} : { token };
  return await client.call(REMOTES[kind], request, metadata).then(comparable, errorReply);
}

export function errorReply(error: unknown): Reply {
  if (!(error instanceof grpc.GrpcStatusError)) throw error;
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

/** The method for the kind `user-add` is `UserAdd`. */
function authRemote([kind, request]: [string, unknown]): [string, unknown] {
  const method = kind.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase());
  const answers: Record<string, unknown> = kv.AUTH_ANSWERS;
  const response = answers[kind] ?? kv.AUTH_COMMAND_RESPONSE;
  return [kind, [`etcdserverpb.Auth/${method}`, request, response]];
}
