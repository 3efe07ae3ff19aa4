/** The table that `npm run sim -- --bugs --write` keeps in a document. */

import { readFile, writeFile } from "node:fs/promises";
import type { PlantedBug } from "./bug.ts";
import { PLANTED_BUGS } from "./catalogue.ts";
import type { Hunt } from "./hunt.ts";

const BEGIN = "<!-- table: begin -->";
const END = "<!-- table: end -->";
const HEAD = [
  "| bug | mistake | known from | found by | seeds, median / maximum |",
  "|---|---|---|---|---|",
];

/**
 * Replaces the row of a bug, and removes the rows of bugs that no longer exist. A document without
 * a table gets one at its end.
 */
export async function writeRow(
  path: string,
  bug: PlantedBug,
  hunts: readonly Hunt[],
): Promise<void> {
  const document = await readFile(path, "utf8");
  const [before = "", rest] = document.split(BEGIN);
  const [table = "", after = "\n"] = rest?.split(END) ?? [];
  const rows = new Map(table.split("\n").map((line) => [line.split("`")[1], line]));
  rows.set(bug.name, rowOf(bug, hunts));
  const lines = PLANTED_BUGS.flatMap(({ name }) => rows.get(name) ?? []);
  const begin = rest === undefined ? `\n${BEGIN}` : BEGIN;
  await writeFile(path, [before + begin, ...HEAD, ...lines, END + after].join("\n"));
}

/** The checks that found the bug, and the number of seeds that it took. */
function rowOf(bug: PlantedBug, hunts: readonly Hunt[]): string {
  const missed = hunts.filter(({ verdict }) => verdict !== "found").length;
  const checks = new Set(hunts.flatMap((hunt) => hunt.catch?.failure.check ?? []));
  const seeds = hunts.map((hunt) => hunt.seeds).sort((a, b) => a - b);
  const median = seeds[Math.floor((seeds.length - 1) / 2)] ?? 0;
  const counts = `${median} / ${seeds.at(-1) ?? 0}`;
  const misses = missed === 0 ? counts : `${counts}, ${missed} of ${hunts.length} not found`;
  const cells = [
    `\`${bug.name}\``,
    bug.title,
    bug.cites.join(", "),
    [...checks].sort().join("; "),
    misses,
  ];
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
}
