/** The flags `--bug` and `--bugs`: checks that campaigns find planted bugs. */

import type { PlantedBug } from "./bug.ts";
import { PLANTED_BUGS, plantedBug } from "./catalogue.ts";
import { type Hunt, type HuntOptions, runBug } from "./hunt.ts";
import { writeRow } from "./hunt-table.ts";
import { keepSeed, keptSeeds } from "./kept-seeds.ts";

export interface BugsOptions extends HuntOptions {
  /** Names of the bugs; empty for all. */
  readonly names: readonly string[];
  /** Without names: only the bugs that this engine finds. Default: all. */
  readonly engine?: string;
  /** Number of hunts for each bug, each with a different range of seeds. Default 1. */
  readonly ranges?: number;
  /** A document that gets a table of the results. */
  readonly writesTo?: string;
  /** A file with the seed to try first for each bug. */
  readonly seedsFile?: string;
  /** A file that gets the seeds which have found their bugs. */
  readonly remembersIn?: string;
  /** Hunts for one bug. Default `runBug`. */
  readonly hunt?: typeof runBug;
}

const NAME_WIDTH = 30;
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
  const missed: PlantedBug[] = [];
  write(`${"bug".padEnd(NAME_WIDTH)}  ${"verdict".padEnd(10)}  seeds  check\n`);
  for (const bug of bugs) {
    const hunts = await huntRanges(bug, options, write);
    if (hunts.some(({ verdict }) => verdict !== "found")) missed.push(bug);
    // After each bug, so that an interrupted command keeps its results.
    if (options.writesTo !== undefined) await writeRow(options.writesTo, bug, hunts);
  }
  write(`${bugs.length - missed.length} of ${bugs.length} bugs found\n`);
  for (const bug of missed) write(`not found: ${bug.name}: ${bug.title}\n`);
  return missed.length === 0 && bugs.length > 0 ? 0 : 1;
}

async function huntRanges(
  bug: PlantedBug,
  options: BugsOptions,
  write: (text: string) => void,
): Promise<readonly Hunt[]> {
  const { ranges = 1, seedsFile, remembersIn } = options;
  const kept = seedsFile === undefined ? undefined : keptSeeds(seedsFile).get(bug.name);
  const hunts: Hunt[] = [];
  for (let range = 0; range < ranges; range++) {
    const from = options.from + range * RANGE_SEEDS;
    const hunt = await (options.hunt ?? runBug)(bug, { ...options, from, kept });
    write(`${huntLine(hunt)}\n`);
    hunts.push(hunt);
    const seed = hunt.verdict === "found" ? hunt.catch?.seed : undefined;
    if (remembersIn !== undefined && seed !== undefined) keepSeed(remembersIn, bug.name, seed);
  }
  return hunts;
}

/** Formats a hunt as a line for the terminal. */
export function huntLine({ bug, verdict, seeds, catch: caught }: Hunt): string {
  const head = `${bug.name.padEnd(NAME_WIDTH)}  ${verdict.padEnd(10)}  ${String(seeds).padStart(5)}`;
  const check = seeds === 0 ? bug.coveredBy?.file : caught?.failure.check;
  return check === undefined ? head : `${head}  ${check}`;
}

function known(name: string): PlantedBug {
  const bug = plantedBug(name);
  if (bug === undefined) throw new UnknownBugError(name);
  return bug;
}
