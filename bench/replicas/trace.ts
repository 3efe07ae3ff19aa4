/** Measures the cost of recorded traces: two clusters take turns, with and without them. */

import { stat } from "node:fs/promises";
import { join } from "node:path";
import { grouped, handOver, machineLine, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { COMMAND_BYTES } from "./cluster-talk.ts";
import { type Cluster, expect, type Server } from "./servers.ts";
import { compare, printComparison, ROUNDS, startNodes } from "./turns.ts";

const TARGET = 0.67;

async function bytesOf(files: readonly string[]): Promise<number> {
  let bytes = 0;
  for (const file of files) bytes += (await stat(file)).size;
  return bytes;
}

async function missingOf(cluster: Cluster): Promise<number> {
  let events = 0;
  for (const server of cluster.servers) {
    events += expect(await server.ask({ kind: "dropped" }), "missing").events;
  }
  return events;
}

async function run(dir: string): Promise<{ rows: readonly Row[]; missing: number }> {
  const all: Server[] = [];
  const files: string[] = [];
  try {
    const plain = await startNodes(join(dir, "plain"), all);
    const recording = await startNodes(join(dir, "recording"), all, (id) => {
      const trace = join(dir, `trace-${id}.ndjson`);
      files.push(trace);
      return { trace };
    });
    const rows = await compare(plain, recording, async (measure) => {
      const before = await bytesOf(files);
      const row = await measure();
      const traceBytes = ((await bytesOf(files)) - before) / Number(row["proposals"]);
      return { ...row, traceBytes, target: TARGET };
    });
    return { rows, missing: await missingOf(recording) };
  } finally {
    await Promise.all(all.map((server) => server.stop()));
  }
}

console.log(
  `trace: 3 processes, proposals of ${COMMAND_BYTES} bytes, with and without a trace; ${machineLine()}`,
);
const { rows, missing } = await inScratchDirectory(run);
printComparison("traced", rows, ["bytes", "traceBytes"]);
console.log("CPU us and bytes: processor time and trace per proposal, of all three servers");
console.log(
  `ratios: with a trace divided by without; target for proposals/s: at least ${TARGET}; ` +
    `quartiles of ${ROUNDS} rounds`,
);
console.log(`Events missing in the traces: ${grouped(missing)}`);
handOver(rows);
