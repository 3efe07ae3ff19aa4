/** Prints the names that exist at run time: exports, and commands with their flags. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { CLI } from "./surroundings.ts";

const SCOPED = ["raft", "replica", "sim", "linearizability", "cli", "campaign"];

for (const entry of ["holdfast", ...SCOPED.map((name) => `@holdfast/${name}`)]) {
  for (const key of Object.keys(await import(entry))) console.log(`${entry} exports ${key}`);
}
for (const command of ["cluster", "serve", "status"]) {
  const { stdout } = await promisify(execFile)(process.execPath, [CLI, command, "--help"]);
  for (const [, flag] of stdout.matchAll(/^ +(--[\w-]+)/gm)) {
    console.log(`holdfast ${command} ${flag}`);
  }
}
