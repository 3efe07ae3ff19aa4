/** A server on one engine of HTTP/2, with some keys. Reports its memory and CPU time. */

import { serveInternally } from "@holdfast/server";
import { open } from "holdfast";
import { processorMs } from "../harness/processor-time.ts";

/** The answer to each request. */
export interface Usage {
  /** Maximum of the process so far. */
  readonly memoryMb: number;
  readonly cpuMs: number;
}

const [dir = "", engine] = process.argv.slice(2);

const member = await open({ dir });
await member.kv.put("small", new Uint8Array(256));
await member.kv.put("large", new Uint8Array(1 << 20));
await Promise.all(
  Array.from({ length: 200 }, (_, at) => member.kv.put(`list/${at}`, new Uint8Array(10_000))),
);
const etcd = { http2: engine === "node" ? "node" : "own" } as const;
const server = await serveInternally(member, { listen: "127.0.0.1:0", etcd });
process.on("message", () => {
  const usage: Usage = { memoryMb: process.resourceUsage().maxRSS / 1024, cpuMs: processorMs() };
  process.send?.(usage);
});
process.on("disconnect", () => process.exit(0));
process.send?.(Number(server.address.split(":")[1]));
