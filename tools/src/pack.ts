/**
 * `npm run pack -- DIR`: makes the tarballs that are published. `--enter` and `--leave` are for the
 * scripts that npm runs around `npm pack` and an install from git.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { enterPackage, leavePackage } from "./pack/in-place.ts";
import { writePackages } from "./pack/packages.ts";

/** Writes the tarballs to `target`, and returns their paths, that of `holdfast` first. */
export async function packAll(root: string, target: string): Promise<readonly string[]> {
  const staging = mkdtempSync(path.join(tmpdir(), "holdfast-pack-"));
  try {
    const folders = await writePackages(root, staging);
    mkdirSync(target, { recursive: true });
    const args = ["pack", "--silent", "--pack-destination", target, ...folders];
    const shell = process.platform === "win32";
    const options = { cwd: root, encoding: "utf8", shell } as const;
    const names = execFileSync("npm", args, options).trim().split("\n");
    return names.map((name) => path.join(target, name));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
  const word = process.argv[2];
  if (word === "--enter") {
    await enterPackage(root);
  } else if (word === "--leave") {
    leavePackage(root);
  } else if (word === undefined || word.startsWith("-")) {
    process.stderr.write("usage: npm run pack -- DIR\n");
    process.exitCode = 2;
  } else {
    for (const tarball of await packAll(root, path.resolve(word))) console.log(tarball);
  }
}
