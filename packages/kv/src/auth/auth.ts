/** The users and roles of a store, and what they may do, as in etcd. */

import type { KeyRange } from "../request.ts";
import type { StoreErrorCode } from "../store-error.ts";
import { roleBytes, userBytes } from "./account-size.ts";
import { type Accounts, type Change, ROOT, type Role, type User } from "./accounts.ts";
import type {
  AuthAnswer,
  AuthCommand,
  AuthQuery,
  Caller,
  Permission,
  RoleCommand,
  UserCommand,
} from "./auth-request.ts";
import { changeRole } from "./change-role.ts";
import { changeUser } from "./change-user.ts";
import { CoveredKeys } from "./covered-keys.ts";

/** Everything, for a snapshot. */
export interface AuthState {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

export type Access = "read" | "write";

/** What the role root allows. */
const ALL: Permission = { type: "readwrite", key: new Uint8Array(0), rangeEnd: new Uint8Array(1) };

/** Users can share large roles, so the cache of their permissions can be far larger than those. */
const COVERED_PERMISSIONS_MAX = 200_000;

export class Auth {
  /** Higher after each change of users, roles or permissions. The first one is 1. */
  revision: number;
  /**
   * @internal While auth is enabled: a revision since which this copy knows that it has been. It is
   * not part of the state, so after a snapshot it may be later than on other members.
   */
  enabledSince: number;
  /** @internal The memory that the users and roles take, roughly. */
  bytes: number;
  readonly #accounts: Accounts;
  /** What users may read and write. Valid until the revision changes. */
  readonly #covered = new Map<User, Readonly<Record<Access, CoveredKeys>>>();
  #coveredPermissions = 0;

  constructor(state: AuthState = { isEnabled: false, revision: 1, users: [], roles: [] }) {
    this.revision = state.revision;
    this.enabledSince = state.revision;
    this.#accounts = {
      isEnabled: state.isEnabled,
      users: new Map(state.users.map((user) => [user.name, user])),
      roles: new Map(state.roles.map((role) => [role.name, role])),
    };
    this.bytes = this.#allBytes();
  }

  /** Whether requests are checked. */
  get isEnabled(): boolean {
    return this.#accounts.isEnabled;
  }

  get state(): AuthState {
    const { isEnabled, users, roles } = this.#accounts;
    const { revision } = this;
    return { isEnabled, revision, users: [...users.values()], roles: [...roles.values()] };
  }

  /** Carries out a command, or returns why it is refused. */
  apply(command: AuthCommand): StoreErrorCode | undefined {
    const bytesBefore = this.#bytesAbout(command);
    const change = this.#change(command);
    if (change === "unchanged") return undefined;
    if (change !== "changed") return change;
    this.revision++;
    this.bytes += this.#bytesAbout(command) - bytesBefore;
    this.#forgetCovered();
    return undefined;
  }

  /** Without the role root, callers can only ask about themselves and their roles. */
  answer(query: AuthQuery, caller: Caller | undefined): AuthAnswer | StoreErrorCode {
    const { users, roles } = this.#accounts;
    const error = this.#isAboutCaller(query, caller) ? undefined : this.whyNotRoot(caller);
    if (error !== undefined) return error;
    switch (query.kind) {
      case "user-get": {
        const user = users.get(query.name);
        return user === undefined ? "user-not-found" : { kind: query.kind, roles: user.roles };
      }
      case "role-get": {
        const role = roles.get(query.role);
        if (role === undefined) return "role-not-found";
        const permissions = role.name === ROOT ? [ALL] : role.permissions;
        return { kind: query.kind, permissions };
      }
      case "user-list":
        return { kind: query.kind, users: [...users.keys()].sort() };
      case "role-list":
        return { kind: query.kind, roles: [...roles.keys()].sort() };
    }
  }

  /** The user, or why it can't log in with a password. */
  userWithPassword(name: string): User | StoreErrorCode {
    if (!this.isEnabled) return "auth-not-enabled";
    const user = this.#accounts.users.get(name);
    return user === undefined || user.noPassword ? "authentication-failed" : user;
  }

  /** Why the caller may not access all keys of the range. */
  whyNoAccess(
    caller: Caller | undefined,
    access: Access,
    range: KeyRange,
  ): StoreErrorCode | undefined {
    if (!this.isEnabled) return undefined;
    if (caller === undefined) return "user-empty";
    if (caller.authRevision < this.revision) return "old-auth-revision";
    const user = this.#accounts.users.get(caller.user);
    const isAllowed =
      user?.roles.includes(ROOT) || (user && this.#coveredBy(user)[access].has(range));
    return isAllowed ? undefined : "permission-denied";
  }

  /** Why the caller may not do what needs the role root. As in etcd, its revision can be old. */
  whyNotRoot(caller: Caller | undefined): StoreErrorCode | undefined {
    if (!this.isEnabled) return undefined;
    if (caller === undefined) return "user-empty";
    const user = this.#accounts.users.get(caller.user);
    if (user === undefined) return "user-not-found";
    return user.roles.includes(ROOT) ? undefined : "permission-denied";
  }

  #isAboutCaller(query: AuthQuery, caller: Caller | undefined): boolean {
    // In etcd, the name of a missing caller is empty.
    const { user = "" } = caller ?? {};
    if (query.kind === "user-get") return query.name === user;
    const roles = this.#accounts.users.get(user)?.roles;
    return query.kind === "role-get" && roles?.includes(query.role) === true;
  }

  #change(command: AuthCommand): Change {
    switch (command.kind) {
      case "auth-enable":
        return this.#enable();
      case "auth-disable":
        if (!this.isEnabled) return "unchanged";
        this.#accounts.isEnabled = false;
        return "changed";
      case "user-add":
      case "user-delete":
      case "user-change-password":
      case "user-grant-role":
      case "user-revoke-role":
        return changeUser(this.#accounts, command);
      default:
        return changeRole(this.#accounts, command);
    }
  }

  /** The size of the users and roles that a command may change. */
  #bytesAbout(command: AuthCommand): number {
    const { users, roles } = this.#accounts;
    if (command.kind === "role-delete") return this.#allBytes();
    if (command.kind === "auth-enable" || command.kind === "auth-disable") return 0;
    const name = subjectOf(command);
    const [user, role] = [users.get(name), roles.get(name)];
    return (user ? userBytes(user) : 0) + (role ? roleBytes(role) : 0);
  }

  #allBytes(): number {
    let bytes = 0;
    for (const user of this.#accounts.users.values()) bytes += userBytes(user);
    for (const role of this.#accounts.roles.values()) bytes += roleBytes(role);
    return bytes;
  }

  #forgetCovered(): void {
    this.#covered.clear();
    this.#coveredPermissions = 0;
  }

  #enable(): Change {
    const root = this.#accounts.users.get(ROOT);
    if (root === undefined) return "root-user-missing";
    if (!root.roles.includes(ROOT)) return "root-role-missing";
    if (!this.isEnabled) this.enabledSince = this.revision;
    this.#accounts.isEnabled = true;
    // This is no new revision in etcd, but disabling is one.
    return "unchanged";
  }

  #coveredBy(user: User): Readonly<Record<Access, CoveredKeys>> {
    let covered = this.#covered.get(user);
    if (covered === undefined) {
      const { roles } = this.#accounts;
      const permissions = user.roles.flatMap((role) => roles.get(role)?.permissions ?? []);
      const only = (access: Access): CoveredKeys =>
        new CoveredKeys(permissions.filter(({ type }) => type === access || type === "readwrite"));
      covered = { read: only("read"), write: only("write") };
      if (this.#coveredPermissions > COVERED_PERMISSIONS_MAX) this.#forgetCovered();
      this.#coveredPermissions += permissions.length;
      this.#covered.set(user, covered);
    }
    return covered;
  }
}

/** The name of the user or role that a command is about. */
function subjectOf(command: UserCommand | RoleCommand): string {
  if ("name" in command) return command.name;
  return "user" in command ? command.user : command.role;
}
