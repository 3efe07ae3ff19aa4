/**
 * Reads and writes the lists of seeds that once failed, such as `seeds.txt`. A line has the seed,
 * the profile as JSON unless it is empty, and the reason after `#`.
 */

import { appendFile } from "node:fs/promises";
import type { Failure } from "@holdfast/sim";
import type { Profile } from "@holdfast/sim/internal";

export interface KnownSeed {
  readonly seed: number;
  readonly profile: Profile;
}

export const SEEDS_FILE: URL = new URL("../../seeds.txt", import.meta.url);
/** For `npm run sim -- --store`. */
export const STORE_SEEDS_FILE: URL = new URL("../../store-seeds.txt", import.meta.url);
/** For `npm run sim -- --library`. */
export const LIBRARY_SEEDS_FILE: URL = new URL("../../library-seeds.txt", import.meta.url);
/** For `npm run sim -- --deployments`. */
export const DEPLOYMENTS_SEEDS_FILE: URL = new URL("../../deployments-seeds.txt", import.meta.url);
/** For `npm run sim -- --discovery`. */
export const DISCOVERY_SEEDS_FILE: URL = new URL("../../discovery-seeds.txt", import.meta.url);

/** Throws `SyntaxError` for an invalid line. */
export function parseSeeds(text: string): readonly KnownSeed[] {
  const known: KnownSeed[] = [];
  for (const line of text.split("\n")) {
    const words = line.replace(/#.*/, "").trim();
    if (words === "") continue;
    const [, seed, profile = "{}"] = /^(\d{1,15})(?: (\{.*\}))?$/.exec(words) ?? [];
    if (seed === undefined) throw new SyntaxError(`Not a seed and a profile: ${line}`);
    known.push({ seed: Number(seed), profile: JSON.parse(profile) as Profile });
  }
  return known;
}

/** Returns a line for the file, without a line break. */
export function seedLine({ seed, profile }: KnownSeed, failure: Failure): string {
  const words = Object.keys(profile).length === 0 ? "" : ` ${JSON.stringify(profile)}`;
  const { check, message } = failure;
  const text = message.startsWith(check) ? message : `${check}: ${message}`;
  const why = text
    .replaceAll(/[\s#]+/g, " ")
    .slice(0, 80)
    .trim();
  return `${seed}${words} # ${why}`;
}

export async function appendSeeds(lines: readonly string[], file: URL): Promise<void> {
  await appendFile(file, lines.map((line) => `${line}\n`).join(""));
}
