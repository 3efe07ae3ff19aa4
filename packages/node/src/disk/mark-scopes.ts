/**
 * Tells at once that a mark is dead, where that can be proved. Otherwise the mark has to be watched
 * for seconds, which a takeover within one container shouldn't cost. So the name of a mark ends
 * with its scope, which is the same for processes that can prove each other's death.
 */

import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import type { HeldClaim } from "./directory-claims.ts";
import { bootId, placeOf } from "./place.ts";
import { newSignature } from "./signature.ts";
import { ownsEveryForm, usesBothForms } from "./system-names.ts";

/** A process that wants a directory, as far as marks are concerned. */
export interface Marker {
  readonly signature: string;
  readonly scope: () => string;
  /** Whether the process of another mark has certainly ended. */
  readonly hasEnded: (signature: string, scope: string) => boolean;
}

const UNKNOWN = "unknown";

/**
 * The scope is the kernel and the directory's inode, where a dead claim proves that its mark is
 * dead too. The path doesn't count, because each container may have the volume at another one.
 */
export function markerWithClaim(dir: string, claim: HeldClaim): Marker {
  const scope = (): string => scopeOf(dir, () => `claim ${kernelId()}`, "");
  return {
    signature: claim.signature,
    scope,
    hasEnded: (signature, other) =>
      other !== UNKNOWN && other === scope() && claim.dead.includes(signature),
  };
}

/**
 * The scope is the network namespace, in which this process owns the directory's `name`.
 *
 * A process on Node 20 owns only the padded form of that name. Release 0.9 on a later Node owns
 * only the other form, and removes every mark in its scope. So Node 20 has a scope of its own.
 */
export function markerWithName(dir: string, name: string): Marker {
  // Windows has one set of names for the whole host.
  const namespace = (): string =>
    process.platform === "win32" ? hostname() : `${bootId()} ${readlinkSync("/proc/self/ns/net")}`;
  const [usual, padded] = [scopeOf(dir, namespace), scopeOf(dir, () => `padded ${namespace()}`)];
  return {
    signature: newSignature(),
    scope: () => (usesBothForms() ? usual : padded),
    hasEnded: (_, other) =>
      other !== UNKNOWN && (other === padded || (other === usual && ownsEveryForm(name))),
  };
}

function scopeOf(dir: string, id: () => string, path?: string): string {
  try {
    return placeOf(dir, id(), path);
  } catch {
    return UNKNOWN;
  }
}

/**
 * Identifies the running kernel. Older versions of gVisor have no boot id, so the boot time and
 * the host name stand in for it. Two sandboxes may share both. That is harmless, because by default
 * neither sees a claim of the other, dead or alive.
 */
function kernelId(): string {
  try {
    return bootId();
  } catch {
    return `${/^btime \d+/m.exec(readFileSync("/proc/stat", "utf8"))} ${hostname()}`;
  }
}
