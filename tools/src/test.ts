/**
 * The test commands. `npm test` runs the quick tests, `npm run test:slow` the others, and
 * `npm test -- raft wal` those of both tiers with one of these words in their path.
 * `npm run test:site` is apart from both, because it installs the generator of the site.
 */

import { cpus } from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { floorFault, readFloors } from "./floors.ts";
import { findTestFiles, selectTestFiles, type Tier, tiersOf } from "./test-files.ts";
import { installForTests } from "./test-install.ts";
import type { FileTime } from "./test-reporter.ts";
import { runTestFiles, type TestRun } from "./test-run.ts";
import { describeSkips, skipFault } from "./test-skips.ts";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
const TIERS: readonly Tier[] = ["quick", "slow", "real", "simulated"];
const IDLE_BEFORE_MS = idleMs();

async function main(name: string | undefined, words: readonly string[]): Promise<number> {
  const tier = TIERS.find((one) => one === name);
  if (tier === undefined) {
    console.error(`The first argument must be one of ${TIERS.join(", ")} or site`);
    return 2;
  }
  const flag = words.find((word) => word.startsWith("-"));
  if (flag !== undefined) {
    console.error(`Unknown option ${flag}, expected parts of the paths of test files`);
    return 2;
  }
  const tiers = tiersOf(ROOT, findTestFiles(ROOT));
  const isWhole = words.length === 0;
  const searched = isWhole || tier !== "quick" ? tiers[tier] : [...tiers.slow, ...tiers.quick];
  const files = selectTestFiles(searched, words);
  if (files.length === 0) {
    console.error(`None of ${searched.length} test files has ${words.join(" or ")} in its path`);
    return 2;
  }
  const run = await runTestFiles(files, {
    live: true,
    prepare: (dir) => installForTests(ROOT, dir),
  });
  const isCi = process.env["CI"] === "true";
  const count = run.passed + run.failed + run.skips.length;
  return report(files.length, run, [
    run.fault ?? (isWhole ? floorFault(readFloors(ROOT), tier, count, isCi) : undefined),
    skipFault(run.skips, process.env),
  ]);
}

async function testSite(): Promise<number> {
  const built = path.join(ROOT, "site/dist/browser.test.js");
  const run = await runTestFiles([{ source: "site/test/browser.test.ts", built }], { live: true });
  return report(1, run, [run.fault, skipFault(run.skips, process.env)]);
}

function report(files: number, run: TestRun, faults: readonly (string | undefined)[]): number {
  printTimes("slow process", run.slowest);
  printTimes("slow file", run.slowestFiles);
  if (run.skips.length > 0) console.log(`Skipped: ${describeSkips(run.skips)}`);
  const found = faults.filter((fault) => fault !== undefined);
  for (const fault of found) console.error(`Tests failed: ${fault}`);
  console.log(
    `${files} test files in ${seconds(run.ms)}, cores idle for ${seconds(idleMs() - IDLE_BEFORE_MS)}`,
  );
  const failed = run.failed + found.length;
  const skipped = run.skips.length > 0 ? `, ${run.skips.length} skipped` : "";
  console.log(`${run.passed} passed, ${failed} failed${skipped}`);
  return failed === 0 ? 0 : 1;
}

function printTimes(label: string, times: readonly FileTime[]): void {
  for (const { file, ms } of times) {
    const name = file.startsWith(ROOT) ? path.relative(ROOT, file) : path.basename(file);
    if (ms >= 1000) console.log(`${label}: ${seconds(ms).padStart(8)}  ${name}`);
  }
}

/** For how long the average core has been idle since the machine started. */
function idleMs(): number {
  return cpus().reduce((sum, { times }, _, all) => sum + times.idle / all.length, 0);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

const [tier, ...words] = process.argv.slice(2);
if (tier === "site") process.exitCode = await testSite();
else process.exitCode = await main(tier, words);
