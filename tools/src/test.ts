/**
 * The test commands. `npm test` runs the quick tests, `test:slow` and `test:long` the other tiers,
 * and `npm test -- raft wal` those of all tiers with one of these words in their path. Only what
 * they need is built, and `--watch` runs them again after each change of those sources.
 * `npm run test:site` is apart from these, because it installs the generator of the site.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { floorFault, readFloors } from "./floors.ts";
import { projectsFor, startsPrograms, watchSources } from "./test-build.ts";
import { findTestFiles, selectTestFiles, type Tier, tiersOf } from "./test-files.ts";
import { installForTests } from "./test-install.ts";
import type { TestFile } from "./test-processes.ts";
import { runTestFiles, type TestRun } from "./test-run.ts";
import { describeSkips, skipFault } from "./test-skips.ts";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");

async function main(tier: Tier, args: readonly string[]): Promise<number> {
  const words = args.filter((arg) => arg !== "--watch");
  const flag = words.find((word) => word.startsWith("-"));
  if (flag !== undefined) {
    console.error(`Unknown option ${flag}, expected --watch or parts of the paths of test files`);
    return 2;
  }
  const whole = words.length === 0 ? tier : undefined;
  for (;;) {
    const files = select(tier, words);
    if (files.length === 0) return 2;
    const projects = projectsFor(ROOT, files);
    const sources = args.includes("--watch") ? watchSources(ROOT, projects) : undefined;
    // A whole tier builds all projects, so that a type error anywhere fails it.
    const code = (await build(whole ? [] : projects)) ? await test(files, whole) : 1;
    if (sources === undefined) return code;
    console.log("Waiting for a source file to change. Press Ctrl-C to stop");
    await sources.changed;
    sources.close();
  }
}

/** Prints an error if no file has any of the words in its path. */
function select(tier: Tier, words: readonly string[]): readonly TestFile[] {
  const tiers = tiersOf(ROOT, findTestFiles(ROOT));
  const isOneTier = words.length === 0 || tier !== "quick";
  const searched = isOneTier ? tiers[tier] : [...tiers.long, ...tiers.slow, ...tiers.quick];
  const files = selectTestFiles(searched, words);
  if (files.length === 0) {
    console.error(`None of ${searched.length} test files has ${words.join(" or ")} in its path`);
  }
  return files;
}

/** Resolves with false if the compiler has reported errors. */
async function build(projects: readonly string[]): Promise<boolean> {
  const args = [path.join(ROOT, "tools/bootstrap.mjs"), "build", ...projects];
  const [code] = await once(spawn(process.execPath, args, { stdio: "inherit" }), "exit");
  return code === 0;
}

/** If the files are a whole tier, its floor applies. */
async function test(files: readonly TestFile[], whole: Tier | undefined): Promise<number> {
  const run = await runTestFiles(files, {
    live: true,
    ...(startsPrograms(files) && { prepare: (dir) => installForTests(ROOT, dir) }),
  });
  const isCi = process.env["CI"] === "true";
  const count = run.passed + run.failed + run.skips.length;
  return report(files.length, run, [
    run.fault ?? (whole && floorFault(readFloors(ROOT), whole, count, isCi)),
    skipFault(run.skips, process.env),
  ]);
}

async function testSite(): Promise<number> {
  const built = path.join(ROOT, "site/dist/browser.test.js");
  const run = await runTestFiles([{ source: "site/test/browser.test.ts", built }], { live: true });
  return report(1, run, [run.fault, skipFault(run.skips, process.env)]);
}

function report(files: number, run: TestRun, faults: readonly (string | undefined)[]): number {
  for (const { file, ms } of run.slowest) {
    const name = file.startsWith(ROOT) ? path.relative(ROOT, file) : path.basename(file);
    if (ms >= 1000) console.log(`slow: ${seconds(ms)}  ${name}`);
  }
  if (run.skips.length > 0) console.log(`Skipped: ${describeSkips(run.skips)}`);
  const found = faults.filter((fault) => fault !== undefined);
  for (const fault of found) console.error(`Tests failed: ${fault}`);
  console.log(`${files} test files in ${seconds(run.ms)}`);
  const failed = run.failed + found.length;
  const skipped = run.skips.length > 0 ? `, ${run.skips.length} skipped` : "";
  console.log(`${run.passed} passed, ${failed} failed${skipped}`);
  return failed === 0 ? 0 : 1;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

const [tier, ...words] = process.argv.slice(2);
if (tier === "site") process.exitCode = await testSite();
else process.exitCode = await main(tier === "slow" || tier === "long" ? tier : "quick", words);
