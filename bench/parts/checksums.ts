/** Compares the CRC-32 for long inputs with that of zlib, in turns. */

import { crc32 } from "node:zlib";
import { longCrc32 } from "holdfast/internal";
import { grouped, handOver, printTable } from "../harness/report.ts";
import { median } from "../harness/statistics.ts";

const TURNS = 15;
const TURN_BYTES = 32 << 20;

function turnMs(checksum: typeof longCrc32, input: Uint8Array): number {
  const began = performance.now();
  for (let done = 0; done < TURN_BYTES; done += input.length) checksum(input, done);
  return performance.now() - began;
}

const rows = [64 << 10, 256 << 10, 1 << 20].map((bytes) => {
  const input = Uint8Array.from({ length: bytes }, (_, at) => crc32(String(at)));
  const ratio = (): number => turnMs(longCrc32, input) / turnMs(crc32, input);
  return { bytes, ratio: median(Array.from({ length: TURNS }, ratio)) };
});
printTable(
  ["checksums: bytes", "time, ratio to zlib"],
  rows.map(({ bytes, ratio }) => [grouped(bytes), ratio.toFixed(2)]),
);
handOver(rows);
