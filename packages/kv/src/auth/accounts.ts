/** All users and roles, and the rules that commands about either follow. */

import type { StoreErrorCode } from "../store-error.ts";
import type { Caller, Permission } from "./auth-request.ts";

/** The name of the user that must exist, and of the role that may do everything. */
export const ROOT = "root";

/** The program that has the store's files. While auth is enabled, root exists and has its role. */
export const OWNER: Caller = { user: ROOT, authRevision: Number.MAX_SAFE_INTEGER };

export interface User {
  readonly name: string;
  /** Empty if the user has none. */
  readonly hashedPassword: string;
  readonly noPassword: boolean;
  /** In order. */
  readonly roles: readonly string[];
}

export interface Role {
  readonly name: string;
  /** In the order of their keys. */
  readonly permissions: readonly Permission[];
}

export interface Accounts {
  /** Whether requests are checked. Then root keeps its role. */
  isEnabled: boolean;
  readonly users: Map<string, User>;
  readonly roles: Map<string, Role>;
}

/** What a command has done, or why it is refused. */
export type Change = "changed" | "unchanged" | StoreErrorCode;
