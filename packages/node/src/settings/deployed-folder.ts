/**
 * Refuses a first start in a directory that the next deployment will leave behind. Capistrano,
 * Deployer and many scripts copy each release into a new folder, such as `releases/42`, and point
 * the link `current` to it. A relative `dir` then names another, empty directory in each release.
 * In a build's output, the next build deletes it.
 */

import { realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { shown } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import { outputAround } from "./build-output.ts";
import { hasData } from "./directory-identity.ts";

const OF_RELEASES = /^(releases?|deploy(ment)?s)$/i;
/** A word of the name is a number, a date, a version or a commit. `web3-api` has none. */
const NUMBERED = /(^|[-_.@])(v?\d[\dTZ]*|[\da-f]{7,})($|[-_.+])/;

/**
 * Throws `NodeConfigError` if `dir` is relative to `cwd`, has no data, and is in the folder of a
 * release or in a build's output. A link may lead out of those.
 */
export function checkFirstStart(dir: string, cwd: () => string = () => process.cwd()): void {
  if (typeof dir !== "string" || isAbsolute(dir)) return;
  const real = futurePathOf(resolve(cwd(), dir));
  const [release, output] = [releaseAround(futurePathOf(cwd())), outputAround(real)];
  const isInRelease = release !== undefined && `${real}${sep}`.startsWith(release + sep);
  if ((!isInRelease && output === undefined) || hasData(real)) return;
  const place = isInRelease ? "the folder of one release" : "the output of a build";
  throw new NodeConfigError(
    "dir",
    `leads to ${shown(real)} in ${place}, where a deployment may lose its data: ` +
      "give it (HOLDFAST_DIR) an absolute path that all deployments share, and move any data there",
  );
}

/** The real path that `path` has, or will have once it is created. */
function futurePathOf(path: string): string {
  const parent = dirname(path);
  return realPathOf(path) ?? (parent === path ? path : join(futurePathOf(parent), basename(path)));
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
