/**
 * Draws requests of users with different rights. It leaves out the known differences, and for an
 * old etcd what that doesn't check.
 */

import type { KeyRange, Operation, Permission, StoreErrorCode, TxnRequest } from "@holdfast/kv";
import type { Random } from "@holdfast/virtual";
import { LEASES } from "./draw-request.ts";
import { bytes, type UnaryRequest } from "./request.ts";

const PASSWORD = "secret";
const USERS = ["root", "ann", "bob"];
const ROLES = ["root", "r1", "r2"];
const TYPES = ["read", "write", "readwrite"] as const;
const KEYS = "abcdef";
/** For each key one range that begins there: nothing, a key, or `\0`. */
const ENDS = ["c", "", "e", "f", "\0", "g"];

/** What these requests can lead to. None lacks its permission, on which etcd may panic. */
export const AUTH_ERRORS: readonly StoreErrorCode[] = [
  "user-empty",
  "user-exists",
  "user-not-found",
  "role-empty",
  "role-exists",
  "role-not-found",
  "role-not-granted",
  "permission-not-granted",
  "permission-denied",
  "root-user-missing",
  "root-role-missing",
  "invalid-auth-management",
  "auth-not-enabled",
  "authentication-failed",
];

export const AUTH_START: readonly UnaryRequest[] = [
  { kind: "auth-enable" },
  ...USERS.map((name) => ({ kind: "user-add", name, password: PASSWORD }) as const),
  ...ROLES.map((name) => ({ kind: "role-add", name }) as const),
  { kind: "auth-enable" },
  { kind: "user-grant-role", user: "root", role: "root" },
  { kind: "auth-enable" },
  ...USERS.map(signIn),
  { kind: "user-grant-role", user: "ann", role: "r1", caller: "root" },
  { kind: "user-grant-role", user: "ann", role: "r2", caller: "root" },
  { kind: "user-grant-role", user: "bob", role: "r2", caller: "root" },
  ...[0, 1, 2, 3].map((at) => ({ ...grant(`r${1 + (at % 2)}`, "readwrite", at), caller: "root" })),
];

/** Leaves no users and roles, so some answers are errors. */
export const AUTH_END: readonly UnaryRequest[] = [
  signIn("root"),
  { kind: "auth-disable", caller: "root" },
  ...USERS.map((name) => ({ kind: "user-delete", name }) as const),
  ...ROLES.map((role) => ({ kind: "role-delete", role }) as const),
];

export class AuthDraw {
  readonly #random: Random;
  readonly #isOld: boolean;

  constructor(random: Random, isOld: boolean) {
    this.#random = random;
    this.#isOld = isOld;
  }

  next(): readonly UnaryRequest[] {
    const kind = this.#random.below(20);
    const caller = this.#pick(["root", "ann", "ann", "ann", "ann", "bob", "bob", undefined]);
    if (kind < 5) return this.#withSignIn(this.#change(), this.#random.chance(5, 6));
    if (kind < 8) return [{ ...this.#query(), caller }];
    if (kind < 11 && !this.#isOld) return [{ ...this.#leaseRequest(), caller }];
    return [{ ...this.#keyRequest(), caller }];
  }

  /** Some changes end tokens. Their users try the old one, and then sign in again. */
  #withSignIn(change: UnaryRequest, isRoot: boolean): readonly UnaryRequest[] {
    if (!isRoot) return [{ ...change, caller: "ann" }];
    const sent = { ...change, caller: "root" };
    const again = (caller: string) => [{ ...this.#keyRequest(), caller }, signIn(caller)];
    switch (change.kind) {
      case "auth-disable":
        return [sent, ...again("ann"), { kind: "auth-enable" }, ...USERS.flatMap(again)];
      case "user-add":
      case "user-change-password":
        return [sent, ...again(change.name)];
      default:
        return [sent];
    }
  }

  #change(): UnaryRequest {
    const [name, role] = [this.#pick([...USERS, ""]), this.#pick([...ROLES, ""])];
    const at = this.#random.below(KEYS.length);
    switch (this.#random.below(14)) {
      case 0:
        return { kind: "user-add", name, password: PASSWORD };
      case 1:
        return { kind: "user-delete", name };
      case 2:
        return { kind: "user-change-password", name, password: PASSWORD };
      case 3:
      case 4:
        return { kind: "user-grant-role", user: name, role };
      case 5:
        return { kind: "user-revoke-role", name, role };
      case 6:
        return { kind: "role-add", name: role };
      case 7:
        return { kind: "role-delete", role };
      case 8:
      case 9:
        return { kind: "role-revoke-permission", role, ...rangeAt(at) };
      case 10:
        return { kind: this.#pick(["auth-enable", "auth-disable"]) };
      default:
        return grant(role, this.#pick(TYPES), at);
    }
  }

  #query(): UnaryRequest {
    const [name, role] = [this.#pick([...USERS, "eve"]), this.#pick(["r1", "r2", ""])];
    const password = this.#random.chance(1, 4) ? "wrong" : PASSWORD;
    return this.#pick<UnaryRequest>([
      { kind: "user-get", name },
      { kind: "role-get", role },
      { kind: "user-list" },
      { kind: "role-list" },
      { kind: "authenticate", name, password },
    ]);
  }

  #leaseRequest(): UnaryRequest {
    const id = this.#pick(LEASES.slice(0, 2));
    return this.#pick<UnaryRequest>([
      { kind: "lease-grant", id, ttl: 5000 },
      { kind: "lease-revoke", id },
      { kind: "lease-keep-alive", id },
      { kind: "lease-time-to-live", id, keys: this.#random.chance(1, 2) },
      { kind: "compact", revision: -1 },
      { kind: "alarm", action: "deactivate", member: 1, type: "nospace" },
    ]);
  }

  #keyRequest(): UnaryRequest {
    return this.#random.chance(1, 3) ? { kind: "txn", ...this.#txn() } : this.#operation(false);
  }

  /** In a transaction, an old etcd checks neither the previous value nor the lease of a put. */
  #operation(isInTxn: boolean): Operation & UnaryRequest {
    const prevKv = this.#random.chance(1, 2);
    const put = { kind: "put", key: this.#keys().key } as const;
    const lease = this.#pick([0n, 0n, ...LEASES.slice(0, 2)]);
    return this.#pick<Operation & UnaryRequest>([
      isInTxn && this.#isOld ? put : { ...put, lease, prevKv },
      { kind: "range", ...this.#keys() },
      { kind: "delete-range", ...this.#keys(), prevKv },
    ]);
  }

  #txn(): TxnRequest {
    const operations = (): Operation[] => {
      const isNested = !this.#isOld && this.#random.chance(1, 4);
      return [isNested ? { kind: "txn", ...this.#txn() } : this.#operation(true)];
    };
    const compare = { ...this.#keys(), target: "version", operand: 1, result: "less" } as const;
    return { compare: [compare], success: operations(), failure: operations() };
  }

  /** Never an empty range: see the known difference. */
  #keys(): KeyRange {
    const at = this.#random.below(KEYS.length);
    const later = this.#pick([...KEYS.slice(at + 1), "\0"]);
    return { key: bytes(KEYS.charAt(at)), rangeEnd: bytes(this.#pick(["", later])) };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}

function signIn(name: string): UnaryRequest {
  return { kind: "authenticate", name, password: PASSWORD };
}

function rangeAt(at: number): Required<KeyRange> {
  return { key: bytes(KEYS.charAt(at)), rangeEnd: bytes(ENDS[at] ?? "") };
}

function grant(name: string, type: Permission["type"], at: number): UnaryRequest {
  return { kind: "role-grant-permission", name, permission: { type, ...rangeAt(at) } };
}
