/** The memory that users and roles take, roughly. A quota counts it. */

import type { Role, User } from "./accounts.ts";
import type { AuthCommand, Permission } from "./auth-request.ts";

/** For the objects of a user, a role, a permission, or a role of a user. */
const ENTRY_BYTES = 500;

export function userBytes({ name, hashedPassword, roles }: User): number {
  return roles.reduce((sum, role) => sum + textBytes(role), textBytes(name, hashedPassword));
}

export function roleBytes({ name, permissions }: Role): number {
  return permissions.reduce((sum, one) => sum + permissionBytes(one), textBytes(name));
}

/** The most that a command adds to the users and roles. */
export function accountBytesAddedBy(command: AuthCommand): number {
  switch (command.kind) {
    case "user-add":
      return textBytes(command.name, command.hashedPassword);
    case "user-change-password":
      return textBytes("", command.hashedPassword);
    case "user-grant-role":
      return textBytes(command.role);
    case "role-add":
      return textBytes(command.name);
    case "role-grant-permission":
      return command.permission === undefined ? 0 : permissionBytes(command.permission);
    default:
      return 0;
  }
}

function permissionBytes({ key, rangeEnd }: Permission): number {
  return ENTRY_BYTES + key.length + (rangeEnd?.length ?? 0);
}

/** A character takes up to two bytes. */
function textBytes(name: string, hash = ""): number {
  return ENTRY_BYTES + 2 * (name.length + hash.length);
}
