/** What a command may add to the memory of a member, as the quota counts it. */

import type { AuthCommand, Command, Operation, PutRequest, Store } from "@holdfast/kv";
import { accountBytesAddedBy, isOfJob, isOfRecipe, ROOT, versionBytes } from "@holdfast/kv";
import { isHistoryKey } from "@holdfast/library";

/**
 * `locks` are the keys of holders, waiters and jobs. `access` is users, roles and alarms, which
 * only root can add.
 */
export type Kind = "data" | "locks" | "leases" | "access";

export interface Growth {
  kind: Kind;
  bytes: number;
  /** The keys that may grow. */
  readonly grown: Uint8Array[];
  /** The keys whose values a put with `ignoreValue` copies into the history. */
  readonly copied: Uint8Array[];
}

/** The key of a lock is a name, and its value names a process. Larger ones are data. */
const LOCK_PART_BYTES_MAX = 1024;
/**
 * The histories of schedules, and 2 MB of open failures, don't count against the quota up to this
 * size, so they never make a write fail. The processes that write them keep them smaller.
 */
const HISTORY_BYTES_MAX = 4.5e6;
/** On the heap, with its copy in a snapshot. An alarm counts as much. */
const LEASE_BYTES = 1000;
/** A user with a name, or a hash of a password, of the usual size. */
const REPAIR_BYTES_MAX = 2000;

/** By the shape alone, because clients of etcd make the keys of locks by plain transactions. */
export function isLockKey(key: Uint8Array, valueBytes: number, lease: bigint): boolean {
  return Math.max(key.length, valueBytes) <= LOCK_PART_BYTES_MAX && isOfRecipe({ key, lease });
}

/** What the store holds of each kind, in bytes. */
export function bytesByKind(store: Store): Readonly<Record<Kind, number>> {
  const { auth, alarms } = store;
  const { dataBytes, lockBytes, optionalBytes } = store.sizes;
  const { leaseCount } = store.leases;
  return {
    data: dataBytes - lockBytes,
    locks: lockBytes - Math.min(optionalBytes, HISTORY_BYTES_MAX),
    leases: leaseCount * LEASE_BYTES,
    access: auth.bytes + alarms.length * LEASE_BYTES,
  };
}

export function growthBy(command: Command, store: Store): Growth {
  const growth: Growth = { kind: "access", bytes: 0, grown: [], copied: [] };
  switch (command.kind) {
    case "put":
    case "txn":
      growth.kind = "locks";
      growth.bytes = bytesAddedBy(command, store, growth);
      break;
    case "lease-grant":
      growth.kind = "leases";
      growth.bytes = LEASE_BYTES;
      break;
    case "alarm":
      if (command.action === "activate") growth.bytes = LEASE_BYTES;
      break;
    case "delete-range":
    case "compact":
    case "lease-revoke":
    case "lease-keep-alive":
    case "lease-renew":
      break;
    default: {
      const bytes = accountBytesAddedBy(command);
      if (bytes > REPAIR_BYTES_MAX || !repairsAccess(command)) growth.bytes = bytes;
    }
  }
  return growth;
}

/** Whether it may put a value, even one that replaces a larger one. Locks and jobs don't count. */
export function writesData(command: Command | Operation): boolean {
  if (command.kind === "put")
    return !isLockKey(command.key, command.value?.length ?? 0, command.lease ?? 0n);
  if (command.kind !== "txn") return false;
  return command.success?.some(writesData) === true || command.failure?.some(writesData) === true;
}

/** Whether it may delete a key that isn't one of a job. */
export function deletesData(command: Command | Operation): boolean {
  if (command.kind === "delete-range") return !isOfJob({ key: command.key, lease: 1n });
  if (command.kind !== "txn") return false;
  return command.success?.some(deletesData) === true || command.failure?.some(deletesData) === true;
}

/** Operators must always get these through. Repeating one of them adds nothing more. */
function repairsAccess(command: AuthCommand): boolean {
  if (command.kind === "user-add" || command.kind === "role-add") return command.name === ROOT;
  if (command.kind === "user-grant-role") return command.role === ROOT;
  return command.kind === "user-change-password";
}

/**
 * Of a transaction, those of its larger branch. What it deletes or shrinks doesn't count, as
 * another command in flight may free the same bytes.
 */
function bytesAddedBy(operation: Operation, store: Store, growth: Growth): number {
  if (operation.kind === "put") return bytesAddedByPut(operation, store, growth);
  if (operation.kind !== "txn") return 0;
  let [success, failure] = [0, 0];
  for (const one of operation.success ?? []) success += bytesAddedBy(one, store, growth);
  for (const one of operation.failure ?? []) failure += bytesAddedBy(one, store, growth);
  return Math.max(success, failure);
}

function bytesAddedByPut(put: PutRequest, store: Store, growth: Growth): number {
  const { key, ignoreValue } = put;
  const before = store.sizes.bytesOf(key);
  const lockBefore = before > 0 ? store.sizes.lockBytesOf(key) : 0;
  const empty = versionBytes(key.length, 0);
  const valueBytes = ignoreValue === true ? Math.max(before - empty, 0) : (put.value?.length ?? 0);
  const isLock =
    put.ignoreLease === true
      ? lockBefore > 0 && valueBytes <= LOCK_PART_BYTES_MAX
      : isLockKey(key, valueBytes, put.lease ?? 0n);
  if (ignoreValue === true) growth.copied.push(key);
  // A key that changes its kind is new there. Otherwise locks could be turned into data forever.
  const bytes = empty + valueBytes - (isLock ? lockBefore : before - lockBefore);
  if (bytes <= 0) return 0;
  if (isLock && isHistoryKey(key) && store.sizes.optionalBytes + bytes <= HISTORY_BYTES_MAX)
    return 0;
  if (!isLock) growth.kind = "data";
  growth.grown.push(key);
  return bytes;
}
