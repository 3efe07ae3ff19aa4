/** A process for `workers.ts`. It takes one role, and then writes a key whenever it is asked. */

import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type * as Holdfast from "holdfast";
import { median } from "../harness/statistics.ts";

export type Request =
  /** `place` is a directory or an address. The time includes the first call. */
  | { readonly role: "open" | "share" | "connect" | "redis"; readonly place: string }
  /** The time lasts from the kill to the answer to the next call. */
  | { readonly kill: number }
  /** The time is the median. */
  | { readonly calls: number; readonly pauseMs: number };

export interface Reply {
  readonly ms: number;
  /** Only a worker knows the member's address. */
  readonly address: string | undefined;
}

const [, , holdfastFile = "", redisFile = ""] = process.argv;
const { connect, open, share }: typeof Holdfast = await import(pathToFileURL(holdfastFile).href);
let worker: Awaited<ReturnType<typeof share>> | undefined;
let call: () => Promise<unknown>;

async function callFor(role: string, place: string): Promise<typeof call> {
  if (role === "redis") {
    const redis = new (createRequire(import.meta.url)(redisFile))(place);
    return () => redis.set("key", "value");
  }
  if (role === "share") worker = await share({ dir: place });
  const { kv } =
    worker ?? (await (role === "open" ? open({ dir: place }) : connect({ members: [place] })));
  return () => kv.put("key", "value");
}

async function measure(request: Request): Promise<number> {
  const times: number[] = [];
  const { calls, pauseMs } = "calls" in request ? request : { calls: 1, pauseMs: 0 };
  for (let nth = 0; nth < calls; nth++) {
    if (pauseMs > 0) await sleep(pauseMs);
    const began = performance.now();
    if ("role" in request) call = await callFor(request.role, request.place);
    if ("kill" in request) process.kill(request.kill, "SIGKILL");
    await call();
    times.push(performance.now() - began);
  }
  return median(times);
}

process.on("message", async (request: Request) => {
  const ms = await measure(request);
  process.send?.({ ms, address: worker?.status().member } satisfies Reply);
});
process.on("disconnect", () => process.exit());
