/**
 * Bad clients of gRPC against a server that this starts: its memory, and the latency of an honest
 * client. `ABUSE` may hold a pattern for the cases, as in `^own: .*watch`.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { GrpcClient, RANGE } from "@holdfast/server";
import { Child } from "../harness/child.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { quantile } from "../harness/statistics.ts";
import { SCRIPTS } from "./abuse-scripts.ts";
import type { Usage } from "./abuse-server.ts";

const DURATION_MS = 2000;
/** The backlog, the requests in flight, and what the garbage collector hasn't freed yet. */
const ADDED_MB_MAX = 512;
/** An honest call that takes longer counts as failed. */
const WAIT_MS_MAX = 5000;
const CHOSEN = new RegExp(process.env["ABUSE"] ?? "");

/** Undefined if the call has failed. */
async function latencyMs(client: GrpcClient): Promise<number | undefined> {
  const startedAt = performance.now();
  const answer = client.call(RANGE, { kind: "range", key: Buffer.from("small") });
  const late = sleep(WAIT_MS_MAX, undefined, { ref: false });
  const response = await Promise.race([answer, late]).catch(() => undefined);
  return response && performance.now() - startedAt;
}

async function run(engine: string, name: string, dir: string): Promise<Row> {
  const server = new Child<object, number | Usage>(
    "./abuse-server.js",
    [dir, engine],
    import.meta.url,
  );
  const port = Number(await server.next());
  const honest = new GrpcClient(`http://127.0.0.1:${port}`);
  await latencyMs(honest);
  const before = (await server.ask({})) as Usage;
  const abuser = new Child("./abuse-client.js", [String(port), name], import.meta.url);
  await abuser.next();
  const waits: (number | undefined)[] = [];
  for (
    const endsAt = performance.now() + DURATION_MS;
    performance.now() < endsAt;
    await sleep(10)
  ) {
    waits.push(await latencyMs(honest));
  }
  const after = (await server.ask({})) as Usage;
  honest.close();
  await abuser.stop();
  await server.stop();
  const answered = waits.filter((ms) => ms !== undefined);
  return {
    name: `${engine}: ${name}`,
    addedMb: after.memoryMb - before.memoryMb,
    cpuMs: after.cpuMs - before.cpuMs,
    medianMs: quantile(answered, 0.5),
    longestMs: quantile(answered, 1),
    failed: waits.length - answered.length,
  };
}

console.log(`abuse: ${DURATION_MS} ms of each, while an honest client reads a key every 10 ms`);
const rows: Row[] = [];
for (const name of Object.keys(SCRIPTS)) {
  for (const engine of ["own", "node"].filter((one) => CHOSEN.test(`${one}: ${name}`))) {
    rows.push(await inScratchDirectory((dir) => run(engine, name, dir)));
  }
}
printTable(
  [
    "engine and case",
    "memory added, MB",
    "CPU time, ms",
    "honest p50, ms",
    "longest, ms",
    "failed",
  ],
  rows.map(({ name, addedMb, cpuMs, medianMs, longestMs, failed }) => [
    String(name),
    grouped(Number(addedMb)),
    grouped(Number(cpuMs)),
    Number(medianMs).toFixed(1),
    grouped(Number(longestMs)),
    String(failed),
  ]),
);
handOver(rows);
for (const { name, addedMb, failed } of rows) {
  if (Number(addedMb) <= ADDED_MB_MAX && failed === 0) continue;
  console.error(`${name}: a call has failed, or it takes more than ${ADDED_MB_MAX} MB`);
  process.exitCode = 1;
}
