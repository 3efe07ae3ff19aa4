/** Makes full garbage collections rarer in a server whose heap holds no data. */

import { setFlagsFromString } from "node:v8";
import { usableBytes } from "holdfast/internal";

/** With less memory, the extra garbage would take too much of it. */
const MEMORY_BYTES_MIN = 2e9;

/**
 * V8 counts new buffers as growth of the heap, and lets a small heap grow only by a few megabytes.
 * Log and store would cause a full collection for every 10,000 puts.
 * More than 100 % would save little time, and keep 20 MB more of garbage in memory.
 */
export function allowHeapGrowth(): void {
  const isSet = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (!isSet && usableBytes() >= MEMORY_BYTES_MIN) setFlagsFromString("--heap-growing-percent=100");
}
