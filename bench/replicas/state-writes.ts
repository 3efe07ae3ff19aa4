/**
 * The bytes that a member writes for each byte of its commands, if its state has 1 GB. It counts
 * from the end of one snapshot to the end of the next, with the default options. It also notes the
 * memory when the log is longest. Linux only.
 */

import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { openNode } from "holdfast/replica";
import { passedBytes } from "../harness/process-usage.ts";
import type { Row } from "../harness/report.ts";

const MEGABYTE = new Uint8Array(1e6);
const STATE_MEGABYTES = 1000;
const PATIENT = { timeoutMs: 600_000 };

export async function stateWrites(dir: string, commandBytes: number): Promise<Row> {
  const [listen = ""] = await freeAddresses(1);
  let snapshots = 0;
  const machine = {
    apply: (): void => {},
    snapshot(): readonly Uint8Array[] {
      snapshots++;
      return new Array<Uint8Array>(STATE_MEGABYTES).fill(MEGABYTE);
    },
    restore: (): void => {},
  };
  const peers = { 1: listen };
  const node = await openNode({ id: 1, dir: join(dir, "node"), listen, peers, machine });
  try {
    const command = new Uint8Array(commandBytes);
    await node.propose(command, PATIENT);
    await node.snapshot();
    const before = passedBytes(process.pid);
    let commands = 0;
    const call = async (): Promise<void> => {
      for (; snapshots === 1; commands++) await node.propose(command, PATIENT);
    };
    await Promise.all(Array.from({ length: Math.min(2000, 4e6 / commandBytes) }, call));
    const residentBytes = process.memoryUsage.rss();
    // A command waits until the snapshot is written, because the machine doesn't call `resume`.
    await node.propose(command, PATIENT);
    const writtenBytes = passedBytes(process.pid) - before;
    const perByte = writtenBytes / (commands * commandBytes);
    return { commandBytes, commands, perByte, residentBytes };
  } finally {
    await node.close();
  }
}
