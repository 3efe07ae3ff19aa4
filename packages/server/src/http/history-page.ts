/** `POST /history`: the last changes of a key and its deletions, for which etcd has no request. */

import { RANGE_REQUEST } from "@holdfast/kv/internal";
import type { KvService } from "../service/kv-service.ts";
import { storeError } from "../service/rpc-error.ts";
import { readJson, toBase64 } from "./request-json.ts";
import type { ApiResponse } from "./response-writer.ts";

const CHANGES_MAX = 20;
const START_BYTES = 100;

export interface HistoryPage {
  /** Older changes are gone. -1 before the first compaction. */
  readonly compactedRevision: number;
  /** At most 20, newest first. */
  readonly changes: readonly ChangePage[];
  /** There are older ones. */
  readonly more: boolean;
}

export interface ChangePage {
  readonly revision: number;
  /** 0 if this change has deleted the key. */
  readonly version: number;
  /** Size of the value. */
  readonly bytes: number;
  /** The first bytes of the value, at most 100, in base64. */
  readonly start: string;
}

/** Reads the local store, which may be old. Throws `RpcError`. */
export function historyOf(service: KvService, body: string): ApiResponse {
  const store = service.store.local;
  const { key } = readJson(RANGE_REQUEST, body);
  const error = store.auth.whyNoAccess(undefined, "read", { key });
  if (error !== undefined) throw storeError(error);
  const changes: ChangePage[] = [];
  let more = false;
  store.history(key, ({ modRevision: revision, version, value }) => {
    more = changes.length === CHANGES_MAX;
    if (more) return false;
    const start = toBase64(value.subarray(0, START_BYTES));
    changes.push({ revision, version, bytes: value.length, start });
    return true;
  });
  const page: HistoryPage = { compactedRevision: store.compactedRevision, changes, more };
  return { status: 200, body: page };
}
