/**
 * Runs test files with Node's test runner, in the given order: `node --test` would sort them by
 * path. The arguments are a file for the counts, and the queues of files as JSON.
 */

import { createWriteStream } from "node:fs";
import process from "node:process";
import { Readable } from "node:stream";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { withSourcePlaces } from "./source-places.ts";
import { RUNNER_PID } from "./test-progress.ts";
import reportCounts from "./test-reporter.ts";

/** All queues run at the same time. The results of each are printed after those of the last. */
export interface Queue {
  readonly files: readonly string[];
  /** The number of its files that run at once. */
  readonly concurrency: number;
}

async function* inTurn(streams: readonly Readable[]): AsyncGenerator<unknown> {
  for (const stream of streams) yield* stream;
}

process.env[RUNNER_PID] = `${process.pid}`;
const [counts = "", queues = ""] = process.argv.slice(2);
const runs = (JSON.parse(queues) as readonly Queue[]).map((queue) =>
  run(queue).on("test:fail", () => {
    process.exitCode = 1;
  }),
);
const events = Readable.from(inTurn(runs));
events
  .compose<Readable>(new spec())
  .map((text) => withSourcePlaces(String(text)))
  .pipe(process.stdout);
events.compose(reportCounts).pipe(createWriteStream(counts));
