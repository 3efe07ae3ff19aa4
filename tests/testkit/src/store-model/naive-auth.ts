/** Users, roles and permissions of the naive store. All is searched whenever it is needed. */

import type {
  AuthAnswer,
  AuthCommand,
  AuthQuery,
  Caller,
  Command,
  KeyRange,
  Operation,
  Permission,
  StoreErrorCode,
  UserAddRequest,
  UserCommand,
} from "@holdfast/kv";
import { isIn } from "./naive-range.ts";

type Check = StoreErrorCode | undefined;

interface User {
  readonly name: string;
  hash: string;
  readonly noPassword: boolean;
  roles: string[];
}

interface Role {
  readonly name: string;
  permissions: Permission[];
}

const NONE = new Uint8Array();

export class NaiveAuth {
  isEnabled = false;
  revision = 1;
  #users: User[] = [];
  #roles: Role[] = [];

  apply(command: AuthCommand): Check {
    const before = JSON.stringify([this.#users, this.#roles]);
    const wasEnabled = this.isEnabled;
    const error = this.#change(command);
    // Setting the same password or permission again is a change too.
    const isRepeated =
      command.kind === "user-change-password" || command.kind === "role-grant-permission";
    const isChanged = before !== JSON.stringify([this.#users, this.#roles]) || isRepeated;
    if (error === undefined && (isChanged || (wasEnabled && !this.isEnabled))) this.revision++;
    return error;
  }

  answer(query: AuthQuery, caller: Caller | undefined): AuthAnswer | StoreErrorCode {
    const roles = this.#user(caller?.user)?.roles ?? [];
    const isOwn =
      (query.kind === "user-get" && query.name === (caller?.user ?? "")) ||
      (query.kind === "role-get" && roles.includes(query.role));
    const error = isOwn ? undefined : this.#whyNotRoot(caller);
    if (error !== undefined) return error;
    if (query.kind === "user-list") {
      return { kind: "user-list", users: this.#users.map(({ name }) => name).sort() };
    }
    if (query.kind === "role-list") {
      return { kind: "role-list", roles: this.#roles.map(({ name }) => name).sort() };
    }
    if (query.kind === "user-get") {
      const user = this.#user(query.name);
      return user ? { kind: "user-get", roles: user.roles } : "user-not-found";
    }
    const role = this.#role(query.role);
    const all: Permission = { type: "readwrite", key: NONE, rangeEnd: Uint8Array.of(0) };
    const permissions = query.role === "root" ? [all] : role?.permissions;
    return role && permissions ? { kind: "role-get", permissions } : "role-not-found";
  }

  hashedPasswordOf(name: string): string {
    if (!this.isEnabled) return "auth-not-enabled";
    const user = this.#user(name);
    return !user || user.noPassword ? "authentication-failed" : user.hash;
  }

  /** `keysOf` returns the keys that are attached to a lease. */
  check(
    request: Command | Operation,
    caller: Caller | undefined,
    keysOf: (lease: bigint) => readonly Uint8Array[],
  ): Check {
    if (!this.isEnabled || request.kind === "empty") return undefined;
    const canRead = (range: KeyRange): Check => this.#whyNoAccess("read", range, caller);
    const canWrite = (range: KeyRange): Check => this.#whyNoAccess("write", range, caller);
    const canWriteLease = (id: bigint): Check =>
      this.#whyNotRoot(caller) && first(keysOf(id).map((key) => canWrite({ key })));
    const isKnown = caller === undefined ? "user-empty" : undefined;
    switch (request.kind) {
      case "range":
        return canRead(request);
      case "put":
      case "delete-range": {
        const lease = request.kind === "put" ? (request.lease ?? 0n) : 0n;
        const checks = [canWrite(request), canWriteLease(lease)];
        return first(request.prevKv === true ? [...checks, canRead(request)] : checks);
      }
      case "txn":
        return first([
          ...(request.compare ?? []).map(canRead),
          ...[...(request.success ?? []), ...(request.failure ?? [])].map((operation) =>
            this.check(operation, caller, keysOf),
          ),
        ]);
      case "lease-grant":
        return isKnown;
      case "lease-revoke":
      case "lease-keep-alive":
        return isKnown ?? canWriteLease(request.id);
      default:
        return this.#whyNotRoot(caller);
    }
  }

  #user(name: string | undefined): User | undefined {
    return this.#users.find((user) => user.name === name);
  }

  #role(name: string): Role | undefined {
    return this.#roles.find((role) => role.name === name);
  }

  #whyNotRoot(caller: Caller | undefined): Check {
    if (!this.isEnabled) return undefined;
    if (caller === undefined) return "user-empty";
    const user = this.#user(caller.user);
    if (user === undefined) return "user-not-found";
    return user.roles.includes("root") ? undefined : "permission-denied";
  }

  /**
   * What is allowed changes only where a permission begins or ends. So it is enough to look at
   * those places in the range, and at its first key.
   */
  #whyNoAccess(type: "read" | "write", range: KeyRange, caller: Caller | undefined): Check {
    if (caller === undefined) return "user-empty";
    if (caller.authRevision < this.revision) return "old-auth-revision";
    const roles = this.#user(caller.user)?.roles ?? [];
    if (roles.includes("root")) return undefined;
    const permissions = roles
      .flatMap((role) => this.#role(role)?.permissions ?? [])
      .filter((permission) => permission.type.includes(type));
    const places = permissions.flatMap(({ key, rangeEnd = NONE }) => [
      key,
      rangeEnd.length > 0 ? rangeEnd : Buffer.concat([key, Uint8Array.of(0)]),
    ]);
    const keys = [range.key, ...places.filter((place) => isIn(range, place))];
    const isAllowed = keys.every((key) => permissions.some((permission) => isIn(permission, key)));
    return isAllowed ? undefined : "permission-denied";
  }

  #change(command: AuthCommand): Check {
    switch (command.kind) {
      case "auth-enable": {
        const root = this.#user("root");
        if (root === undefined) return "root-user-missing";
        if (!root.roles.includes("root")) return "root-role-missing";
        this.isEnabled = true;
        return undefined;
      }
      case "auth-disable":
        this.isEnabled = false;
        return undefined;
      case "role-add":
        if (command.name === "") return "role-empty";
        if (this.#role(command.name)) return "role-exists";
        this.#roles.push({ name: command.name, permissions: [] });
        return undefined;
      case "role-delete":
        return this.#deleteRole(command.role);
      case "role-grant-permission":
      case "role-revoke-permission":
        return this.#changePermission(command);
      case "user-add":
        return this.#addUser(command);
      default:
        return this.#changeUser(command);
    }
  }

  #deleteRole(role: string): Check {
    if (this.isEnabled && role === "root") return "invalid-auth-management";
    if (!this.#role(role)) return "role-not-found";
    this.#roles = this.#roles.filter(({ name }) => name !== role);
    for (const user of this.#users) remove(user.roles, role);
    return undefined;
  }

  #addUser({ name, hashedPassword = "", options }: UserAddRequest): Check {
    if (name === "") return "user-empty";
    if (this.#user(name)) return "user-exists";
    const noPassword = options?.noPassword === true;
    this.#users.push({ name, hash: hashedPassword, noPassword, roles: [] });
    return undefined;
  }

  #changeUser(command: Exclude<UserCommand, { readonly kind: "user-add" }>): Check {
    const name = command.kind === "user-grant-role" ? command.user : command.name;
    const takesRoot =
      command.kind === "user-delete" ||
      (command.kind === "user-revoke-role" && command.role === "root");
    if (this.isEnabled && name === "root" && takesRoot) return "invalid-auth-management";
    const user = this.#user(name);
    if (!user) return "user-not-found";
    switch (command.kind) {
      case "user-delete":
        this.#users = this.#users.filter((one) => one !== user);
        return undefined;
      case "user-change-password":
        user.hash = command.hashedPassword ?? "";
        return undefined;
      case "user-revoke-role":
        return remove(user.roles, command.role) ? undefined : "role-not-granted";
      case "user-grant-role":
        if (command.role !== "root" && !this.#role(command.role)) return "role-not-found";
        user.roles = [...new Set([...user.roles, command.role])].sort();
        return undefined;
    }
  }

  #changePermission(
    command: Extract<AuthCommand, { readonly kind: `role-${string}-permission` }>,
  ): Check {
    const isGrant = command.kind === "role-grant-permission";
    const range = isGrant ? command.permission : command;
    if (range === undefined) return "permission-not-given";
    const { key, rangeEnd = NONE } = range;
    const isEmpty = rangeEnd.length > 0 && !isIn({ key, rangeEnd }, key);
    if (isGrant && (key.length === 0 || isEmpty)) return "invalid-auth-management";
    const role = this.#role(isGrant ? command.name : command.role);
    if (role === undefined) return "role-not-found";
    const at = role.permissions.findIndex(
      (one) =>
        Buffer.compare(one.key, key) === 0 && Buffer.compare(one.rangeEnd ?? NONE, rangeEnd) === 0,
    );
    if (!isGrant) {
      if (at < 0) return "permission-not-granted";
      role.permissions.splice(at, 1);
    } else if (command.permission) {
      const permission = { type: command.permission.type, key, rangeEnd };
      if (at >= 0) role.permissions[at] = permission;
      else role.permissions.push(permission);
      role.permissions.sort((a, b) => Buffer.compare(a.key, b.key));
    }
    return undefined;
  }
}

function first(checks: readonly Check[]): Check {
  return checks.find((error) => error !== undefined);
}

/** Returns whether it was there. */
function remove(names: string[], name: string): boolean {
  const at = names.indexOf(name);
  if (at >= 0) names.splice(at, 1);
  return at >= 0;
}
