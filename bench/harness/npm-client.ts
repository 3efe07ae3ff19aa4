/** The npm clients of other stores. Only benchmarks need them, so they aren't dependencies. */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** Installs `NAME@VERSION` unless it is there, and returns the path of its module. */
export function installClient(client: string): string {
  const [name = ""] = client.split("@");
  const home = resolve(fileURLToPath(import.meta.url), "../../../../data", client);
  const manifest = join(home, "package.json");
  if (!existsSync(join(home, "node_modules", name))) {
    mkdirSync(home, { recursive: true });
    writeFileSync(manifest, '{ "private": true }\n');
    execFileSync("npm", ["install", "--no-audit", "--no-fund", client], { cwd: home });
  }
  return createRequire(manifest).resolve(name);
}
