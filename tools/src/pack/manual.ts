/**
 * The manual travels in the package, so that users have the pages of the version that they run.
 * Sources and tests don't, so links to them lead to the repository or become plain paths.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { hashOf, replaceLinks } from "../page-links.ts";
import type { ProjectFile } from "../project.ts";
import { repositoryOf, urlIn } from "../repository.ts";

/** Files and folders of the checkout. */
export const MANUAL: readonly string[] = [
  "ARCHITECTURE.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "LICENSE",
  "README.md",
  "SECURITY.md",
  "STYLE.md",
  "docs",
  "examples",
];
/** The file `.env` has the secret of someone who has tried the example for Docker Compose. */
const LEFT_OUT = ["examples/dist", "examples/test", "examples/containers/.env"];

/** For `files` in the manifest. */
export const MANUAL_FILES: readonly string[] = [...MANUAL, ...LEFT_OUT.map((name) => `!${name}`)];

/** Returns the pages of the manual that differ in the package, by their paths. */
export function packedPages(root: string): ReadonlyMap<string, string> {
  const changed = new Map<string, string>();
  for (const name of MANUAL.flatMap((one) => pagesIn(root, one))) {
    const text = readFileSync(path.join(root, name), "utf8");
    const packed = packedPage({ path: name, text });
    if (packed !== text) changed.set(name, packed);
  }
  return changed;
}

/** Returns the text of a page as it is in the package. */
function packedPage(page: ProjectFile): string {
  const repository = repositoryOf(process.env);
  return replaceLinks(page, ({ target, anchor }, written) => {
    if (isInManual(target)) return written;
    return repository && urlIn(repository, target) + hashOf(anchor);
  });
}

function isInManual(target: string): boolean {
  const contains = (name: string): boolean => `${target}/`.startsWith(`${name}/`);
  return MANUAL.some(contains) && !LEFT_OUT.some(contains);
}

function pagesIn(root: string, name: string): readonly string[] {
  const file = path.join(root, name);
  if (!existsSync(file) || name.endsWith("/node_modules")) return [];
  if (!statSync(file).isDirectory()) return name.endsWith(".md") ? [name] : [];
  return readdirSync(file).flatMap((inner) => pagesIn(root, `${name}/${inner}`));
}
