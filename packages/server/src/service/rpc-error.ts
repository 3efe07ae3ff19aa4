/** Errors that clients see, with gRPC's codes and etcd's messages. */

import {
  ExcessiveRead,
  type OversizedResponse,
  type StoreErrorCode,
  storeErrorStatus,
  storeErrorText,
} from "@holdfast/kv";
import { NotDone, oversizedError, Unknown } from "@holdfast/library";
import { DIFFERS, StoreRefused, UNREADABLE } from "@holdfast/member";
import { oneLine } from "@holdfast/node";
import { ResultLostError } from "@holdfast/replica";

/** The number of each code in gRPC, and its HTTP status in etcd's gateway. */
const CODES = {
  unknown: { grpc: 2, http: 500 },
  "invalid-argument": { grpc: 3, http: 400 },
  "deadline-exceeded": { grpc: 4, http: 504 },
  "not-found": { grpc: 5, http: 404 },
  "permission-denied": { grpc: 7, http: 403 },
  "resource-exhausted": { grpc: 8, http: 429 },
  "failed-precondition": { grpc: 9, http: 412 },
  "out-of-range": { grpc: 11, http: 400 },
  unimplemented: { grpc: 12, http: 501 },
  internal: { grpc: 13, http: 500 },
  unavailable: { grpc: 14, http: 503 },
  "data-loss": { grpc: 15, http: 500 },
  unauthenticated: { grpc: 16, http: 401 },
} as const;

type RpcCode = keyof typeof CODES;

export interface GrpcStatus {
  readonly code: number;
  readonly text: string;
}

/**
 * Clients of gRPC know errors by their text. The gateway says more, and keeps the status 503 for
 * writes that can safely be sent again.
 */
export const TIMED_OUT: GrpcStatus = {
  code: CODES.unavailable.grpc,
  text: "etcdserver: request timed out",
};

/** An error response. The message is sent to the client. */
export class RpcError extends Error {
  readonly grpcCode: number;
  readonly httpStatus: number;
  readonly inGrpc: GrpcStatus;
  /** Methods that the path supports, for the `allow` header. Only with status 405. */
  readonly allow: string | undefined;
  /** Set if the store has refused the request. */
  readonly reason: StoreErrorCode | undefined;

  constructor(
    code: RpcCode,
    message: string,
    options: {
      readonly httpStatus?: number;
      readonly allow?: string;
      readonly reason?: StoreErrorCode | undefined;
      readonly inGrpc?: GrpcStatus;
      readonly cause?: unknown;
    } = {},
  ) {
    // Clients print it, and it may quote what another user has stored.
    super(oneLine(message), { cause: options.cause });
    this.name = "RpcError";
    this.grpcCode = CODES[code].grpc;
    this.httpStatus = options.httpStatus ?? CODES[code].http;
    this.inGrpc = options.inGrpc ?? { code: this.grpcCode, text: this.message };
    this.allow = options.allow;
    this.reason = options.reason;
  }

  /** The response body, in the form of etcd's gateway. */
  body(): { readonly error: string; readonly message: string; readonly code: number } {
    return { error: this.message, message: this.message, code: this.grpcCode };
  }
}

/** The store refuses the request. */
export function storeError(code: StoreErrorCode): RpcError {
  return new RpcError(storeErrorStatus(code), storeErrorText(code), { reason: code });
}

/** Clients repeat only a call that has written nothing and may succeed elsewhere. */
export function oversized(response: OversizedResponse): RpcError {
  const { message } = oversizedError(response);
  if (response.isUnreadable && !response.hasWritten) return differs(message);
  return new RpcError(response.hasWritten ? "internal" : "invalid-argument", message);
}

/** Converts the error of a call on the member. */
export function rpcError(cause: unknown): RpcError {
  if (cause instanceof RpcError) return cause;
  if (cause instanceof StoreRefused) {
    return new RpcError(cause.status, cause.message, { cause, reason: cause.storeError });
  }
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
    { cause, inGrpc: TIMED_OUT },
  );
}

function notDone(cause: NotDone): RpcError {
  switch (cause.reason) {
    case "no-leader":
      return noLeader(cause);
    case "overloaded":
      return new RpcError("resource-exhausted", "etcdserver: too many requests", { cause });
    case "no-space":
      return storeError("no-space");
    case "too-large":
      if (!(cause.cause instanceof ExcessiveRead)) return tooLarge(cause);
      return new RpcError("invalid-argument", cause.message, { cause });
    case DIFFERS:
    case UNREADABLE:
      return differs(cause.message, cause);
    case "closed":
    case "failed":
      return stopped(cause);
    default:
      return new RpcError("unavailable", `etcdserver: not applied: ${cause.reason}`, {
        cause,
        inGrpc: TIMED_OUT,
      });
  }
}

/** The error for requests above the size limit. */
export function tooLarge(cause?: unknown): RpcError {
  return new RpcError("invalid-argument", "etcdserver: request is too large", { cause });
}

/** For a member whose store is outvoted or damaged. Clients try another one after this status. */
export function differs(why: string, cause?: unknown): RpcError {
  return new RpcError("unavailable", `etcdserver: ${why}`, { cause });
}

/** The client's own deadline has passed. */
export function deadlineExceeded(): RpcError {
  return new RpcError("deadline-exceeded", "context deadline exceeded");
}

export function noLeader(cause?: unknown): RpcError {
  return new RpcError("unavailable", "etcdserver: no leader", { cause });
}

export function stopped(cause?: unknown): RpcError {
  return new RpcError("unavailable", "etcdserver: server stopped", { cause });
}
