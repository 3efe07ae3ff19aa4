/** Measures the cost of TLS between the nodes: two clusters take turns, with and without it. */

import { join } from "node:path";
import { CertificateAuthority } from "@holdfast/testkit";
import { handOver, machineLine, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { COMMAND_BYTES } from "./cluster-talk.ts";
import type { Server } from "./servers.ts";
import { compare, printComparison, ROUNDS, startNodes } from "./turns.ts";

async function run(dir: string): Promise<readonly Row[]> {
  const all: Server[] = [];
  try {
    const plain = await startNodes(join(dir, "plain"), all, () => ({ secret: "none" }));
    const tls = new CertificateAuthority(dir).sign("node");
    return await compare(plain, await startNodes(join(dir, "tls"), all, () => ({ tls })));
  } finally {
    await Promise.all(all.map((server) => server.stop()));
  }
}

console.log(
  `tls: 3 processes, proposals of ${COMMAND_BYTES} bytes, with and without TLS; ${machineLine()}`,
);
const rows = await inScratchDirectory(run);
printComparison("TLS", rows);
console.log("CPU us: processor time per proposal, of all three servers");
console.log(`ratios: with TLS divided by without; quartiles of ${ROUNDS} rounds`);
handOver(rows);
