/** Counts what calls cost, in units that the machine and its load don't change. */

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { inScratchDirectory } from "../harness/scratch-directory.ts";

/** `timers` include immediates, and `functionCalls` are those of the product's functions. */
export const COUNTED = [
  "bytes",
  "functionCalls",
  "promises",
  "timers",
  "systemCalls",
  "poolJobs",
  "entries",
] as const;

export type Counts = Readonly<Record<(typeof COUNTED)[number], number>>;

/** The cost of one call, summed over three members and the caller. */
export interface Cost {
  readonly counts: Counts;
  /** How often each function runs. */
  readonly functions: Readonly<Record<string, number>>;
}

const FLAGS = [
  "--random-seed=1",
  // Optimized code allocates less, and when it is ready depends on the speed of another thread.
  "--no-opt",
  "--no-maglev",
  "--no-sparkplug",
  "--no-flush-bytecode",
  // Garbage is collected between the rounds, and never during one.
  "--expose-gc",
  "--single-threaded-gc",
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
];

/** Resolves with the cost of each kind of call, by its name. */
export function countCalls(): Promise<Readonly<Record<string, Cost>>> {
  return inScratchDirectory(async (dir) => {
    const program = fileURLToPath(new URL("./counted-cluster.js", import.meta.url));
    const result = join(dir, "costs.json");
    await promisify(execFile)(process.execPath, [...FLAGS, program, dir, result]);
    return JSON.parse(await readFile(result, "utf8"));
  });
}
