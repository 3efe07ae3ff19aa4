/** Changes each put of a transaction. */

import type { Operation, TxnRequest } from "./request.ts";

type Put = Extract<Operation, { readonly kind: "put" }>;

/** Calls `change` depth first, and for `success` first. Other fields of `txn` are kept. */
export function mapPuts<T extends TxnRequest>(txn: T, change: (put: Put) => Put): T {
  const inOperation = (one: Operation): Operation => {
    if (one.kind === "txn") return mapPuts(one, change);
    return one.kind === "put" ? change(one) : one;
  };
  return { ...txn, success: txn.success?.map(inOperation), failure: txn.failure?.map(inOperation) };
}
