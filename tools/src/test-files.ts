/** Finds the test files by their sources, so that old files in `dist` don't run. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import type { TestFile } from "./test-processes.ts";

/** `npm test` runs the quick tests, and CI the slow ones too. The long ones wait for a release. */
export type Tier = "quick" | "slow" | "long";

/** The folders that have code, and its tests in a folder `test`. */
export function homesOf(root: string): readonly string[] {
  const packages = ["packages", "tests", "learn"].flatMap((folder) => subfolders(root, folder));
  return [...packages, "bench", "examples", "tools"];
}

/** Returns all `*.test.ts` files, sorted, whether or not they are compiled yet. */
export function findTestFiles(root: string): readonly TestFile[] {
  const files = homesOf(root).flatMap((home) =>
    walk(path.join(root, home, "test"))
      .filter((name) => name.endsWith(".test.ts"))
      .map((name) => ({
        source: `${home}/test/${name}`,
        built: path.join(root, home, "dist", "test", name.replace(/\.ts$/, ".js")),
      })),
  );
  return files.sort((a, b) => (a.source < b.source ? -1 : 1));
}

/**
 * Divides the files: those in `tools/slow-tests.txt` and `tools/long-tests.txt` are in these tiers,
 * in the order of their list, and all others are quick. Throws if a line names no test file, as the
 * renamed file would have become quick, and if both lists have a file.
 */
export function tiersOf(
  root: string,
  files: readonly TestFile[],
): Readonly<Record<Tier, readonly TestFile[]>> {
  const [slow, long] = [listedIn(root, "slow", files), listedIn(root, "long", files)];
  const twice = slow.find((file) => long.includes(file));
  if (twice !== undefined) throw new Error(`${twice.source} is listed as slow and as long`);
  const quick = files.filter((file) => !slow.includes(file) && !long.includes(file));
  return { quick: alternating(quick), slow, long };
}

/** Returns the files whose path contains one of the fragments; without fragments, all files. */
export function selectTestFiles(
  files: readonly TestFile[],
  fragments: readonly string[],
): readonly TestFile[] {
  if (fragments.length === 0) return files;
  return files.filter((file) => fragments.some((fragment) => file.source.includes(fragment)));
}

function listedIn(root: string, tier: Tier, files: readonly TestFile[]): readonly TestFile[] {
  const list = `tools/${tier}-tests.txt`;
  const lines = readFileSync(path.join(root, list), "utf8").split("\n");
  const listed = new Set(lines.map((line) => line.replace(/#.*/, "").trim()));
  listed.delete("");
  return [...listed].map((line) => {
    const file = files.find(({ source }) => source === line);
    if (file === undefined) throw new Error(`${list} names ${line}, which isn't a test file`);
    return file;
  });
}

/** Alternates between the halves: files of one package often wait for the same things. */
function alternating(files: readonly TestFile[]): readonly TestFile[] {
  const half = Math.ceil(files.length / 2);
  return files
    .slice(0, half)
    .flatMap((file, at) => [file, ...files.slice(half + at, half + at + 1)]);
}

function subfolders(root: string, folder: string): readonly string[] {
  const inside = path.join(root, folder);
  if (!existsSync(inside)) return [];
  return readdirSync(inside, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => `${folder}/${entry.name}`);
}

function walk(folder: string, prefix = ""): readonly string[] {
  if (!existsSync(folder)) return [];
  const names: string[] = [];
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const name = `${prefix}${entry.name}`;
    if (entry.isDirectory()) names.push(...walk(path.join(folder, entry.name), `${name}/`));
    else names.push(name);
  }
  return names;
}
