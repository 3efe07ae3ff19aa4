/**
 * The lines that coverage counts. They are those of the compiled code, which has no types.
 * Comments, imports and lines with only brackets don't count, as every run reaches most of them.
 */

import { readFileSync } from "node:fs";

/** The packages whose coverage is measured. */
export const COVERED: readonly string[] = ["raft", "replica", "kv", "library", "member"];

/** For the URL of each file: the offsets of lines that have run. */
export type ReachedLines = Readonly<Record<string, readonly number[]>>;

const NO_CODE = /^(\/\/|\/\*|\*[ /]|\*$|import |export [{*]|[()[\]{};,]*$)/;

/** The URL of a package's compiled sources, ending in a slash. */
export function sourcesOf(name: string): string {
  return new URL(`../../../../../packages/${name}/dist/src/`, import.meta.url).href;
}

/** The offset of the first character of each line with code. */
export function codeLinesIn(url: string): number[] {
  const lines = readFileSync(new URL(url), "utf8").matchAll(/\S.*/g);
  return [...lines].flatMap((line) => (NO_CODE.test(line[0]) ? [] : line.index));
}
