/**
 * Formats the results of hunts: for the table in `docs/internals/planted-bugs.md` and the terminal.
 */

import type { PlantedBug } from "./bug.ts";
import type { Hunt } from "./hunt.ts";

const BEGIN = "<!-- table: begin -->";
const END = "<!-- table: end -->";
const HEAD = [
  "| bug | mistake | known from | found by | seeds, median / maximum |",
  "|---|---|---|---|---|",
];

/** All hunts for a bug, with different seeds. */
export interface HuntsOf {
  readonly bug: PlantedBug;
  readonly hunts: readonly Hunt[];
}

/** Returns the row of a bug: the checks that found it, and the number of seeds that it took. */
export function row({ bug, hunts }: HuntsOf): string {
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

/** Returns the names of the bugs in the table of a document, in order. */
export function namesIn(document: string): readonly string[] {
  return rowsIn(document).map(nameOf);
}

/** Replaces the rows of these bugs in a document, and removes the rows of bugs not in `names`. */
export function withRows(
  document: string,
  results: readonly HuntsOf[],
  names: readonly string[],
): string {
  const rows = new Map(rowsIn(document).map((line) => [nameOf(line), line]));
  for (const result of results) rows.set(result.bug.name, row(result));
  const lines = names.flatMap((name) => rows.get(name) ?? []);
  const [before = "", after = ""] = [document.split(BEGIN)[0], document.split(END)[1]];
  return [`${before}${BEGIN}`, ...HEAD, ...lines, `${END}${after}`].join("\n");
}

function rowsIn(document: string): readonly string[] {
  const table = document.split(BEGIN)[1]?.split(END)[0];
  if (table === undefined) throw new Error(`The document has no line ${BEGIN}`);
  return table.split("\n").filter((line) => line.startsWith("| `"));
}

function nameOf(line: string): string {
  return line.split("`")[1] ?? "";
}

/** Formats a hunt as a line for the terminal. */
export function huntLine({ bug, verdict, seeds, catch: caught }: Hunt): string {
  const head = `${bug.name.padEnd(NAME_WIDTH)}  ${verdict.padEnd(10)}  ${String(seeds).padStart(5)}`;
  return caught === undefined ? head : `${head}  ${caught.failure.check}`;
}

const NAME_WIDTH = 30;

/** The heading for these lines. */
export const HUNT_HEAD: string = `${"bug".padEnd(NAME_WIDTH)}  ${"verdict".padEnd(10)}  seeds  check`;
