/** What `holdfast import` needs besides etcd's API: to raise the revision above that of etcd. */

import { NotDone } from "@holdfast/library";
import { type Method, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError } from "../service/rpc-error.ts";
import { SKIP_REQUEST } from "./import-messages.ts";
import { HEADER_RESPONSE } from "./maintenance-messages.ts";

/** Leaves 10^15 safe integers, as a restore does. */
const REVISION_MAX = 8e15;

export function skipMethod(service: KvService): Method {
  return unary({
    name: "holdfast.Import/Skip",
    paths: [],
    request: SKIP_REQUEST,
    response: HEADER_RESPONSE,
    async answer({ revision }, { signal }) {
      if (revision > REVISION_MAX) {
        throw new RpcError("out-of-range", `The revision must be at most ${REVISION_MAX}`);
      }
      const options = { signal, timeoutMs: service.limits.requestTimeoutMs };
      await service.store.skipTo(revision, options).catch(explain);
      return { header: service.headerAt(service.store.local.revision) };
    },
  });
}

/** Clients would take etcd's error for a timeout, and try again. */
function explain(cause: unknown): never {
  const isOld = cause instanceof NotDone && cause.reason === "old-members";
  throw isOld ? new RpcError("failed-precondition", cause.message, { cause }) : cause;
}
