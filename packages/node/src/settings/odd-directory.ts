/**
 * Earlier releases took the name of a directory as it came, with quotes, a comment or a carriage
 * return. Such a directory must not be left behind, whether or not the setting has been corrected.
 */

import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { IDENTITY_NAME } from "@holdfast/replica";
import { type Logger, writeLog } from "../basics/logger.ts";
import { lineEndFlaw, shown, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";

const ODD = `[\\s\\p{Cf}"'“”‘’]`;
const ODD_START = new RegExp(`^${ODD}+`, "u");
const ODD_END = new RegExp(`${ODD}+(# .*)?$`, "u");

/**
 * Warns if `dir` has an odd name. Throws `NodeConfigError` if it is new, and either has a line end
 * in its name or a twin that is not new.
 */
export function checkDirectoryName(dir: string, node: number, log: Logger): void {
  const flaw = lineEndFlaw(dir);
  if (flaw !== undefined) throw new NodeConfigError("dir", flaw);
  const clean = trimmed(dir);
  const twin = hasData(dir) ? undefined : [clean, ...oddNamesOf(clean)].find(hasData);
  if (twin !== undefined) {
    const remedy =
      clean === dir
        ? `rename that to ${shown(dir)}, or move it away to start empty`
        : "remove the empty one";
    throw new NodeConfigError(
      "dir",
      `${shown(dir)} has no data, but ${shown(twin)} has: ${remedy}`,
    );
  }
  if (clean === dir) return;
  const first = existsSync(clean) ? `move the other ${shown(clean)} away, ` : "";
  const remedy = `stop the member, ${first}and rename this directory to ${shown(clean)}`;
  writeLog(
    log,
    "warn",
    { node, event: "odd-directory" },
    `keeps its data in ${shown(dir)}: ${remedy}`,
  );
}

/** Whether a node has run in this directory. */
export function hasData(dir: string): boolean {
  return existsSync(join(dir, IDENTITY_NAME));
}

/** An odd character at the start makes even an absolute path relative: it begins a folder here. */
function oddNamesOf(dir: string): readonly string[] {
  const starts = new Set(namesIn(".").flatMap((name) => ODD_START.exec(name) ?? []));
  const near = relative(".", dir);
  const spellings = [resolve(dir), near, `./${near}`];
  const paths = [...starts].flatMap((start) => spellings.map((path) => start + path));
  return [dir, ...paths].flatMap((path) => [
    ...withOddEnd(dirname(path), basename(path)),
    // After a trailing slash.
    ...withOddEnd(path, ""),
  ]);
}

function withOddEnd(parent: string, name: string): readonly string[] {
  const found = namesIn(parent).filter((one) => one.replace(ODD_END, "") === name);
  return found.map((one) => join(parent, one));
}

function namesIn(dir: string): readonly string[] {
  try {
    return readdirSync(dir);
  } catch {
    // It doesn't exist yet, or may not be listed.
    return [];
  }
}
