/** Finds the test files by their sources: old files in `dist` don't run, and unbuilt tests fail. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { isComputing, type TestFile } from "./test-processes.ts";

const SLOW_LIST = "tools/slow-tests.txt";

/**
 * `npm test` runs the quick tests, `npm run test:slow` the others. CI runs those in two parts: the
 * ones in `real` time, and the `simulated` ones.
 */
export type Tier = "quick" | "slow" | "real" | "simulated";

/**
 * Returns all `*.test.ts` files in the folder `test` of each package, and of `bench`, `examples`
 * and `tools`, sorted. Throws if one isn't compiled.
 */
export function findTestFiles(root: string): readonly TestFile[] {
  const homes = [
    ...subfolders(root, "packages"),
    ...subfolders(root, "tests"),
    "bench",
    "examples",
    "tools",
  ];
  const files: TestFile[] = [];
  for (const home of homes) {
    for (const name of walk(path.join(root, home, "test"))) {
      if (!name.endsWith(".test.ts")) continue;
      const source = `${home}/test/${name}`;
      const built = path.join(root, home, "dist", "test", name.replace(/\.ts$/, ".js"));
      if (!existsSync(built)) throw new Error(`${source} was not built, expected ${built}`);
      files.push({ source, built });
    }
  }
  return files.sort((a, b) => (a.source < b.source ? -1 : 1));
}

/**
 * Divides the files: those in `tools/slow-tests.txt` are slow, in its order, and all others quick.
 * Throws if a line names no test file, as the renamed file would have become quick.
 */
export function tiersOf(
  root: string,
  files: readonly TestFile[],
): Readonly<Record<Tier, readonly TestFile[]>> {
  const lines = readFileSync(path.join(root, SLOW_LIST), "utf8").split("\n");
  const listed = new Set(lines.map((line) => line.replace(/#.*/, "").trim()));
  listed.delete("");
  const slow = [...listed].map((line) => {
    const file = files.find(({ source }) => source === line);
    if (file === undefined) throw new Error(`${SLOW_LIST} names ${line}, which isn't a test file`);
    return file;
  });
  return {
    quick: alternating(files.filter(({ source }) => !listed.has(source))),
    slow,
    real: slow.filter((file) => !isComputing([file])),
    simulated: slow.filter((file) => isComputing([file])),
  };
}

/** Returns the files whose path contains one of the fragments; without fragments, all files. */
export function selectTestFiles(
  files: readonly TestFile[],
  fragments: readonly string[],
): readonly TestFile[] {
  if (fragments.length === 0) return files;
  return files.filter((file) => fragments.some((fragment) => file.source.includes(fragment)));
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
