/** Finds the test files by their sources: old files in `dist` don't run, and unbuilt tests fail. */

import { existsSync, readdirSync } from "node:fs";
import path from "node:path";

/**
 * These take the longest, or share a process that does, so they start first: otherwise the last one
 * would run alone at the end. Files that compute alternate with files that mostly wait for other
 * processes. `npm test` prints the slowest files.
 */
const LONGEST: readonly string[] = [
  "packages/sim/test/simulate.test.ts",
  "packages/web/test/browser.test.ts",
  "packages/replica/test/wal-crash.test.ts",
  "packages/node/test/examples.test.ts",
  "packages/campaign/test/seeds.test.ts",
  "packages/campaign/test/netns.test.ts",
  "packages/cluster/test/differences.test.ts",
  "packages/node/test/tls-rotation.test.ts",
  "packages/node/test/members.test.ts",
  "packages/cli/test/guides.test.ts",
  "packages/campaign/test/planted-hunt.test.ts",
  "packages/compatibility/test/releases.test.ts",
  "packages/explorer/test/explore-plants.test.ts",
  "packages/cli/test/serve-process.test.ts",
  "packages/server/test/gateway.test.ts",
  "packages/raft/test/safety.test.ts",
  "packages/node/test/seat-booking.test.ts",
  "packages/cli/test/kill-rounds.test.ts",
  "packages/lab/test/suite.test.ts",
  "packages/cli/test/cut-off.test.ts",
  "packages/linearizability/test/agreement.test.ts",
];

export interface TestFile {
  /** Relative to the root, with forward slashes. Users select tests by it. */
  readonly source: string;
  /** Absolute path of the compiled file. */
  readonly built: string;
}

/**
 * Returns all `*.test.ts` files in `packages/<name>/test`, `examples/test` and `tools/test`,
 * sorted. Throws if one isn't compiled.
 */
export function findTestFiles(root: string): readonly TestFile[] {
  const homes = [...subfolders(root, "packages"), "examples", "tools"];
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
 * Returns the same files with the longest ones at the start, in the order of `LONGEST`. The others
 * alternate between the halves of the list: files of one package often wait for the same things.
 */
export function inRunningOrder(files: readonly TestFile[]): readonly TestFile[] {
  const longest = LONGEST.flatMap((long) => files.filter(({ source }) => source === long));
  const others = files.filter(({ source }) => !LONGEST.includes(source));
  const half = Math.ceil(others.length / 2);
  const pairs = others
    .slice(0, half)
    .map((file, at) => [file, ...others.slice(half + at, half + at + 1)]);
  return [...longest, ...pairs.flat()];
}

/** Returns the files whose path contains one of the fragments; without fragments, all files. */
export function selectTestFiles(
  files: readonly TestFile[],
  fragments: readonly string[],
): readonly TestFile[] {
  if (fragments.length === 0) return files;
  return files.filter((file) => fragments.some((fragment) => file.source.includes(fragment)));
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
