/**
 * Decides whether a command of the store is a caller's change of data (restore-3).
 *
 * A program that no one uses still takes its locks, campaigns for `lead`, and declares its
 * schedules. It would do the same in any other cluster, so these commands don't count. In doubt a
 * command counts, because a cluster without changes gives way to one that has some.
 */

import type { Command, Operation, Store, TxnRequest } from "@holdfast/kv";
import { isOfJob, isSingleKey } from "@holdfast/kv";
import { isDeclaration } from "@holdfast/library";
import { isLockKey } from "./growth.ts";

/** `store` has the state before the command. */
export function changesData(command: Command | Operation, store: Store): boolean {
  switch (command.kind) {
    case "put": {
      const { key, value, lease = 0n } = command;
      return lease === 0n || !isLockKey(key, value?.length ?? 0, lease) || isOfJob({ key, lease });
    }
    case "delete-range": {
      // Clients of etcd release a lock by deleting its key.
      const isLock = isSingleKey(command) && store.sizes.lockBytesOf(command.key) > 0;
      const kv = isLock ? store.reads.peek(command.key) : undefined;
      return kv === undefined || isOfJob(kv);
    }
    case "txn":
      return txnChangesData(command, store);
    case "range":
    case "compact":
    case "alarm":
    case "lease-grant":
    case "lease-keep-alive":
    case "lease-renew":
    case "lease-revoke":
      return false;
    default:
      return true;
  }
}

function txnChangesData(txn: TxnRequest, store: Store): boolean {
  const changes = (one: Operation): boolean => changesData(one, store);
  if (txn.failure?.some(changes)) return true;
  if (!txn.success?.some(changes)) return false;
  return !isDeclaration(txn, (key) => store.reads.peek(key));
}
