/**
 * The checks that a request must pass before it enters the log. They need nothing but the request.
 * Their order is that of etcd, as a request with several errors gets the first one.
 */

import { hasDuplicateKey } from "./duplicate-key.ts";
import type { Operation, PutRequest, RangeRequest, TxnRequest } from "./request.ts";
import type { StoreErrorCode } from "./store-error.ts";

/**
 * Returns why the store refuses a request; undefined if it doesn't. Each list of a transaction has
 * at most `operationsMax` entries. Transactions inside have what the lists around them leave.
 */
export function checkRequest(
  request: Operation,
  operationsMax: number,
): StoreErrorCode | undefined {
  const error = checkFields(request, operationsMax);
  if (error !== undefined || request.kind !== "txn") return error;
  return hasDuplicateKey(request) ? "duplicate-key" : undefined;
}

function checkFields(request: Operation, operationsMax: number): StoreErrorCode | undefined {
  switch (request.kind) {
    case "put":
      return checkPut(request);
    case "range":
      return checkRange(request);
    case "delete-range":
      return request.key.length === 0 ? "empty-key" : undefined;
    case "txn":
      return checkLists(request, operationsMax);
    case "empty":
      return "key-not-found";
  }
}

function checkRange({ key, sortOrder, sortTarget }: RangeRequest): StoreErrorCode | undefined {
  if (key.length === 0) return "empty-key";
  return sortOrder === "unknown" || sortTarget === "unknown" ? "invalid-sort-option" : undefined;
}

function checkPut(put: PutRequest): StoreErrorCode | undefined {
  if (put.key.length === 0) return "empty-key";
  if (put.ignoreValue === true && (put.value?.length ?? 0) > 0) return "value-provided";
  if (put.ignoreLease === true && (put.lease ?? 0n) !== 0n) return "lease-provided";
  return undefined;
}

function checkLists(txn: TxnRequest, operationsMax: number): StoreErrorCode | undefined {
  const { compare = [], success = [], failure = [] } = txn;
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > operationsMax) return "too-many-operations";
  for (const { key } of compare) if (key.length === 0) return "empty-key";
  for (const operations of [success, failure]) {
    for (const operation of operations) {
      const error = checkFields(operation, operationsMax - longest);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}
