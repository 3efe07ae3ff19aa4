/**
 * Runs test files with Node's test runner, in the given order: `node --test` would sort them by
 * path. The arguments are a file for the counts, the number of files to run at once, and the files.
 */

import { createWriteStream } from "node:fs";
import process from "node:process";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { RUNNER_PID } from "./test-progress.ts";
import reportCounts from "./test-reporter.ts";

process.env[RUNNER_PID] = `${process.pid}`;
const [counts = "", concurrency, ...files] = process.argv.slice(2);
const events = run({ files, concurrency: Number(concurrency) });
events.on("test:fail", () => {
  process.exitCode = 1;
});
events.compose(new spec()).pipe(process.stdout);
events.compose(reportCounts).pipe(createWriteStream(counts));
