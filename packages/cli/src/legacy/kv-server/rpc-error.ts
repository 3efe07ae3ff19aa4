/**
 * The errors that clients of the HTTP API see: gRPC's codes, etcd's texts, and what the caller can
 * do next.
 */

import { NotCommittedError, OutcomeUnknownError } from "@holdfast/replica";
import { RpcError as ErrorResponse } from "@holdfast/server/internal";

/** The name of a status of gRPC, such as `unavailable`. */
export type RpcCode = ConstructorParameters<typeof ErrorResponse>[0];

/** The error response of today's server, with the field `code` that release fc882c7 had. */
export class RpcError extends ErrorResponse {
  readonly code: RpcCode;

  constructor(...args: ConstructorParameters<typeof ErrorResponse>) {
    super(...args);
    [this.code] = args;
  }

  /** The fields have the order of that release. */
  override body(): { readonly error: string; readonly code: number; readonly message: string } {
    return { error: this.message, code: this.grpcCode, message: this.message };
  }
}

/** Says what became of a write, in the words of the API. */
export function writeError(error: unknown): RpcError {
  if (error instanceof OutcomeUnknownError) {
    return new RpcError(
      "deadline-exceeded",
      "etcdserver: request timed out, the outcome is unknown: the write may or may not be applied",
      { cause: error },
    );
  }
  return commonError(error);
}

/**
 * Says why a read failed. Reads change nothing, so there is no unknown outcome: the caller may just
 * try again.
 */
export function readError(error: unknown): RpcError {
  if (error instanceof OutcomeUnknownError) {
    return new RpcError("unavailable", "etcdserver: request timed out", { cause: error });
  }
  return commonError(error);
}

function commonError(cause: unknown): RpcError {
  if (cause instanceof RpcError) return cause;
  if (!(cause instanceof NotCommittedError)) {
    const text = cause instanceof Error ? cause.message : String(cause);
    return new RpcError("internal", `internal error: ${text}`, { cause });
  }
  switch (cause.reason) {
    case "no-leader":
      return new RpcError("unavailable", "etcdserver: no leader", { cause });
    case "overloaded":
      return new RpcError("resource-exhausted", "etcdserver: too many requests", { cause });
    case "too-large":
      return tooLarge(cause);
    case "closed":
    case "failed":
      return new RpcError("unavailable", "etcdserver: server stopped", { cause });
    default:
      return new RpcError("unavailable", `etcdserver: not applied: ${cause.reason}`, { cause });
  }
}

/** The request can never fit. */
export function tooLarge(cause?: unknown): RpcError {
  return new RpcError("invalid-argument", "etcdserver: request is too large", {
    httpStatus: 413,
    cause,
  });
}
