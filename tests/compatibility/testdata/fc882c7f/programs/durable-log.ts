/** Asks what a power loss would leave of a log on a simulated disk. */

import type { Entry, Write } from "@holdfast/raft";
import { openWal } from "@holdfast/replica";
import { DiskFaults, DurableLog, type DurableLogOptions, type KeepEntry, Random, Readings, SimDisk } from "@holdfast/sim";

const identity = { clusterId: 7, nodeId: 1 };
const random = new Random(1);
const faults = new DiskFaults();
const disk = new SimDisk({ random: () => random.fraction(), faults });
const kept = new Set<Entry | undefined>();
const keep: KeepEntry = (entry) => {
  const copy = { ...entry, data: entry.data.slice() };
  kept.add(copy);
  return copy;
};
const options: DurableLogOptions = { identity, keep, readings: new Readings() };
const durable = new DurableLog(disk, options);
const { wal } = await openWal(disk, { identity, segmentBytes: 4096, preallocate: false });

function append(index: number, more = {}) {
  const entries = [{ index, term: 2, time: 0, kind: "command", data: Uint8Array.of(index) }];
  return wal.append({ seq: index, truncateFrom: 0, compactTo: 0, compactTerm: 0, entries, ...more } as unknown as Write);
}
function show(label: string, log: DurableLog) {
  const { hardState, startIndex, lastIndex, snapshotIndex, isGapless } = log;
  console.log(label, hardState, startIndex, lastIndex, snapshotIndex, isGapless, log.entryAt(lastIndex)?.data.join());
}

show("empty", durable);
await append(1, { hardState: { term: 2, vote: 3 } });
await append(2);
show("synced", durable);
const restarted = new DurableLog(disk.copy(), options);
show("restarted", restarted);
console.log("kept", kept.has(durable.entryAt(1)), kept.has(restarted.entryAt(1)));
show("of another node", new DurableLog(disk.copy(), { identity: { ...identity, nodeId: 2 } }));
await append(3, { compactTo: 2, compactTerm: 2 });
show("compacted without a snapshot", durable);
faults.hang();
void append(4);
await new Promise((resolve) => setImmediate(resolve));
show("not synced", durable);
