/** Built checkouts of Holdfast, and places where a program imports the packages of one of them. */

import { execFile } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { CliError, printError } from "@holdfast/cli";

const run = promisify(execFile);

/** The checkout that this file is in. */
export const WORKING_TREE: string = fileURLToPath(new URL("../../../../", import.meta.url));

/** Has a folder for each release, named after its commit. */
export const FIXTURES: string = join(WORKING_TREE, "tests/compatibility/testdata");
/** The commit of the first release, as its fixtures are named. */
export const FIRST_RELEASE = "fc882c7f";

/** The commits of the releases, by version. */
export const RELEASES: ReadonlyMap<string, string> = new Map([
  ["0.1", FIRST_RELEASE],
  ["0.2", "17fdeedd"],
  ["0.3", "75df9679"],
  ["0.4", "bd16e3ea"],
  ["0.5", "2e185e05"],
  ["0.6", "1427bb3e"],
  ["0.7", "3004150d"],
  ["0.8", "ed12ba75"],
  ["0.9", "80f9c65d"],
  ["0.10", "88abd1a9"],
  ["0.11", "bf3df11a"],
]);

/** The only release from which a cluster upgrades one member at a time. */
export const PREVIOUS_RELEASE: string = String([...RELEASES.keys()].at(-1));

/** The releases that have fixtures. */
export function pinnedReleases(): readonly string[] {
  return readdirSync(FIXTURES);
}

/** The first eight digits of the hash of a version or commit. Throws `CliError` if git lacks it. */
export async function commitOf(name: string): Promise<string> {
  const revision = RELEASES.get(name) ?? name;
  const args = ["rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`];
  const { stdout } = await run("git", args, { cwd: WORKING_TREE }).catch(() => {
    throw new CliError(`Git has no commit ${revision}: use a clone with the whole history`);
  });
  return stdout.slice(0, 8);
}

/** Installs and builds a commit in `dist/releases` unless it is there. Resolves with its path. */
export async function buildRelease(revision: string): Promise<string> {
  const commit = await commitOf(revision);
  const checkout = join(WORKING_TREE, "dist/releases", commit);
  if (existsSync(checkout)) return checkout;
  printError(`Building ${commit} in ${checkout}`);
  // An interrupted build must not look like a finished one.
  const cwd = `${checkout}.partial`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  await run("git", ["archive", `--output=${join(cwd, "tree.tar")}`, commit], { cwd: WORKING_TREE });
  await run("tar", ["-xf", "tree.tar"], { cwd });
  await run("npm", ["install", "--no-save", "--include=dev", "--no-audit", "--no-fund"], { cwd });
  const packages = readdirSync(join(cwd, "packages")).map((name) => `packages/${name}`);
  await run(process.execPath, ["node_modules/typescript/bin/tsc", "-b", ...packages], { cwd });
  renameSync(cwd, checkout);
  return checkout;
}

/** Copies a folder of programs to `dir`, where they import the packages of `checkout`. */
export function stage(programs: string | URL, checkout: string, dir: string): string {
  cpSync(programs, dir, { recursive: true });
  return makeProject(dir, checkout);
}

/** Lets the programs in `dir` import the packages of `checkout`. Returns `dir`. */
export function makeProject(dir: string, checkout: string): string {
  symlinkSync(join(checkout, "node_modules"), join(dir, "node_modules"), "junction");
  writeFileSync(join(dir, "package.json"), `{ "type": "module" }`);
  return dir;
}

/** Runs a program in `dir`, and resolves with its output. A failure has the output, too. */
export async function outputOf(dir: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd: dir, timeout: 480_000, killSignal: "SIGKILL" } as const;
  const { stdout } = await run(process.execPath, args, options).catch((error) => {
    throw new Error(`${error.message}${error.stdout}`);
  });
  return stdout;
}
