/**
 * Earlier releases took the name of a directory as it came, with quotes or a carriage return. Such
 * a directory must not be left behind, whether or not the setting has been corrected since.
 */

import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { IDENTITY_NAME } from "@holdfast/replica/internal";
import { NodeConfigError } from "../errors.ts";
import type { Logger } from "../observing/node-log.ts";
import { shown, trimmed } from "./written.ts";

/** Warns if `dir` has an odd name. Throws `NodeConfigError` if it is new and an odd one exists. */
export function checkDirectoryName(dir: string, node: number, log: Logger): void {
  const clean = trimmed(dir);
  if (clean !== dir) {
    const first = existsSync(clean) ? `move the other ${shown(clean)} away, ` : "";
    const remedy = `stop the node, ${first}and rename this directory to ${shown(clean)}`;
    log.warn({ node, event: "odd-directory" }, `keeps its data in ${shown(dir)}: ${remedy}`);
  } else if (!hasData(dir)) {
    const odd = oddNamesOf(dir).find(hasData);
    if (odd === undefined) return;
    const remedy = `rename that to ${shown(dir)}, or move it away to start empty`;
    throw new NodeConfigError("dir", `${shown(dir)} has no data, but ${shown(odd)} has: ${remedy}`);
  }
}

/** Whether a node has run in this directory. */
export function hasData(dir: string): boolean {
  return existsSync(join(dir, IDENTITY_NAME));
}

/** A quote at the start makes even an absolute path relative, so those aren't next to `dir`. */
function oddNamesOf(dir: string): readonly string[] {
  const parent = dirname(dir);
  const siblings = namesIn(parent).filter((name) => trimmed(name) === basename(dir));
  const quoted = ['"', "'"].flatMap((quote) => ["", "\r"].map((end) => quote + dir + quote + end));
  return [...siblings.map((name) => join(parent, name)), ...quoted];
}

function namesIn(dir: string): readonly string[] {
  try {
    return readdirSync(dir);
  } catch {
    // It doesn't exist yet, or may not be listed.
    return [];
  }
}
