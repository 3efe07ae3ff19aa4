/**
 * The most memory and disk that one member of `open` takes with the defaults, while its keys are
 * overwritten; and a member under a limit of 512 MB that is filled until it refuses. Linux only.
 *
 * `PARTS=1mb,100mb npm run bench -- memory` runs some of the parts.
 */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import type { Load, Peaks } from "./memory-member.ts";

interface Part extends Load {
  readonly part: string;
  readonly limitBytes?: number;
}

/** Each writes enough for several compactions. */
const PARTS: readonly Part[] = [
  { part: "1mb", keys: 64, valueBytes: 16_000, putsPerCall: 1, overwrites: 64_000 },
  { part: "1mb", keys: 5000, valueBytes: 200, putsPerCall: 1, overwrites: 200_000 },
  { part: "10mb", keys: 100_000, valueBytes: 100, putsPerCall: 1, overwrites: 300_000 },
  { part: "100mb", keys: 1_000_000, valueBytes: 100, putsPerCall: 50, overwrites: 2_000_000 },
  { part: "1gb", keys: 62_500, valueBytes: 16_000, putsPerCall: 1, overwrites: 62_500 },
  { part: "limit", valueBytes: 100, putsPerCall: 1, overwrites: 150_000, limitBytes: 512e6 },
];
const STEP_BYTES = 50e6;
const MEMBER = fileURLToPath(new URL("./memory-member.js", import.meta.url));

async function measure({ part: _, limitBytes, ...load }: Part): Promise<Peaks> {
  const limit = limitBytes === undefined ? "" : `ulimit -d ${limitBytes / 1024} && `;
  const { stdout } = await inScratchDirectory((dir) => {
    const member = [process.execPath, MEMBER, dir, JSON.stringify(load)];
    return promisify(execFile)("sh", ["-c", `${limit}exec "$@"`, "sh", ...member]);
  });
  return JSON.parse(stdout) as Peaks;
}

/**
 * Bytes to provide: a quarter more memory than the peak, and enough for a default quota that admits
 * the data; twice the disk. Both are rounded up.
 */
function planFor(
  { keys, dataBytes, memoryBytes, diskBytes }: Peaks,
  valueBytes: number,
): readonly number[] {
  const roundedUp = (bytes: number): number => Math.ceil(bytes / STEP_BYTES) * STEP_BYTES;
  // Values above 128 bytes can leave memory. The quota for the rest is a quarter of the memory
  // beyond 256 MB, and at least 16 MB.
  const fixedBytes = dataBytes - (valueBytes > 128 ? keys * valueBytes : 0);
  const forQuota = fixedBytes > 16e6 ? 256e6 + 4 * fixedBytes : 0;
  return [Math.max(1.25 * memoryBytes, forQuota), 2 * diskBytes].map(roundedUp);
}

const names = [...new Set(PARTS.map(({ part }) => part))];
const wanted = process.env["PARTS"]?.split(",") ?? names;
const unknown = wanted.find((name) => !names.includes(name));
if (unknown !== undefined) throw new Error(`PARTS has ${unknown}: choose from ${names.join(", ")}`);

const rows: Row[] = [];
const lines: string[][] = [];
for (const part of PARTS.filter((one) => wanted.includes(one.part))) {
  const peaks = await measure(part);
  const { keys, dataBytes, memoryBytes, diskBytes } = peaks;
  rows.push({ part: part.part, valueBytes: part.valueBytes, ...peaks });
  const megabytes = [dataBytes, memoryBytes, diskBytes, ...planFor(peaks, part.valueBytes)].map(
    (bytes) => bytes / 1e6,
  );
  lines.push([part.part, ...[keys, part.valueBytes, ...megabytes].map(grouped)]);
}
const measured = ["part", "keys", "value, bytes", "of quota, MB", "memory, MB", "disk, MB"];
printTable([...measured, "plan memory, MB", "plan disk, MB"], lines);
handOver(rows);
