/** `npm run release`: runs on one commit what a release must pass. It publishes nothing. */

import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import {
  CliError,
  type Command,
  EXIT_FAILED,
  printLine,
  UsageError,
  wholeNumber,
} from "@holdfast/cli";
import { WORKING_TREE } from "../checkout.ts";
import { Journal } from "./journal.ts";
import { RELEASE_SEEDS, releaseRows } from "./rows.ts";
import { type Row, runRows } from "./steps.ts";
import { standingOf, tableOf } from "./table.ts";

export const release: Command = {
  call: "npm run release --",
  summary:
    "Run or resume what a release must pass: seeds, course, explore, bugs, nodes, consumers, upgrades, kills, soak",
  flags: [
    { name: "keep", help: "Don't repeat the steps and seeds that have passed on another commit" },
    { name: "table", help: "Only print the table" },
    {
      name: "seeds",
      value: "N",
      help: `New seeds in all worlds together (default ${RELEASE_SEEDS})`,
    },
    { name: "workers", value: "N", help: "Simulations at a time (default: one per core)" },
    {
      name: "dir",
      value: "DIR",
      help: "Folder for results and logs (default dist/release-VERSION)",
    },
  ],
  operands: ["[PART]..."],
  examples: [
    "npm run release",
    "npm run release -- seeds/library bugs",
    "npm run release -- --keep",
  ],
  async run(settings, parts) {
    const count = wholeNumber(settings, "seeds", { fallback: RELEASE_SEEDS, min: 1, max: 1e6 });
    const workers = wholeNumber(settings, "workers", {
      fallback: availableParallelism(),
      min: 1,
      max: 256,
    });
    const { version } = JSON.parse(readFileSync(join(WORKING_TREE, "package.json"), "utf8"));
    const dir = settings.get("dir") ?? join(WORKING_TREE, `dist/release-${version}`);
    mkdirSync(dir, { recursive: true });
    const rows = releaseRows({ from: firstSeed(dir), count, dir });
    const selected = selectRows(rows, parts);
    const journal = new Journal(join(dir, "journal.ndjson"));
    if (!settings.has("table")) {
      const commit = cleanCommit(WORKING_TREE);
      const checkCommit = (): void => {
        if (cleanCommit(WORKING_TREE) === commit) return;
        throw new CliError(`The checkout has left ${commit}: start the command again`);
      };
      const keepsPassed = settings.has("keep");
      await runRows(selected, {
        journal,
        dir,
        commit,
        workers,
        keepsPassed,
        checkCommit,
        print: printLine,
      });
    }
    printLine(tableOf(rows.map((row) => standingOf(row, journal))));
    return selected.every((row) => standingOf(row, journal).isPassed) ? 0 : EXIT_FAILED;
  },
};

/** A part is the name of a row, or either half of it. Without parts, all rows are selected. */
export function selectRows(rows: readonly Row[], parts: readonly string[]): readonly Row[] {
  const isIn = ({ name }: Row, part: string): boolean => [name, ...name.split("/")].includes(part);
  const unknown = parts.find((part) => !rows.some((row) => isIn(row, part)));
  if (unknown !== undefined) {
    throw new UsageError(
      `PART is one of ${rows.map(({ name }) => name).join(", ")}, got ${unknown}`,
    );
  }
  return rows.filter((row) => parts.length === 0 || parts.some((part) => isIn(row, part)));
}

/** Throws `CliError` if files differ from the commit, except for the seeds that hunts keep. */
export function cleanCommit(cwd: string): string {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd, encoding: "utf8" });
  const [changed] = git("status", "--porcelain", ":!tests/campaign/bug-seeds.txt*").split("\n");
  if (changed) throw new CliError(`${changed.slice(3)} differs from the commit: commit it first`);
  return git("rev-parse", "HEAD").slice(0, 8);
}

/** The seed is drawn once for a release, so that a fix is tried on the seeds that have failed. */
function firstSeed(dir: string): number {
  const file = join(dir, "first-seed.txt");
  if (!existsSync(file)) writeFileSync(file, String(randomInt(2 ** 31)));
  return Number(readFileSync(file, "utf8"));
}
