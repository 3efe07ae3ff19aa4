/** Trims options like flags and variables, which is where they often come from. */

import { bareAddress } from "@holdfast/member";
import { hiddenFlaw, pathIn } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";

const ADDRESSES = ["listen", "peers", "members"];

/** Returns a copy with its directory and addresses trimmed. Throws `NodeConfigError`. */
export function readOptions<T extends object>(options: T): T {
  if (typeof options !== "object" || options === null) return options;
  const read = { ...options } as Record<string, unknown>;
  if (typeof read["dir"] === "string") read["dir"] = directoryIn("dir", read["dir"]);
  for (const name of ADDRESSES) if (name in read) read[name] = bareAddresses(read[name]);
  return read as T;
}

/** Trims the option `name` for a directory that may be created. Throws `NodeConfigError`. */
export function directoryIn(name: string, text: string): string {
  const flaw = hiddenFlaw(text);
  if (flaw !== undefined) throw new NodeConfigError(name, flaw);
  return pathIn(name, text);
}

/** Trims an address, or each one in an array or object. Wrong types are left to the checks. */
export function bareAddresses<T>(given: T): T {
  if (typeof given === "string") return bareAddress(given) as T;
  if (Array.isArray(given)) return given.map(bareOrSame) as T;
  if (typeof given !== "object" || given === null) return given;
  return Object.fromEntries(Object.entries(given).map(([id, one]) => [id, bareOrSame(one)])) as T;
}

function bareOrSame(given: unknown): unknown {
  return typeof given === "string" ? bareAddress(given) : given;
}
