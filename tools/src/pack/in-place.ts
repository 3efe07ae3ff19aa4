/**
 * Turns the root of the checkout into the package `holdfast`, and back. `npm pack` and an install
 * from git take the root as it is. It can't have the package's `exports` all the time, because the
 * examples, the benchmarks and any script in the checkout would then import a stale copy.
 */

import { accessSync, constants, copyFileSync, mkdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { GENERATED, writeProduct } from "./product.ts";
import { publishedPackages } from "./published.ts";

const SAVED_MANIFEST = "dist/workspace.json";

export async function enterPackage(root: string): Promise<void> {
  // If npm can't write the tarball, it doesn't run `postpack`, which restores the checkout.
  const { INIT_CWD = root, npm_config_pack_destination: destination = "." } = process.env;
  mkdirSync(path.resolve(INIT_CWD, destination), { recursive: true });
  accessSync(path.resolve(INIT_CWD, destination), constants.W_OK);

  removeGenerated(root);
  mkdirSync(path.join(root, "dist"), { recursive: true });
  copyFileSync(path.join(root, "package.json"), path.join(root, SAVED_MANIFEST));
  await writeProduct(publishedPackages(root), root);
}

export function leavePackage(root: string): void {
  renameSync(path.join(root, SAVED_MANIFEST), path.join(root, "package.json"));
  removeGenerated(root);
}

function removeGenerated(root: string): void {
  for (const name of GENERATED) rmSync(path.join(root, name), { recursive: true, force: true });
}
