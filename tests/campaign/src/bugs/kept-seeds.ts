/**
 * Reads and writes `bug-seeds.txt`. A line has a planted bug, and the seed that has found it last.
 */

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

export const BUG_SEEDS_FILE: string = fileURLToPath(
  new URL("../../../bug-seeds.txt", import.meta.url),
);

export function keptSeeds(file: string): Map<string, number> {
  const lines = (existsSync(file) ? readFileSync(file, "utf8") : "").matchAll(/^(\S+) (\d+)$/gm);
  return new Map(Array.from(lines, ([, name = "", seed]) => [name, Number(seed)]));
}

/**
 * If two processes write at the same instant, one seed is lost, which only costs another search.
 */
export function keepSeed(file: string, bug: string, seed: number): void {
  const lines = [...keptSeeds(file).set(bug, seed)].map((pair) => `${pair.join(" ")}\n`);
  const partial = `${file}.${process.pid}`;
  writeFileSync(partial, lines.sort().join(""));
  renameSync(partial, file);
}
