/** Reads the settings of discovery from options, flags and variables: the name and the number. */

import { randomInt } from "node:crypto";
import { isIP } from "node:net";
import { DRAWN_MIN, drawNumber, parseAddress } from "@holdfast/member";
import { isNumber, NUMBER_RULE } from "@holdfast/replica";
import { standardErrorLog } from "../basics/logger.ts";
import { itemsIn, shown, trimmed } from "../basics/written.ts";
import { addressIn, type Refuse } from "./addresses.ts";
import { identityIn } from "./directory-identity.ts";

const RULE = "must be one DNS name that has an address for each replica, like visits:7101";
/** Clouds name their hosts like `ip-10-0-1-23`. */
const NAMED_BY_ADDRESS = /^(?:(?:ip|ec2|host|node|vm)-)?\d{1,3}(?:-\d{1,3}){3}(?:\.|$)/i;
/** With another prefix, it may also be a StatefulSet that is named after its version. */
const MAYBE_AN_ADDRESS = /^[^.]+-(?:(?:10|100|172)-\d+|192-168)-\d+-\d+(?:\.|$)/;

/** Returns `name:port`. */
export function discoverIn(given: unknown, refuse: Refuse): string {
  const wrong = (): Error => refuse(`${RULE}, got ${shown(trimmed(String(given)))}`);
  if (typeof given !== "string" || itemsIn(given).length > 1 || given.includes("=")) throw wrong();
  const name = addressIn(given, refuse);
  const { host, port } = parseAddress(name);
  if (port === 0 || isIP(host) !== 0) throw wrong();
  return name;
}

/**
 * Reads a number, or the name of a numbered replica: `visits-0` is number 1 (discovery-1).
 * Undefined if there is no name.
 */
export function replicaNumberIn(text: string | undefined, refuse: Refuse): number | undefined {
  if (text === undefined) return undefined;
  const name = trimmed(text);
  if (NAMED_BY_ADDRESS.test(name)) {
    const remedy = "leave it out, and the replica keeps the number in its directory, or draws one";
    throw refuse(`is named after an IP address, which can change: ${remedy}`);
  }
  const ordinal = /^[^.]+-(\d+)(?:\.|$)/.exec(name)?.[1];
  if (/^\d+$/.test(name)) {
    if (isNumber(Number(name))) return Number(name);
    throw refuse(`${NUMBER_RULE}, got ${name}`);
  }
  if (MAYBE_AN_ADDRESS.test(name)) {
    const effect = `makes this replica member ${Number(ordinal) + 1}`;
    standardErrorLog().warn(
      {},
      refuse(`${effect}: leave it out if it is named after an IP address`).message,
    );
  }
  // A name that ends in a larger number is a random one, as those of a Deployment's pods.
  if (Number(ordinal) + 1 < DRAWN_MIN) return Number(ordinal) + 1;
  throw refuse(
    "must be a number, or a name that ends in a hyphen and an ordinal like visits-0, got " +
      `${shown(name)}: set it to 1, 2, 3 and so on, or leave it out in all replicas`,
  );
}

/** The number of a replica that wasn't given one. An empty directory doesn't keep `taken`. */
export function numberFor(dir: string, taken?: number): number {
  const { number = 0, founding } = identityIn(dir) ?? {};
  const isKept = founding !== undefined || (number >= DRAWN_MIN && number !== taken);
  return isKept ? number : drawNumber(() => randomInt(2 ** 32));
}
