/** The flags `--bug` and `--bugs`: checks that campaigns find planted bugs. */

import { readFile, writeFile } from "node:fs/promises";
import type { PlantedBug } from "./bug.ts";
import { PLANTED_BUGS, plantedBug } from "./catalogue.ts";
import { type Hunt, type HuntOptions, runBug } from "./hunt.ts";
import { HUNT_HEAD, type HuntsOf, huntLine, withRows } from "./hunt-table.ts";

export interface BugsOptions extends HuntOptions {
  /** Names of the bugs; empty for all. */
  readonly names: readonly string[];
  /** Without names: only the bugs that this engine finds. Default: all. */
  readonly engine?: string;
  /** Number of hunts for each bug, each with a different range of seeds. */
  readonly ranges: number;
  /** The document whose table to update. */
  readonly writesTo?: string;
  /** Hunts for one bug. Default `runBug`. */
  readonly hunt?: typeof runBug;
}

/** Distance between the first seeds of two ranges. */
const RANGE_SEEDS = 1_000_000;

/** No planted bug has this name. `npm run sim -- --bugs` prints all names. */
export class UnknownBugError extends Error {
  readonly code = "CAMPAIGN_UNKNOWN_BUG";

  constructor(name: string) {
    super(`No planted bug is called ${name}`);
    this.name = "UnknownBugError";
  }
}

/**
 * Resolves with the exit code: 0 if all bugs were found. `write` writes to standard output. Rejects
 * with `UnknownBugError` or `PlantError`.
 */
export async function bugsCommand(
  options: BugsOptions,
  write: (text: string) => void,
): Promise<number> {
  const all = PLANTED_BUGS.filter(({ engine }) => (options.engine ?? engine) === engine);
  const bugs = options.names.length === 0 ? all : options.names.map(known);
  const results: HuntsOf[] = [];
  write(`${HUNT_HEAD}\n`);
  for (const bug of bugs) {
    const hunts: Hunt[] = [];
    for (let range = 0; range < options.ranges; range++) {
      const from = options.from + range * RANGE_SEEDS;
      const hunt = await (options.hunt ?? runBug)(bug, { ...options, from });
      write(`${huntLine(hunt)}\n`);
      hunts.push(hunt);
    }
    results.push({ bug, hunts });
    // Update the table after each bug, so that an interrupted command keeps its results.
    if (options.writesTo !== undefined) await updateTable([{ bug, hunts }], options.writesTo);
  }
  return summary(results, write);
}

function known(name: string): PlantedBug {
  const bug = plantedBug(name);
  if (bug === undefined) throw new UnknownBugError(name);
  return bug;
}

async function updateTable(results: readonly HuntsOf[], path: string): Promise<void> {
  const document = await readFile(path, "utf8");
  const names = PLANTED_BUGS.map(({ name }) => name);
  await writeFile(path, withRows(document, results, names));
}

function summary(results: readonly HuntsOf[], write: (text: string) => void): number {
  const missed = results.filter(({ hunts }) => hunts.some(({ verdict }) => verdict !== "found"));
  write(`${results.length - missed.length} of ${results.length} bugs found\n`);
  for (const { bug } of missed) write(`not always found: ${bug.name}: ${bug.title}\n`);
  return missed.length === 0 && results.length > 0 ? 0 : 1;
}
