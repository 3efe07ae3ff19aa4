/**
 * `npm run pack -- DIR`: makes the tarball that is published. `--enter` and `--leave` are for the
 * scripts that npm runs around `npm pack` and an install from git.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { enterPackage, leavePackage } from "./pack/in-place.ts";
import { writePackage } from "./pack/product.ts";

/** Writes the tarball to the folder `target`, and returns its path. */
export async function pack(root: string, target: string): Promise<string> {
  const staging = mkdtempSync(path.join(tmpdir(), "holdfast-pack-"));
  try {
    await writePackage(root, staging);
    mkdirSync(target, { recursive: true });
    const args = ["pack", "--silent", "--pack-destination", target, staging];
    const shell = process.platform === "win32";
    const options = { cwd: root, encoding: "utf8", shell } as const;
    return path.join(target, execFileSync("npm", args, options).trim());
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
    console.log(await pack(root, path.resolve(word)));
  }
}
