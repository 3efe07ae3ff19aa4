/** Reads whose data a directory holds, for settings that depend on it, before it is opened. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  decodeIdentity,
  IDENTITY_NAME,
  type IdentityContent,
  JOINING_NAME,
  LOST,
} from "@holdfast/replica";
import { namingOwner } from "../disk/permissions.ts";

/** The identity that the start will use, also after a crash while files were set aside. */
export function identityIn(dir: string): IdentityContent | undefined {
  const names = [JOINING_NAME, IDENTITY_NAME, IDENTITY_NAME + LOST];
  const name = names.find((one) => existsSync(join(dir, one)));
  try {
    return name === undefined ? undefined : decodeIdentity(name, readFileSync(join(dir, name)));
  } catch (error) {
    throw namingOwner(error, dir);
  }
}

/** Whether a member has run in this directory. */
export function hasData(dir: string): boolean {
  return existsSync(join(dir, IDENTITY_NAME));
}
