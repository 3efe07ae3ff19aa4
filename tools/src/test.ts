/**
 * The test command. `npm test` runs all tests, `npm test -- raft wal` those with one of these words
 * in their path.
 */

import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { readFloors } from "./floors.ts";
import { findTestFiles, inRunningOrder, selectTestFiles } from "./test-files.ts";
import { installForTests } from "./test-install.ts";
import { runTestFiles, type TestRun } from "./test-run.ts";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
const GOAL_MS = 6 * 60_000;
const LIMIT_MS = 10 * 60_000;

async function main(args: readonly string[]): Promise<number> {
  const flag = args.find((arg) => arg.startsWith("-"));
  if (flag !== undefined) {
    console.error(`Unknown option ${flag}, expected parts of the paths of test files`);
    return 2;
  }
  const all = findTestFiles(ROOT);
  const files = selectTestFiles(all, args);
  if (files.length === 0) {
    console.error(`None of ${all.length} test files has ${args.join(" or ")} in its path`);
    return 2;
  }
  const run = await runTestFiles(inRunningOrder(files), {
    live: true,
    limitMs: LIMIT_MS,
    prepare: (dir) => installForTests(ROOT, dir),
  });
  const isWhole = files.length === all.length;
  const faults = [run.fault, isWhole ? belowFloor(files.length, run) : undefined];
  return report(files.length, run, faults);
}

function belowFloor(files: number, run: TestRun): string | undefined {
  const floors = readFloors(ROOT);
  const tests = run.passed + run.failed + run.skipped;
  if (files >= floors.testFiles && tests >= floors.tests) return undefined;
  return `${files} files and ${tests} tests ran, expected at least ${floors.testFiles} and ${floors.tests}`;
}

function report(files: number, run: TestRun, faults: readonly (string | undefined)[]): number {
  for (const { file, ms } of run.slowest) {
    const name = file.startsWith(ROOT) ? path.relative(ROOT, file) : path.basename(file);
    if (ms >= 1000) console.log(`slow: ${seconds(ms)}  ${name}`);
  }
  const found = faults.filter((fault) => fault !== undefined);
  for (const fault of found) console.error(`Tests failed: ${fault}`);
  console.log(`${files} test files in ${seconds(run.ms)} (goal: at most ${seconds(GOAL_MS)})`);
  const failed = run.failed + found.length;
  const skipped = run.skipped > 0 ? `, ${run.skipped} skipped` : "";
  console.log(`${run.passed} passed, ${failed} failed${skipped}`);
  return failed === 0 ? 0 : 1;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

process.exitCode = await main(process.argv.slice(2));
