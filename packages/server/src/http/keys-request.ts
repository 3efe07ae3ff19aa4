/** Reads the bodies of the live page's requests about keys. */

import {
  DELETE_RANGE_REQUEST,
  type Operation,
  PUT_REQUEST,
  RANGE_REQUEST,
  TXN_REQUEST,
} from "@holdfast/kv";
import { readJson } from "./request-json.ts";

interface KeysRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly hidesLocks: boolean;
}

/** The body of a put, a deletion or a transaction of etcd's API. Throws `RpcError`. */
export function readWrite(
  path: string,
  body: string,
): Extract<Operation, { readonly kind: "put" | "delete-range" | "txn" }> {
  if (path === "/v3/kv/txn") return readJson(TXN_REQUEST, body);
  return path === "/v3/kv/put" ? readJson(PUT_REQUEST, body) : readJson(DELETE_RANGE_REQUEST, body);
}

/** `POST /keys` has a range as in etcd's API, and optionally `hide_locks`. Throws `RpcError`. */
export function readKeysRequest(body: string): KeysRequest {
  const { key, rangeEnd = [] } = readJson(RANGE_REQUEST, body);
  // The page forwards this request to a member's peer port, whose encoding refuses a Buffer.
  const range = { key: Uint8Array.from(key), rangeEnd: Uint8Array.from(rangeEnd) };
  try {
    return { ...range, hidesLocks: JSON.parse(body).hide_locks === true };
  } catch {
    // etcd's API also accepts bodies that `JSON.parse` rejects, such as an empty one.
    return { ...range, hidesLocks: false };
  }
}
