/** Measures how reads of a whole key-value map affect the server. */

import { get, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { Child } from "../harness/child.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import type { Usage } from "./read-server.ts";

const KEYS = 340_000;
const VALUE_BYTES = 16;
const READ_ALL = JSON.stringify({ key: "AA==", range_end: "AA==" });
/** How long a client that doesn't read its answer stays connected. */
const STALL_MS = 5000;

interface Case {
  readonly name: string;
  readonly readers: number;
  readonly isStalled: boolean;
}

const CASES: readonly Case[] = [
  { name: "no reader", readers: 0, isStalled: false },
  { name: "1 reader", readers: 1, isStalled: false },
  { name: "30 readers", readers: 30, isStalled: false },
  { name: "30 that don't read", readers: 30, isStalled: true },
];

/** Resolves with the number of bytes received. */
function readAll(port: number, isStalled: boolean): Promise<number> {
  return new Promise((resolve, reject) => {
    const asked = request({ port, method: "POST", path: "/v3/kv/range", agent: false });
    asked.once("error", reject);
    asked.once("response", (answer) => {
      if (isStalled) {
        void sleep(STALL_MS).then(() => {
          asked.destroy();
          resolve(0);
        });
        return;
      }
      let bytes = 0;
      answer.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
      });
      answer.once("error", reject);
      answer.once("end", () => resolve(answer.statusCode === 200 ? bytes : 0));
    });
    asked.end(READ_ALL);
  });
}

/** Measures the latency of a small request, in ms. */
async function askHealth(port: number): Promise<number> {
  const startedAt = performance.now();
  await new Promise<void>((resolve, reject) => {
    const asked = get({ port, path: "/health" });
    asked.once("response", (answer) => answer.resume().once("end", resolve));
    asked.once("error", reject);
  });
  return performance.now() - startedAt;
}

async function longestWait(port: number, signal: AbortSignal): Promise<number> {
  let longest = 0;
  while (!signal.aborted) {
    longest = Math.max(longest, await askHealth(port));
    await sleep(5);
  }
  return longest;
}

async function run({ name, readers, isStalled }: Case, dir: string): Promise<Row> {
  const server = new Child<object, number | Usage>(
    "./read-server.js",
    [dir, String(KEYS), String(VALUE_BYTES)],
    import.meta.url,
  );
  const port = Number(await server.next());
  // Warm up.
  await askHealth(port);
  await sleep(500);
  const before = (await server.ask({})) as Usage;
  const done = new AbortController();
  const waiting = longestWait(port, done.signal);
  const startedAt = performance.now();
  const reads = Array.from({ length: readers }, () => readAll(port, isStalled));
  const bytes = (await Promise.all(reads)).reduce((sum, each) => sum + each, 0);
  const seconds = (performance.now() - startedAt) / 1000;
  done.abort();
  const waitMs = await waiting;
  const { longestBlockMs, memoryMb } = (await server.ask({})) as Usage;
  await server.stop();
  const addedMb = memoryMb - before.memoryMb;
  return { name, seconds, megabytes: bytes / 1e6, longestBlockMs, waitMs, addedMb };
}

console.log(
  `reads: ${grouped(KEYS)} keys with values of ${VALUE_BYTES} bytes; each reader requests all`,
);
const rows: Row[] = [];
for (const each of CASES) rows.push(await inScratchDirectory((dir) => run(each, dir)));
printTable(
  [
    "readers",
    "seconds",
    "MB sent",
    "longest block, ms",
    "longest wait of others, ms",
    "memory added, MB",
  ],
  rows.map(({ name, seconds, megabytes, longestBlockMs, waitMs, addedMb }) => [
    String(name),
    Number(seconds).toFixed(1),
    grouped(Number(megabytes)),
    Number(longestBlockMs).toFixed(1),
    Number(waitMs).toFixed(1),
    grouped(Number(addedMb)),
  ]),
);
handOver(rows);
