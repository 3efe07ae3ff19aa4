/** What a command needs: access to its keys, the role root, or just a user. */

import type { Command, KeyRange, Operation } from "../request.ts";
import type { Writer } from "../store/writer.ts";
import type { StoreErrorCode } from "../store-error.ts";
import type { Access, Auth } from "./auth.ts";
import type { Caller } from "./auth-request.ts";

type Check = StoreErrorCode | undefined;

/** Checks the commands of a caller. Only needed while `auth` is enabled. */
export class CallerCheck {
  readonly #auth: Auth;
  readonly #writer: Writer;
  readonly #caller: Caller | undefined;

  constructor(auth: Auth, writer: Writer, caller: Caller | undefined) {
    this.#auth = auth;
    this.#writer = writer;
    this.#caller = caller;
  }

  /** Returns the first error. */
  whyForbidden(request: Command | Operation): Check {
    switch (request.kind) {
      case "range":
        return this.#whyNoAccess("read", request);
      case "put":
        return this.#whyNoChange(request) ?? this.#whyNoLease(request.lease ?? 0n);
      case "delete-range":
        return this.#whyNoChange(request);
      case "txn": {
        // Both branches, because the choice between them says something about the compared keys.
        const { compare = [], success = [], failure = [] } = request;
        const id = "revoke" in request ? request.revoke : undefined;
        return (
          (id === undefined ? undefined : this.whyForbidden({ kind: "lease-revoke", id })) ??
          firstError(compare, (range) => this.#whyNoAccess("read", range)) ??
          firstError([...success, ...failure], (operation) => this.whyForbidden(operation))
        );
      }
      case "empty":
        return undefined;
      case "lease-grant":
        return this.#whyNoUser();
      case "lease-revoke":
      case "lease-keep-alive":
        return this.#whyNoUser() ?? this.#whyNoLease(request.id);
      default:
        return this.#auth.whyNotRoot(this.#caller);
    }
  }

  #whyNoAccess(access: Access, range: KeyRange): Check {
    return this.#auth.whyNoAccess(this.#caller, access, range);
  }

  #whyNoChange(request: KeyRange & { readonly prevKv?: boolean | undefined }): Check {
    const error = this.#whyNoAccess("write", request);
    return error ?? (request.prevKv === true ? this.#whyNoAccess("read", request) : undefined);
  }

  /**
   * Whoever may revoke a lease may delete its keys, so the caller must be allowed to write them.
   */
  #whyNoLease(lease: bigint): Check {
    if (this.#auth.whyNotRoot(this.#caller) === undefined) return undefined;
    return firstError(this.#writer.keysOnLease(lease), (key) =>
      this.#whyNoAccess("write", { key }),
    );
  }

  #whyNoUser(): Check {
    return this.#caller === undefined ? "user-empty" : undefined;
  }
}

function firstError<T>(items: readonly T[], check: (item: T) => Check): Check {
  for (const item of items) {
    const error = check(item);
    if (error !== undefined) return error;
  }
  return undefined;
}
