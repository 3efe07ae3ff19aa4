/**
 * Recognizes a data directory that the next build will delete. A relative `dir` gets there without
 * anyone's intent, as the standalone server of Next.js changes into `.next/standalone`.
 */

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { shown } from "../basics/written.ts";

const OF_FRAMEWORKS = [".next", ".nuxt", ".output", ".svelte-kit"];
/** Other folders have such names too, so a folder counts only beside a `package.json`. */
const OF_PROJECTS = ["build", "dist", "out"];

/** Undefined unless `dir`, which must exist, is in a build's output. A link may lead out of it. */
export function buildOutputWarning(dir: string): string | undefined {
  const output = outputAround(realpathSync(dir));
  if (output === undefined) return undefined;
  const danger = `the next build will delete it with the rest of ${shown(output)}`;
  const remedy =
    "stop the member, move the data out, and give dir (HOLDFAST_DIR) the absolute path";
  return `keeps its data in ${shown(dir)}, where ${danger}: ${remedy}`;
}

/**
 * The name of the output folder that contains `folder`. A loop would break in Turbopack 16.4, which
 * loses an import in the update clause of `for`.
 */
export function outputAround(folder: string): string | undefined {
  const [parent, name] = [dirname(folder), basename(folder)];
  if (OF_FRAMEWORKS.includes(name)) return name;
  if (OF_PROJECTS.includes(name) && existsSync(join(parent, "package.json"))) return name;
  return parent === folder ? undefined : outputAround(parent);
}
