/**
 * Recognizes a data directory that the next deployment will leave behind. Capistrano, Deployer and
 * many scripts copy each release into a new folder, such as `releases/42`, and point the link
 * `current` to it. A relative `dir` then names another, empty directory in each release.
 */

import { realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, sep } from "node:path";
import { shown } from "../basics/written.ts";

const OF_RELEASES = /^(releases?|deploy(ment)?s)$/i;
/** A word of the name is a number, a date, a version or a commit. `web3-api` has none. */
const NUMBERED = /(^|[-_.@])(v?\d[\dTZ]*|[\da-f]{7,})($|[-_.+])/;

/** The working directory, if `dir` depends on it. */
export function baseOf(dir: string): string | undefined {
  return typeof dir === "string" && !isAbsolute(dir) ? process.cwd() : undefined;
}

/**
 * The warning for a member that has started without data in `dir`, which was given relative to
 * `base`. Undefined unless both are in the folder of a release. A link may lead out of it.
 */
export function releaseFolderWarning(
  dir: string,
  base: string,
  hasFounded: boolean,
): string | undefined {
  const [real, release] = [realPathOf(dir), releaseAround(realPathOf(base) ?? base)];
  if (release === undefined || !`${real}${sep}`.startsWith(release + sep)) return undefined;
  const start = hasFounded ? "has founded a new, empty cluster" : "has started without data";
  const danger = "which is in the folder of one release, so each deployment will do that again";
  const remedy = "give dir (HOLDFAST_DIR) an absolute path that all releases share";
  return `${start} in ${shown(String(real))}, ${danger}: ${remedy}`;
}

/** Any one sign would also fit an ordinary project, so it takes two. */
function releaseAround(folder: string): string | undefined {
  const parent = dirname(folder);
  if (parent === folder) return undefined;
  const signs = [
    NUMBERED.test(basename(folder)),
    OF_RELEASES.test(basename(parent)),
    [parent, dirname(parent)].some((near) => isCurrentIn(near, folder)),
  ];
  return signs.filter(Boolean).length >= 2 ? folder : releaseAround(parent);
}

function isCurrentIn(near: string, folder: string): boolean {
  const link = join(near, "current");
  return link !== folder && realPathOf(link) === folder;
}

function realPathOf(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    return undefined;
  }
}
