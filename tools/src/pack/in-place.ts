/**
 * Turns the root of the checkout into the package `holdfast`, and back. `npm pack` and an install
 * from git take the root as it is. It can't have the package's `exports` all the time, because the
 * examples, the benchmarks and any script in the checkout would then import a stale copy.
 */

import {
  accessSync,
  constants,
  cpSync,
  existsSync,
  mkdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import process from "node:process";
import { packedPages } from "./manual.ts";
import { GENERATED, writeProduct } from "./product.ts";

/** Holds the originals of the files that differ in the package. */
const SAVED = "dist/workspace";

export async function enterPackage(root: string): Promise<void> {
  // If npm can't write the tarball, it doesn't run `postpack`, which restores the checkout.
  const { INIT_CWD = root, npm_config_pack_destination: destination = "." } = process.env;
  mkdirSync(path.resolve(INIT_CWD, destination), { recursive: true });
  accessSync(path.resolve(INIT_CWD, destination), constants.W_OK);

  if (existsSync(path.join(root, SAVED))) {
    throw new Error(
      `An earlier npm pack was interrupted, and ${SAVED} has the files that it replaced. ` +
        "Put them back with node tools/dist/src/pack.js --leave, or delete that folder",
    );
  }
  removeGenerated(root);
  const pages = packedPages(root);
  for (const name of ["package.json", ...pages.keys()]) {
    cpSync(path.join(root, name), path.join(root, SAVED, name));
  }
  try {
    await writeProduct(root, root);
    for (const [name, text] of pages) writeFileSync(path.join(root, name), text);
  } catch (error) {
    leavePackage(root);
    throw error;
  }
}

export function leavePackage(root: string): void {
  cpSync(path.join(root, SAVED), root, { recursive: true });
  rmSync(path.join(root, SAVED), { recursive: true });
  removeGenerated(root);
}

function removeGenerated(root: string): void {
  for (const name of GENERATED) rmSync(path.join(root, name), { recursive: true, force: true });
}
