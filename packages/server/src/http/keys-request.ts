/** The body of `POST /keys`: a range as in etcd's API, and optionally `hide_locks`. */

import { RANGE_REQUEST } from "@holdfast/kv";
import { readJson } from "./request-json.ts";

interface KeysRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly hidesLocks: boolean;
}

/** Throws `RpcError` if the body is invalid. */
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
