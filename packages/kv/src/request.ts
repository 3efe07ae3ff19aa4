/**
 * What clients can ask the store for. Names, meaning and defaults are those of etcd's v3 API, so an
 * absent field has the value 0, false or "no bytes".
 */

import type { AuthCommand } from "./auth/auth-request.ts";

/**
 * Keys in the order of their bytes. Without `rangeEnd` it is the single key `key`. Otherwise it is
 * all keys from `key` up to, but without, `rangeEnd`. If `rangeEnd` is a single zero byte, the
 * range has no end.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
}

/** `unknown` is any value that etcd doesn't define. It is refused as an invalid sort option. */
export type SortOrder = "none" | "ascend" | "descend" | "unknown";
/** For `unknown`, see `SortOrder`. */
export type SortTarget = "key" | "version" | "create" | "mod" | "value" | "unknown";

/** Reads keys. */
export interface RangeRequest extends KeyRange {
  /** Maximum number of keys in the response. 0 or less: no maximum. */
  readonly limit?: number | undefined;
  /** Read as of this revision. 0 or less: the current one. */
  readonly revision?: number | undefined;
  readonly sortOrder?: SortOrder | undefined;
  readonly sortTarget?: SortTarget | undefined;
  /** Answer from the local state, which may be old. The store itself ignores this. */
  readonly serializable?: boolean | undefined;
  /** Leave out the values. */
  readonly keysOnly?: boolean | undefined;
  /** Return only the number of keys. */
  readonly countOnly?: boolean | undefined;
  /** Only keys with at least this `modRevision`. 0: any. The next three fields are alike. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** Sets a key. */
export interface PutRequest {
  readonly key: Uint8Array;
  readonly value?: Uint8Array | undefined;
  /**
   * The lease that the key is attached to. 0n: none, which also detaches it from an earlier one.
   */
  readonly lease?: bigint | undefined;
  /** Return the key as it was before. */
  readonly prevKv?: boolean | undefined;
  /** Keep the current value. The key must exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the current lease. The key must exist. */
  readonly ignoreLease?: boolean | undefined;
}

/** Deletes keys. */
export interface DeleteRangeRequest extends KeyRange {
  /** Return the deleted keys as they were. */
  readonly prevKv?: boolean | undefined;
}

/**
 * A condition on each key of a range, or on its only key. A missing key has version, revisions and
 * lease 0. Its value equals nothing and differs from nothing.
 */
export type Compare = KeyRange & {
  readonly result: "equal" | "greater" | "less" | "not-equal";
} & (
    | { readonly target: "version" | "create" | "mod"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Uint8Array }
    | { readonly target: "lease"; readonly operand: bigint }
  );

/**
 * If all conditions hold, carries out `success`, otherwise `failure`. The conditions, also those of
 * transactions inside, see the state before. Each operation sees what the earlier ones did.
 */
export interface TxnRequest {
  readonly compare?: readonly Compare[] | undefined;
  readonly success?: readonly Operation[] | undefined;
  readonly failure?: readonly Operation[] | undefined;
}

/** What a transaction can contain. `empty` is a request in which a client has set nothing. */
export type Operation =
  | ({ readonly kind: "range" } & RangeRequest)
  | ({ readonly kind: "put" } & PutRequest)
  | ({ readonly kind: "delete-range" } & DeleteRangeRequest)
  | ({ readonly kind: "txn" } & TxnRequest)
  | { readonly kind: "empty" };

/** Asks for the changes of keys. */
export interface WatchRequest extends KeyRange {
  /** The first revision to report, which may be in the past. 0 or less: the next one. */
  readonly startRevision?: number | undefined;
  /** Also report the keys as they were before. */
  readonly prevKv?: boolean | undefined;
  /** Don't report puts. */
  readonly noPut?: boolean | undefined;
  /** Don't report deletions. */
  readonly noDelete?: boolean | undefined;
  /** @internal Each `prevKv` lacks its value, which saves reading it. */
  readonly lacksOldValues?: boolean;
}

/** Drops the history before `revision`. What is needed to read at `revision` stays. */
export interface CompactionRequest {
  readonly revision: number;
  /** Answer only once the space is free. The store itself ignores this. */
  readonly physical?: boolean | undefined;
}

/** What the library adds to a transaction. It isn't part of etcd's API. */
interface TxnExtras {
  /**
   * The TTLs of the puts with a negative lease, in whole ms, depth first and `success` first. The
   * last TTL also serves further puts. The store replaces these leases with its own.
   */
  readonly ttlsMs?: readonly number[] | undefined;
  /** @internal The store grants this lease if it is missing and a key is put on it. */
  readonly grant?: LeaseGrantRequest | undefined;
  /**
   * @internal If the conditions hold, the store revokes this lease in the same revision. It then
   * responds as it does to a revoke.
   */
  readonly revoke?: bigint | undefined;
  /** @internal All its puts have this value, so the log needs it only once. */
  readonly sharedValue?: Uint8Array | undefined;
}

/** What the library adds to a write of `kv` or of a map. */
export interface OfProgram {
  /**
   * @internal Its conditions and deletions spare the keys of locks and jobs, and it keeps its place
   * among the commands and writes of its caller.
   */
  readonly isOfProgram?: boolean | undefined;
}

export interface LeaseGrantRequest {
  /** In s. */
  readonly ttl: number;
  /** Not 0: whoever writes the command into the log has chosen one. */
  readonly id: bigint;
}

/** Ends a lease and deletes its keys. */
export interface LeaseRevokeRequest {
  readonly id: bigint;
}

/** Starts the time to live again. */
export interface LeaseKeepAliveRequest {
  readonly id: bigint;
}

/**
 * Starts the time to live again for many leases, except those without keys. etcd has no such
 * request. The runs have at most 16,384 leases in all.
 */
export interface LeaseRenewRequest {
  /** Each is `count` consecutive ids, from `id` on. */
  readonly runs: readonly { readonly id: bigint; readonly count: number }[];
}

/** A reason for which all members refuse some commands. */
export interface Alarm {
  /** The member that has raised it. */
  readonly member: number;
  readonly type: "none" | "nospace" | "corrupt";
}

/** Raises an alarm, takes it back, or asks for those of a type; `none` then means all. */
export interface AlarmRequest extends Alarm {
  readonly action: "get" | "activate" | "deactivate";
}

/** A request that goes through the log. */
export type Command =
  | ({ readonly kind: "put" } & PutRequest & OfProgram)
  | ({ readonly kind: "delete-range" } & DeleteRangeRequest)
  | ({ readonly kind: "txn" } & TxnRequest & TxnExtras & OfProgram)
  | ({ readonly kind: "compact" } & CompactionRequest)
  | ({ readonly kind: "lease-grant" } & LeaseGrantRequest)
  | ({ readonly kind: "lease-revoke" } & LeaseRevokeRequest)
  | ({ readonly kind: "lease-keep-alive" } & LeaseKeepAliveRequest)
  | ({ readonly kind: "lease-renew" } & LeaseRenewRequest)
  | ({ readonly kind: "alarm" } & AlarmRequest)
  | AuthCommand;
