/** Programs take options from files and variables too, so they are read like those. */

import type { Logger } from "../node-log.ts";
import { bareAddress } from "./addresses.ts";
import { pathIn, shown, trimmed } from "./written.ts";

const ADDRESSES = ["listen", "peers", "members", "address"];

/** A copy with the directory and the addresses that are meant. */
export function readOptions<T extends object>(options: T): T {
  if (typeof options !== "object" || options === null) return options;
  const read = { ...options } as Record<string, unknown>;
  if (typeof read["dir"] === "string") read["dir"] = pathIn(read["dir"]);
  for (const name of ADDRESSES) if (name in read) read[name] = bareAddresses(read[name]);
  return read as T;
}

/** An address, or each one in an array or object. What has a wrong type is left to the checks. */
export function bareAddresses<T>(given: T): T {
  if (typeof given === "string") return bareAddress(given) as T;
  if (Array.isArray(given)) return given.map(bareOrSame) as T;
  if (typeof given !== "object" || given === null) return given;
  return Object.fromEntries(Object.entries(given).map(([id, one]) => [id, bareOrSame(one)])) as T;
}

/** Says so if `pathIn` has kept an odd name. */
export function warnAboutName(dir: string, node: number, log: Logger): void {
  const meant = trimmed(dir);
  if (meant === dir) return;
  const remedy = `stop it, and rename the directory to ${shown(meant)}`;
  const text = `keeps its data in ${shown(dir)}, a name with quotes or spaces around it: ${remedy}`;
  log.warn({ node, event: "odd-directory" }, text);
}

function bareOrSame(given: unknown): unknown {
  return typeof given === "string" ? bareAddress(given) : given;
}
