/** Tells whether two processes reach the same ports at the same addresses. */

import { existsSync, readlinkSync } from "node:fs";
import { bootId } from "../disk/place.ts";

const NAMESPACE = "/proc/self/ns/net";

let known: { readonly id: string | undefined } | undefined;

/**
 * The same in processes with one boot of Linux and one network namespace. Other systems have no
 * namespaces, so there it is the name of the system. Undefined if Linux doesn't say.
 */
export function networkId(): string | undefined {
  known ??= { id: process.platform === "linux" ? linuxId() : process.platform };
  return known.id;
}

function linuxId(): string | undefined {
  try {
    // A kernel without namespaces has no such link.
    return `${bootId().trim()} ${existsSync(NAMESPACE) ? readlinkSync(NAMESPACE) : ""}`;
  } catch {
    return undefined;
  }
}
