/**
 * Installs the packages as they are published, for the programs that tests start. Loading separate
 * modules would be most of the work of these short processes.
 */

import { cpSync, readdirSync, symlinkSync } from "node:fs";
import path from "node:path";
import { writePackages } from "./pack/packages.ts";

/** Private packages with programs that tests start. A link would lead back to the checkout. */
const COPIED = ["campaign", "testkit"];

/** Fills `dir`, and returns the variable that names it to `@holdfast/testkit`. */
export async function installForTests(root: string, dir: string): Promise<Record<string, string>> {
  const modules = path.join(dir, "node_modules");
  await writePackages(root, modules);
  const copy = (from: string, to = path.join(dir, from)): void =>
    cpSync(path.join(root, from), to, { recursive: true });
  copy("package.json");
  copy("examples/dist");
  for (const name of COPIED) {
    for (const part of ["package.json", "dist/src"]) {
      copy(`tests/${name}/${part}`, path.join(modules, "@holdfast", name, part));
    }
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
