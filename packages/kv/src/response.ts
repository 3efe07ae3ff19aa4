/** What the store answers. */

import type { AuthCommand } from "./auth/auth-request.ts";
import type { Alarm } from "./request.ts";
import type { StoreErrorCode } from "./store-error.ts";

/** A key as of some revision. */
export interface KeyValue {
  readonly key: Uint8Array;
  /** The revision in which the key was created. */
  readonly createRevision: number;
  /** The revision in which it was last put. */
  readonly modRevision: number;
  /** The number of puts since it was created, from 1. */
  readonly version: number;
  readonly value: Uint8Array;
  /** The lease that the key is attached to; 0n if there is none. */
  readonly lease: bigint;
}

export interface RangeResponse {
  readonly kvs: readonly KeyValue[];
  /** The limit has left out keys. */
  readonly more: boolean;
  /** Keys in the range at this revision, whatever the limit and the filters are. */
  readonly count: number;
}

export interface PutResponse {
  /** Only if it was asked for and existed. */
  readonly prevKv: KeyValue | undefined;
}

export interface DeleteRangeResponse {
  readonly deleted: number;
  /** Empty unless they were asked for. */
  readonly prevKvs: readonly KeyValue[];
}

export interface TxnResponse {
  /** Whether all conditions were true. */
  readonly succeeded: boolean;
  /** One for each operation that was carried out, in order. */
  readonly responses: readonly OperationResponse[];
}

export type OperationResponse =
  | ({ readonly kind: "range" } & RangeResponse)
  | ({ readonly kind: "put" } & PutResponse)
  | ({ readonly kind: "delete-range" } & DeleteRangeResponse)
  | ({ readonly kind: "txn" } & TxnResponse);

/** A lease as of the last command. */
export interface LeaseStatus {
  readonly id: bigint;
  /** How long it still lives, and how long it lives after a renewal, in s. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** The log time at which it ends, in ms. */
  readonly deadlineMs: number;
  /** The keys that are attached to it, in order. */
  readonly keys: readonly Uint8Array[];
}

/**
 * Members whose data is the same have the same hash of a revision, if their compacted revisions are
 * also the same.
 */
export interface HistoryHash {
  /** Of 32 bits, not negative. */
  readonly hash: number;
  /** The last revision that it covers. */
  readonly revision: number;
  /** The first one; -1 before the first compaction. */
  readonly compactedRevision: number;
}

/** The request has changed nothing. */
export interface Refusal {
  readonly kind: "refused";
  readonly error: StoreErrorCode;
}

/** In place of a response whose keys would take more than `bytesMax` of memory. */
export interface OversizedResponse {
  readonly kind: "oversized";
  readonly bytesMax: number;
  /** The command has changed keys, as it would have with a response. */
  readonly hasWritten: boolean;
  /** @internal The response is missing for another reason: one of its values can't be read. */
  readonly isUnreadable?: true;
}

/** The response to a command. `revision` is that of the store after it. */
export type CommandResponse = { readonly revision: number } & (
  | Exclude<OperationResponse, { readonly kind: "range" }>
  | { readonly kind: "compact" | "lease-revoke" | "expire" | AuthCommand["kind"] }
  /** `ttl` is the time to live in s. It is 0 if there is no such lease. */
  | { readonly kind: "lease-grant" | "lease-keep-alive"; readonly id: bigint; readonly ttl: number }
  /** `ended` are the leases that don't exist, or have no keys. */
  | { readonly kind: "lease-renew"; readonly ended: readonly bigint[] }
  | { readonly kind: "alarm"; readonly alarms: readonly Alarm[] }
  | OversizedResponse
  | Refusal
);
