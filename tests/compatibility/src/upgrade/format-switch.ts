/** What the old release does with the data of a cluster that has begun format 7. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf } from "../checkout.ts";
import { PROGRAM } from "./server.ts";
import type { Site } from "./steps.ts";

const IDENTITY = "identity.dat";
/** The version of that file comes after four letters. */
const VERSION_AT = 4;

export function hasFormat7(dir: string): boolean {
  const file = join(dir, IDENTITY);
  return existsSync(file) && readFileSync(file)[VERSION_AT] === 5;
}

/** Call it when all processes of a finished upgrade have ended. Resolves with what is wrong. */
export async function checkNoWayBack(site: Site): Promise<readonly string[]> {
  const dirs = readdirSync(site.dir)
    .map((name) => join(site.dir, name))
    .filter((dir) => existsSync(join(dir, IDENTITY)));
  const faults = dirs.length === 0 ? ["The run has left no data directory"] : [];
  for (const dir of dirs) {
    if (!hasFormat7(dir)) faults.push(`Format 7 hasn't begun in ${dir}`);
    else faults.push(...(await checkRefusal(site, "serve", `--dir=${dir}`, ...LONE_SERVER)));
  }
  return faults;
}

const LONE_SERVER = [
  "--id=1",
  "--peers=1=127.0.0.1:1",
  "--listen=127.0.0.1:0",
  "--client=127.0.0.1:0",
];

/** This command of the old release must fail because of the version of a file. */
export async function checkRefusal(site: Site, ...args: readonly string[]): Promise<string[]> {
  const output = await outputOf(site.checkouts.old, PROGRAM, ...args).catch(String);
  const isRefused = /has format version [45], but this release reads/.test(output);
  return isRefused ? [] : [`The old release hasn't refused ${args.join(" ")}: ${output}`];
}
