/**
 * Draws requests of users with different rights. It leaves out what etcd 3.4 doesn't check, and
 * permissions that it keeps twice: see the known differences.
 */

import type { KeyRange, Operation, Permission, TxnRequest } from "@holdfast/kv";
import type { Random } from "@holdfast/virtual";
import { LEASES } from "./draw-request.ts";
import type { Request } from "./gateway-request.ts";
import { PASSWORD } from "./pair.ts";

const USERS = ["root", "ann", "bob"];
const ROLES = ["root", "r1", "r2"];
const TYPES = ["read", "write", "readwrite"] as const;
const KEYS = "abcdef";
/** For each key one range that begins there: nothing, a key, or `\0`. */
const ENDS = ["c", "", "e", "f", "\0", "g"];

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

export const AUTH_START: readonly Request[] = [
  { kind: "auth-enable" },
  ...USERS.map((name) => ({ kind: "user-add", name, password: PASSWORD }) as const),
  ...ROLES.map((name) => ({ kind: "role-add", name }) as const),
  { kind: "auth-enable" },
  { kind: "user-grant-role", user: "root", role: "root" },
  { kind: "auth-enable" },
  { kind: "user-grant-role", user: "ann", role: "r1", caller: "root" },
  { kind: "user-grant-role", user: "ann", role: "r2", caller: "root" },
  { kind: "user-grant-role", user: "bob", role: "r2", caller: "root" },
  ...[0, 1, 2, 3].map((at) => ({ ...grant(`r${1 + (at % 2)}`, "readwrite", at), caller: "root" })),
];

/** Leaves no users and roles, so some answers are errors. */
export const AUTH_END: readonly Request[] = [
  { kind: "auth-disable", caller: "root" },
  ...USERS.map((name) => ({ kind: "user-delete", name }) as const),
  ...ROLES.map((role) => ({ kind: "role-delete", role }) as const),
];

export class AuthDraw {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): readonly Request[] {
    const kind = this.#random.below(10);
    if (kind < 4) {
      const isAdmin = this.#random.chance(5, 6);
      return [{ ...this.#change(), caller: isAdmin ? "root" : "ann" }];
    }
    const caller = this.#pick(["root", "ann", "ann", "ann", "bob", "bob"]);
    const hasOldToken = this.#random.chance(1, 12);
    if (kind < 6) return [{ ...this.#query(), caller, hasOldToken }];
    const request = this.#keyRequest();
    return [this.#random.chance(1, 12) ? request : { ...request, caller, hasOldToken }];
  }

  #change(): Request {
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

  #query(): Request {
    const [name, role] = [this.#pick([...USERS, ""]), this.#pick(["r1", "r2", ""])];
    const password = this.#pick([PASSWORD, "wrong"]);
    return this.#pick<Request>([
      { kind: "user-get", name },
      { kind: "role-get", role },
      { kind: "user-list" },
      { kind: "role-list" },
      { kind: "authenticate", name, password },
    ]);
  }

  #keyRequest(): Request {
    const lease = this.#pick([0n, 0n, ...LEASES.slice(0, 2)]);
    const prevKv = this.#random.chance(1, 2);
    switch (this.#random.below(8)) {
      case 0:
        return { kind: "txn", ...this.#txn() };
      case 1:
        return { kind: "delete-range", ...this.#keys(), prevKv };
      case 2:
      case 3:
      case 4:
        return { kind: "put", key: this.#keys().key, lease, prevKv };
      default:
        return { kind: "range", ...this.#keys() };
    }
  }

  #txn(): TxnRequest {
    const operations = (): Operation[] => [
      this.#pick<Operation>([
        { kind: "put", key: this.#keys().key },
        { kind: "range", ...this.#keys() },
        { kind: "delete-range", ...this.#keys(), prevKv: true },
      ]),
    ];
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

function rangeAt(at: number): Required<KeyRange> {
  return { key: bytes(KEYS.charAt(at)), rangeEnd: bytes(ENDS[at] ?? "") };
}

function grant(name: string, type: Permission["type"], at: number): Request {
  return { kind: "role-grant-permission", name, permission: { type, ...rangeAt(at) } };
}
