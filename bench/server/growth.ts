/**
 * What a store costs as it grows: one `holdfast serve`, one etcd and perhaps a release get the same
 * writes, one after the other. Linux only.
 */

import { SERVERS, serverCommand } from "../harness/packed.ts";
import { grouped, handOver, printComparison, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { type Costs, measureCosts, RANGE_KEYS } from "./growth-costs.ts";
import type { Size } from "./growth-writes.ts";

const SIZES: Readonly<Record<string, Size>> = {
  history: { keys: 100_000, valueBytes: 256, overwrites: 400_000, isUncompacted: true },
  "50mb": { keys: 25_000, valueBytes: 2000 },
  "50mb-small": { keys: 200_000, valueBytes: 256, overwrites: 130_000 },
  "500mb": { keys: 250_000, valueBytes: 2000 },
  "500mb-130k": { keys: 250_000, valueBytes: 2000, overwrites: 130_000 },
  "500mb-mixed": { keys: 250_000, valueBytes: 2000, overwrites: 2000, isMixed: true },
  "2gb": { keys: 1_000_000, valueBytes: 2000 },
  "100k": { keys: 100_000, valueBytes: 100 },
  "1m": { keys: 1_000_000, valueBytes: 100 },
};
const LINES: readonly (readonly [title: string, field: keyof Costs])[] = [
  ["bytes written per byte put", "writtenPerByte"],
  ["restart until the first read, CPU s", "restartS"],
  ["a new member, CPU s of both sides", "newMemberS"],
  [`a range of up to ${grouped(RANGE_KEYS)} keys, CPU s`, "rangeS"],
  ["peak on disk, MB", "diskMb"],
  ["peak of anonymous memory, MB", "memoryMb"],
  ["resident memory at the end, MB", "residentMb"],
];
const ONLY = (process.env["ONLY"] ?? "").split(",").filter(Boolean);

/** The names that `--only` has, or all if it has none of them. */
function chosen(all: readonly string[]): readonly string[] {
  const named = all.filter((name) => ONLY.includes(name));
  return named.length > 0 ? named : all;
}

const words = [...Object.keys(SIZES), ...SERVERS];
const unknown = ONLY.find((word) => !words.includes(word));
if (unknown !== undefined) {
  console.error(`--only has ${unknown}: choose from ${words.join(", ")}`);
  process.exit(2);
}
console.log("growth: one member whose keys are overwritten");
const rows: Row[] = [];
await inScratchDirectory(async (programs) => {
  const commands = new Map<string, readonly string[]>();
  for (const from of chosen(SERVERS)) commands.set(from, await serverCommand(from, programs));
  for (const name of chosen(Object.keys(SIZES))) {
    const size = SIZES[name] as Size;
    const costs: Costs[] = [];
    for (const [from, command] of commands) {
      const measured = await inScratchDirectory((dir) => measureCosts(command, size, dir));
      costs.push(measured);
      // A large size takes long, and may be interrupted before its table.
      const figures = LINES.map(([, field]) => measured[field].toFixed(2));
      console.log(`${name}, ${from}: ${figures.join("; ")}`);
      rows.push({ size: name, from, ...measured });
    }
    printComparison(
      `${name}: ${grouped(scaled(size.keys))} keys of ${grouped(size.valueBytes)} bytes`,
      [...commands.keys()],
      LINES.map(([title, field]) => [title, costs.map((one) => one[field])]),
    );
  }
});
handOver(rows);
