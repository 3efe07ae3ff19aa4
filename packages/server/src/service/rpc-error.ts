/** Errors that clients of the HTTP API see, with gRPC's codes and etcd's messages. */

import { NotDone, Unknown } from "@holdfast/cluster";
import { RangeRefused } from "@holdfast/cluster/internal";
import { type StoreErrorCode, storeErrorStatus, storeErrorText } from "@holdfast/kv";
import { ResultLostError } from "@holdfast/replica";

/** HTTP status by error code, as in etcd's gateway. */
const HTTP_STATUS = {
  "invalid-argument": 400,
  "deadline-exceeded": 504,
  "not-found": 404,
  "permission-denied": 403,
  "resource-exhausted": 429,
  "failed-precondition": 412,
  "out-of-range": 400,
  unimplemented: 501,
  internal: 500,
  unavailable: 503,
  "data-loss": 500,
} as const;

const GRPC_CODE: Record<RpcCode, number> = {
  "invalid-argument": 3,
  "deadline-exceeded": 4,
  "not-found": 5,
  "permission-denied": 7,
  "resource-exhausted": 8,
  "failed-precondition": 9,
  "out-of-range": 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  "data-loss": 15,
};

type RpcCode = keyof typeof HTTP_STATUS;

/** An error response. The message is sent to the client. */
export class RpcError extends Error {
  readonly grpcCode: number;
  readonly httpStatus: number;
  /** Methods that the path supports, for the `allow` header. Only with status 405. */
  readonly allow: string | undefined;

  constructor(
    code: RpcCode,
    message: string,
    options: {
      readonly httpStatus?: number;
      readonly allow?: string;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, { cause: options.cause });
    this.name = "RpcError";
    this.grpcCode = GRPC_CODE[code];
    this.httpStatus = options.httpStatus ?? HTTP_STATUS[code];
    this.allow = options.allow;
  }

  /** The response body, in the form of etcd's gateway. */
  body(): { readonly error: string; readonly message: string; readonly code: number } {
    return { error: this.message, message: this.message, code: this.grpcCode };
  }
}

/** The store refuses the request. */
export function storeError(code: StoreErrorCode): RpcError {
  return new RpcError(storeErrorStatus(code), storeErrorText(code));
}

/** Converts the error of a call on the member. */
export function rpcError(cause: unknown): RpcError {
  if (cause instanceof RpcError) return cause;
  if (cause instanceof RangeRefused) return new RpcError(cause.status, cause.message, { cause });
  if (cause instanceof NotDone) return notDone(cause);
  if (!(cause instanceof Unknown)) {
    const text = cause instanceof Error ? cause.message : String(cause);
    return new RpcError("internal", `internal error: ${text}`, { cause });
  }
  if (cause.cause instanceof ResultLostError) {
    const message = "etcdserver: the write was applied, but its response is lost";
    return new RpcError("internal", message, { cause });
  }
  return new RpcError(
    "deadline-exceeded",
    "etcdserver: request timed out, the outcome is unknown: the write may or may not be applied",
    { cause },
  );
}

function notDone(cause: NotDone): RpcError {
  switch (cause.reason) {
    case "no-leader":
      return new RpcError("unavailable", "etcdserver: no leader", { cause });
    case "overloaded":
      return new RpcError("resource-exhausted", "etcdserver: too many requests", { cause });
    case "no-space":
      return storeError("no-space");
    case "too-large":
      return tooLarge(cause);
    case "closed":
    case "failed":
      return new RpcError("unavailable", "etcdserver: server stopped", { cause });
    default:
      return new RpcError("unavailable", `etcdserver: not applied: ${cause.reason}`, { cause });
  }
}

/** The error for requests above the size limit. */
export function tooLarge(cause?: unknown): RpcError {
  return new RpcError("invalid-argument", "etcdserver: request is too large", {
    httpStatus: 413,
    cause,
  });
}
