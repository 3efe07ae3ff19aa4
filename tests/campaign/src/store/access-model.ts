/** Why the store must refuse a command: its caller may not send it, or there is no space. */

import type {
  Alarm,
  Caller,
  Command,
  KeyRange,
  Operation,
  Permission,
  StoreErrorCode,
} from "@holdfast/kv";

/** May do everything. */
export const ROOT = "root";
/** May only use the keys for which its role has a permission. */
export const USER = "ann";
export const ROLE = "some-keys";

/** In runs with users, each store begins like this. */
export const WITH_USERS: readonly Command[] = [
  { kind: "user-add", name: ROOT },
  { kind: "user-grant-role", user: ROOT, role: ROOT },
  { kind: "user-add", name: USER },
  { kind: "role-add", name: ROLE },
  { kind: "user-grant-role", user: USER, role: ROLE },
  { kind: "auth-enable" },
];

/** The only alarm that clients raise. */
export const NO_SPACE: Alarm = { member: 1, type: "nospace" };

type Check = StoreErrorCode | undefined;

export class AccessModel {
  /** Each change of a permission makes it higher, and so does each of `WITH_USERS` but the last. */
  revision: number = WITH_USERS.length;
  isFull = false;
  /** All are for reading and writing. */
  #permissions: readonly Permission[] = [];
  readonly #keysOfLease: (lease: bigint) => readonly Uint8Array[];

  constructor(keysOfLease: (lease: bigint) => readonly Uint8Array[]) {
    this.#keysOfLease = keysOfLease;
  }

  /** `caller` is undefined in runs without users. */
  whyRefused(command: Command, caller: Caller | undefined): Check {
    const error = caller && this.#whyForbidden(command, caller);
    if (error !== undefined || !this.isFull) return error;
    return command.kind === "lease-grant" || puts(command) ? "no-space" : undefined;
  }

  /** Changes permissions, or raises or ends the alarm. Returns the response or an error. */
  change(command: Command): object | StoreErrorCode {
    const { kind } = command;
    switch (kind) {
      case "alarm": {
        const isChange = command.action === "activate" || this.isFull;
        this.isFull = command.action === "activate";
        return { kind, alarms: isChange ? [NO_SPACE] : [] };
      }
      case "role-grant-permission": {
        const { permission } = command;
        if (permission === undefined) return "permission-not-given";
        this.#permissions = [...this.#without(permission), permission];
        break;
      }
      case "role-revoke-permission": {
        const left = this.#without(command);
        if (left.length === this.#permissions.length) return "permission-not-granted";
        this.#permissions = left;
        break;
      }
      default:
        throw new RangeError(`No client sends ${kind}`);
    }
    this.revision++;
    return { kind };
  }

  #without(range: KeyRange): readonly Permission[] {
    return this.#permissions.filter((one) => !covers(one, range) || !covers(range, one));
  }

  #whyForbidden(request: Command | Operation, caller: Caller): Check {
    const access = (range: KeyRange): Check => this.#whyNoAccess(range, caller);
    const lease = (id: bigint): Check =>
      id === 0n || caller.user === ROOT
        ? undefined
        : first(this.#keysOfLease(id), (key) => access({ key }));
    switch (request.kind) {
      case "put":
        return access(request) ?? lease(request.lease ?? 0n);
      case "range":
      case "delete-range":
        return access(request);
      case "txn": {
        const { compare = [], success = [], failure = [] } = request;
        const inner = [...success, ...failure];
        return first(compare, access) ?? first(inner, (one) => this.#whyForbidden(one, caller));
      }
      case "lease-grant":
        return undefined;
      case "lease-revoke":
      case "lease-keep-alive":
        return lease(request.id);
      default:
        return caller.user === ROOT ? undefined : "permission-denied";
    }
  }

  #whyNoAccess(range: KeyRange, { user, authRevision }: Caller): Check {
    if (authRevision < this.revision) return "old-auth-revision";
    const isAllowed = user === ROOT || this.#permissions.some((one) => covers(one, range));
    return isAllowed ? undefined : "permission-denied";
  }
}

function first<T>(items: readonly T[], check: (item: T) => Check): Check {
  return items.map(check).find((error) => error !== undefined);
}

function puts(command: Command | Operation): boolean {
  if (command.kind !== "txn") return command.kind === "put";
  return [...(command.success ?? []), ...(command.failure ?? [])].some(puts);
}

/** Simulated clients use single keys of one byte, and ranges without an end. */
function covers(one: KeyRange, other: KeyRange): boolean {
  const [from = 0, start = 0] = [one.key[0], other.key[0]];
  return one.rangeEnd === undefined
    ? other.rangeEnd === undefined && start === from
    : start >= from;
}
