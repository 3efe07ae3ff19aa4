/** Adds up the lines that the threads of a campaign have reached. */

import { readdirSync } from "node:fs";
import { grouped } from "../number-text.ts";
import { COVERED, codeLinesIn, type ReachedLines, sourcesOf } from "./code-lines.ts";

const GAPS_SHOWN = 3;

export class LineCoverage {
  readonly #reached = new Map<string, Set<number>>();

  add(reached: ReachedLines): void {
    for (const [url, offsets] of Object.entries(reached)) {
      this.#reached.set(url, new Set([...(this.#reached.get(url) ?? []), ...offsets]));
    }
  }

  /** The share of each package, followed by its files with the most lines that never ran. */
  get lines(): readonly string[] {
    return COVERED.flatMap((name) => {
      const files = this.#filesIn(sourcesOf(name)).sort((a, b) => b.missed - a.missed);
      const all = files.reduce((sum, file) => sum + file.all, 0);
      const missed = files.reduce((sum, file) => sum + file.missed, 0);
      const percent = ((100 * (all - missed)) / all).toFixed(1);
      return [
        `${name.padEnd(8)}${percent.padStart(5)} % of ${grouped(all)} lines`,
        ...files.slice(0, GAPS_SHOWN).map((file) => `    ${file.missed} missed in ${file.path}`),
      ];
    });
  }

  /** A file that no thread has loaded counts too. */
  #filesIn(folder: string): { path: string; all: number; missed: number }[] {
    return readdirSync(new URL(folder), { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".js"))
      .map((path) => {
        const { href } = new URL(path, folder);
        const all = codeLinesIn(href).length;
        return { path, all, missed: all - (this.#reached.get(href)?.size ?? 0) };
      });
  }
}
