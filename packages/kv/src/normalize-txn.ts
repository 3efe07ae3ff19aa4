/**
 * Makes a range mean the same inside a transaction as alone, where a negative revision is the
 * current one. `Store.apply` refuses most of those as compacted. It must go on doing so, as entries
 * of earlier releases and their members depend on it. So transactions are changed before the log.
 */

import type { Operation, TxnRequest } from "./request.ts";

/** Replaces negative revisions by 0. Returns `txn` itself if it has none. */
export function normalizeTxn<T extends TxnRequest>(txn: T): T {
  if (!hasNegativeRevision(txn)) return txn;
  return { ...txn, success: txn.success?.map(normalize), failure: txn.failure?.map(normalize) };
}

function hasNegativeRevision({ success = [], failure = [] }: TxnRequest): boolean {
  return success.some(needsChange) || failure.some(needsChange);
}

function needsChange(operation: Operation): boolean {
  if (operation.kind === "txn") return hasNegativeRevision(operation);
  return operation.kind === "range" && (operation.revision ?? 0) < 0;
}

function normalize(operation: Operation): Operation {
  if (operation.kind === "txn") return normalizeTxn(operation);
  if (operation.kind !== "range") return operation;
  return { ...operation, revision: Math.max(0, operation.revision ?? 0) };
}
