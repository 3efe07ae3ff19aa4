/** The methods that our own programs call on etcd, or on a server of ours. */

import type { Command, Operation } from "@holdfast/kv";
import * as kv from "@holdfast/kv";
import type { Remote } from "../grpc/grpc-client.ts";
import { SKIP_REQUEST } from "./import-messages.ts";
import { HEADER_RESPONSE } from "./maintenance-messages.ts";

type RequestOf<K> = Extract<Command | Operation, { readonly kind: K }>;
type ValueOf<M> = M extends kv.Message<infer T> ? T : never;
type To<Q extends object, M> = Remote<Q, ValueOf<M> & object>;

export const RANGE: To<RequestOf<"range">, typeof kv.RANGE_RESPONSE> = [
  "etcdserverpb.KV/Range",
  kv.RANGE_REQUEST,
  kv.RANGE_RESPONSE,
];
export const PUT: To<RequestOf<"put">, typeof kv.PUT_RESPONSE> = [
  "etcdserverpb.KV/Put",
  kv.PUT_REQUEST,
  kv.PUT_RESPONSE,
];
export const TXN: To<RequestOf<"txn">, typeof kv.TXN_RESPONSE> = [
  "etcdserverpb.KV/Txn",
  kv.TXN_REQUEST,
  kv.TXN_RESPONSE,
];
export const WATCH: Remote<kv.WatchStreamRequest, kv.WatchResponse> = [
  "etcdserverpb.Watch/Watch",
  kv.WATCH_REQUEST,
  kv.WATCH_RESPONSE,
];
export const KEEP_ALIVE: Remote<RequestOf<"lease-keep-alive">, kv.LeaseReply> = [
  "etcdserverpb.Lease/LeaseKeepAlive",
  kv.LEASE_KEEP_ALIVE_REQUEST,
  kv.LEASE_KEEP_ALIVE_RESPONSE,
];
export const LEASE_GRANT: To<RequestOf<"lease-grant">, typeof kv.LEASE_GRANT_RESPONSE> = [
  "etcdserverpb.Lease/LeaseGrant",
  kv.LEASE_GRANT_REQUEST,
  kv.LEASE_GRANT_RESPONSE,
];
export const LEASE_REVOKE: To<RequestOf<"lease-revoke">, typeof kv.LEASE_REVOKE_RESPONSE> = [
  "etcdserverpb.Lease/LeaseRevoke",
  kv.LEASE_REVOKE_REQUEST,
  kv.LEASE_REVOKE_RESPONSE,
];
export const TIME_TO_LIVE: To<
  ValueOf<typeof kv.LEASE_TIME_TO_LIVE_REQUEST>,
  typeof kv.LEASE_TIME_TO_LIVE_RESPONSE
> = [
  "etcdserverpb.Lease/LeaseTimeToLive",
  kv.LEASE_TIME_TO_LIVE_REQUEST,
  kv.LEASE_TIME_TO_LIVE_RESPONSE,
];
export const LEASES: To<object, typeof kv.LEASE_LEASES_RESPONSE> = [
  "etcdserverpb.Lease/LeaseLeases",
  kv.EMPTY_REQUEST,
  kv.LEASE_LEASES_RESPONSE,
];
export const COMPACT: To<RequestOf<"compact">, typeof kv.COMPACTION_RESPONSE> = [
  "etcdserverpb.KV/Compact",
  kv.COMPACTION_REQUEST,
  kv.COMPACTION_RESPONSE,
];
export const SIGN_IN: To<
  ValueOf<typeof kv.AUTHENTICATE_REQUEST>,
  typeof kv.AUTHENTICATE_RESPONSE
> = ["etcdserverpb.Auth/Authenticate", kv.AUTHENTICATE_REQUEST, kv.AUTHENTICATE_RESPONSE];
export const SKIP: Remote<{ readonly revision: number }, kv.WithHeader> = [
  "holdfast.Import/Skip",
  SKIP_REQUEST,
  HEADER_RESPONSE,
];
