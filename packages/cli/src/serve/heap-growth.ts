/** Makes full garbage collections rarer in a server whose heap holds no data. */

import { setFlagsFromString } from "node:v8";
import { usableBytes } from "@holdfast/node";

/** With less memory, the extra garbage would take too much of it. */
const MEMORY_BYTES_MIN = 2e9;

/**
 * V8 counts new buffers as growth of the heap, and lets a small heap grow only by a few megabytes.
 * Log and store would cause a full collection for every 10,000 puts.
 * With 300 %, the garbage takes 20 MB more. With 100 %, the buffers of the network alone cause full
 * collections, because V8 frees them only after each 32 MB.
 */
export function allowHeapGrowth(): void {
  const isSet = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (!isSet && usableBytes() >= MEMORY_BYTES_MIN) setFlagsFromString("--heap-growing-percent=200");
}
