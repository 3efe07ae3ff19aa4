/** The programs that play a run: the shipped one, and how it changes with each rule off. */

/** Replaces the text between two offsets of the shipped program. */
export interface Patch {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  /** For the reader: the source file of the rule, and its line with the rule on and off. */
  readonly file: string;
  readonly before: string;
  readonly after: string;
  readonly excerpt: Excerpt;
}

/** The function that has a rule, as it is in the source file. Lines count from 1. */
export interface Excerpt {
  readonly firstLine: number;
  readonly ruleLine: number;
  readonly lines: readonly string[];
}

export interface Workers {
  readonly shipped: string;
  /** In the order of the rules. */
  readonly patches: readonly Patch[];
}

/** `off` counts the rules from 1; 0 is the shipped code. */
export function programOf({ shipped, patches }: Workers, off: number): string {
  const patch = patches[off - 1];
  if (patch === undefined) return shipped;
  return shipped.slice(0, patch.from) + patch.text + shipped.slice(patch.to);
}

/** How many items two sequences share at their start, and how many of the rest at their end. */
export function commonEnds(
  one: string | readonly string[],
  other: string | readonly string[],
): { readonly head: number; readonly tail: number } {
  const shorter = Math.min(one.length, other.length);
  let head = 0;
  while (head < shorter && one[head] === other[head]) head++;
  let tail = 0;
  while (head + tail < shorter && one.at(-1 - tail) === other.at(-1 - tail)) tail++;
  return { head, tail };
}
