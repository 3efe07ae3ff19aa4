/** The command line. */

import path from "node:path";
import { parseArgs } from "node:util";
import { NoVerdict } from "../no-verdict.ts";
import type { Part } from "../world/plan.ts";

/** The text of `--help`. */
export const USAGE = `Usage: npm run your-raft -- FOLDER [OPTION]...

Looks for a failing run of the Raft lab in FOLDER, such as ~/6.5840/src/raft1.

  --part A|B|C|D  what is written: A elections, B commands, C crashes, D snapshots (default)
  --runs N        how many runs to try (default 1000)
  --seed N        the seed of the first run (default 1)
  --replay FILE   play a saved run again, with your own prints

Exit codes: 0 no failure, 1 a failure, 2 no verdict.`;

const PARTS: readonly Part[] = ["A", "B", "C", "D"];
const NUMBER_MAX = 1_000_000_000;

/** All paths are absolute. */
export interface Options {
  readonly folder: string;
  readonly part: Part;
  readonly runs: number;
  readonly seed: number;
  readonly replay: string | undefined;
}

/** Returns undefined if the user asks for help. */
export function parseOptions(args: string[]): Options | undefined {
  const { values, positionals } = split(args);
  if (values.help) return undefined;
  const [folder] = positionals;
  if (folder === undefined || positionals.length > 1)
    throw misuse("Give exactly one folder, after --");
  const part = PARTS.find((known) => known === (values.part ?? "D").toUpperCase());
  if (part === undefined) throw misuse(`--part must be A, B, C or D, not ${values.part}`);
  if (values.replay !== undefined && Object.keys(values).length > 1) {
    throw misuse("--replay takes no other option, because its file decides the run");
  }
  return {
    folder: path.resolve(folder),
    part,
    runs: wholeNumber("--runs", values.runs ?? "1000", 1),
    seed: wholeNumber("--seed", values.seed ?? "1", 0),
    replay: values.replay === undefined ? undefined : path.resolve(values.replay),
  };
}

function split(args: string[]) {
  const text = { type: "string" } as const;
  const help = { type: "boolean", short: "h" } as const;
  const options = { part: text, runs: text, seed: text, replay: text, help };
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    throw misuse((error as Error).message.replace(/\.\s.*/s, ""));
  }
}

function wholeNumber(flag: string, text: string, min: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= min && value <= NUMBER_MAX) return value;
  throw misuse(`${flag} must be a whole number from ${min} to ${NUMBER_MAX}, not ${text}`);
}

function misuse(problem: string): NoVerdict {
  return new NoVerdict(`${problem}\n\n${USAGE}`);
}
