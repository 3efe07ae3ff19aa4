/**
 * What clients ask a server for without changing the store: watches, leases and its status. The
 * names and numbers are those of etcd's rpc.proto.
 */

import { choice, repeated, single } from "./field.ts";
import { Message } from "./message.ts";
import { EVENT, type Event, HEADER, type WithHeader } from "./responses.ts";
import { BOOL, BYTES, enumeration, INT64, LEASE_ID, STRING, UINT64, WATCH_ID } from "./scalar.ts";

/** Which events a watch doesn't report. An unknown filter is ignored, as in etcd. */
export type WatchFilter = "noput" | "nodelete" | "unknown";

/** A bigint only beyond 2^53. */
export type WatchId = number | bigint;

export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  /** Also send a message now and then while there are no events. */
  readonly progressNotify: boolean;
  readonly filters: readonly WatchFilter[];
  readonly prevKv: boolean;
  /** Chosen by the client, and in all messages to it. */
  readonly watchId: WatchId;
  /** The events of a revision may come in several messages. */
  readonly fragment?: boolean | undefined;
}

const FILTER_TYPE = enumeration<WatchFilter>(
  "FilterType",
  { noput: 0, nodelete: 1, unknown: 2 },
  "noput",
  "unknown",
);

const WATCH_CREATE_REQUEST: Message<WatchCreateRequest> = new Message("WatchCreateRequest", {
  key: single(1, "key", BYTES),
  rangeEnd: single(2, "range_end", BYTES),
  startRevision: single(3, "start_revision", INT64),
  progressNotify: single(4, "progress_notify", BOOL),
  filters: repeated(5, "filters", FILTER_TYPE),
  prevKv: single(6, "prev_kv", BOOL),
  watchId: single(7, "watch_id", WATCH_ID),
  fragment: single(8, "fragment", BOOL),
});

/** Any request without fields. */
export const EMPTY_REQUEST: Message<object> = new Message("Empty", {});

export interface WatchStreamRequest {
  readonly create?: WatchCreateRequest | undefined;
  readonly cancel?: { readonly watchId: WatchId } | undefined;
  /** Asks up to which revision all watches of the stream have reported their events. */
  readonly progress?: object | undefined;
}

const WATCH_CANCEL_REQUEST: Message<{ readonly watchId: WatchId }> = new Message(
  "WatchCancelRequest",
  { watchId: single(1, "watch_id", WATCH_ID) },
);

export const WATCH_REQUEST: Message<WatchStreamRequest> = new Message("WatchRequest", {
  create: choice(1, "create_request", WATCH_CREATE_REQUEST),
  cancel: choice(2, "cancel_request", WATCH_CANCEL_REQUEST),
  progress: choice(3, "progress_request", EMPTY_REQUEST),
});

export interface WatchResponse extends WithHeader {
  readonly watchId?: WatchId | undefined;
  readonly created?: boolean | undefined;
  readonly canceled?: boolean | undefined;
  /** Set if it is canceled because its history is gone. A new one can start here. */
  readonly compactRevision?: number | undefined;
  readonly cancelReason?: string | undefined;
  /** More events of the same revision follow. */
  readonly fragment?: boolean | undefined;
  readonly events?: readonly Event[] | undefined;
}

export const WATCH_RESPONSE: Message<WatchResponse> = new Message("WatchResponse", {
  header: HEADER,
  watchId: single(2, "watch_id", WATCH_ID),
  created: single(3, "created", BOOL),
  canceled: single(4, "canceled", BOOL),
  compactRevision: single(5, "compact_revision", INT64),
  cancelReason: single(6, "cancel_reason", STRING),
  fragment: single(7, "fragment", BOOL),
  events: repeated(11, "events", EVENT),
});

export const LEASE_TIME_TO_LIVE_REQUEST: Message<{
  readonly id: bigint;
  /** Also return the keys that are attached to it. */
  readonly keys: boolean;
}> = new Message("LeaseTimeToLiveRequest", {
  id: single(1, "ID", LEASE_ID),
  keys: single(2, "keys", BOOL),
});

export const LEASE_TIME_TO_LIVE_RESPONSE: Message<
  WithHeader & {
    readonly id: bigint;
    /** In s. -1 if there is no such lease. */
    readonly ttl: number;
    readonly grantedTtl: number;
    readonly keys: readonly Uint8Array[];
  }
> = new Message("LeaseTimeToLiveResponse", {
  header: HEADER,
  id: single(2, "ID", LEASE_ID),
  ttl: single(3, "TTL", INT64),
  grantedTtl: single(4, "grantedTTL", INT64),
  keys: repeated(5, "keys", BYTES),
});

const LEASE_STATUS: Message<{ readonly id: bigint }> = new Message("LeaseStatus", {
  id: single(1, "ID", LEASE_ID),
});

export const LEASE_LEASES_RESPONSE: Message<
  WithHeader & { readonly leases: readonly { readonly id: bigint }[] }
> = new Message("LeaseLeasesResponse", {
  header: HEADER,
  leases: repeated(2, "leases", LEASE_STATUS),
});

export const STATUS_RESPONSE: Message<
  WithHeader & {
    readonly version: string;
    /** Bytes that the store takes up, and those of them that are needed. */
    readonly size: number;
    readonly sizeInUse: number;
    /** The id of the leader; 0 if unknown. */
    readonly leader: number;
    readonly raftIndex: number;
    readonly raftTerm: number;
    readonly raftAppliedIndex: number;
    readonly errors: readonly string[];
  }
> = new Message("StatusResponse", {
  header: HEADER,
  version: single(2, "version", STRING),
  size: single(3, "dbSize", INT64),
  leader: single(4, "leader", UINT64),
  raftIndex: single(5, "raftIndex", UINT64),
  raftTerm: single(6, "raftTerm", UINT64),
  raftAppliedIndex: single(7, "raftAppliedIndex", UINT64),
  errors: repeated(8, "errors", STRING),
  sizeInUse: single(9, "dbSizeInUse", INT64),
});
