/** A server with a large store. Reports how long its event loop was blocked, and its memory. */

import { monitorEventLoopDelay } from "node:perf_hooks";
import { serve } from "@holdfast/server";
import { open } from "holdfast";

/** The answer to each request. */
export interface Usage {
  /** Longest block of the event loop since the previous request, in ms. */
  readonly longestBlockMs: number;
  /** Maximum memory of the process so far, in MB. */
  readonly memoryMb: number;
}

const [dir = "", keys, valueBytes] = process.argv.slice(2);

const member = await open({ dir });
const value = new Uint8Array(Number(valueBytes)).fill(7);
for (let at = 0; at < Number(keys); at += 1000) {
  await Promise.all(Array.from({ length: 1000 }, (_, i) => member.kv.put(`key/${at + i}`, value)));
}
const server = await serve(member, { listen: "127.0.0.1:0", requestTimeoutMs: 60_000 });
const delay = monitorEventLoopDelay({ resolution: 1 });
delay.enable();
process.on("message", () => {
  const usage: Usage = {
    longestBlockMs: delay.max / 1e6,
    memoryMb: process.resourceUsage().maxRSS / 1024,
  };
  delay.reset();
  process.send?.(usage);
});
process.on("disconnect", () => process.exit(0));
process.send?.(Number(server.address.split(":")[1]));
