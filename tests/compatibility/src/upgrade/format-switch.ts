/** What the old release does with the data of a cluster that has begun the newest format. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { decodeIdentity, FORMATS } from "@holdfast/testkit";
import { outputOf } from "../checkout.ts";
import { PROGRAM } from "./server.ts";
import type { Site } from "./steps.ts";

const IDENTITY = "identity.dat";

/** Whether the directory may hold entries of the newest cluster format of the working tree. */
export function hasNewestFormat(dir: string): boolean {
  const file = join(dir, IDENTITY);
  return existsSync(file) && decodeIdentity(file, readFileSync(file)).format === FORMATS.newest;
}

/** Call it when all processes of a finished upgrade have ended. Resolves with what is wrong. */
export async function checkNoWayBack(site: Site): Promise<readonly string[]> {
  const dirs = readdirSync(site.dir)
    .map((name) => join(site.dir, name))
    .filter((dir) => existsSync(join(dir, IDENTITY)));
  const faults = dirs.length === 0 ? ["The run has left no data directory"] : [];
  for (const dir of dirs) {
    if (!hasNewestFormat(dir)) faults.push(`Format ${FORMATS.newest} hasn't begun in ${dir}`);
    else faults.push(...(await checkRefusal(site, "serve", `--dir=${dir}`, ...LONE_SERVER)));
  }
  return faults;
}

const LONE_SERVER = [
  "--id=1",
  "--peers=1=127.0.0.1:1",
  "--listen=127.0.0.1:0",
  "--client=http://127.0.0.1:0",
];

/** This command of the old release must fail because of the version of a file. */
export async function checkRefusal(site: Site, ...args: readonly string[]): Promise<string[]> {
  const output = await outputOf(site.checkouts.old, PROGRAM, ...args).catch(String);
  const isRefused = /has format version \d+, but this release reads/.test(output);
  return isRefused ? [] : [`The old release hasn't refused ${args.join(" ")}: ${output}`];
}
