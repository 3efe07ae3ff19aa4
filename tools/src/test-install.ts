/**
 * Installs `holdfast` as it is published, for the programs that tests start. Loading separate
 * modules would be most of the work of these short processes. All other packages are links to the
 * checkout, so a program that imports `@holdfast/*` as well gets a second copy of each class.
 */

import { cpSync, readdirSync, symlinkSync } from "node:fs";
import path from "node:path";
import { writePackage } from "./pack/product.ts";
import { PRODUCT } from "./pack/published.ts";

/** Fills `dir`, and returns the variable that names it to `@holdfast/testkit`. */
export async function installForTests(root: string, dir: string): Promise<Record<string, string>> {
  const modules = path.join(dir, "node_modules");
  await writePackage(root, path.join(modules, PRODUCT));
  for (const name of ["package.json", "examples/dist"]) {
    cpSync(path.join(root, name), path.join(dir, name), { recursive: true });
  }
  linkOthers(path.join(root, "node_modules"), modules);
  return { HOLDFAST_TEST_INSTALLED: dir };
}

function linkOthers(from: string, to: string): void {
  const present = readdirSync(to);
  for (const name of readdirSync(from)) {
    if (name.startsWith(".") || present.includes(name)) continue;
    symlinkSync(path.join(from, name), path.join(to, name), "junction");
  }
}
