/** A process for `workers.ts`. It takes one role, and then makes calls whenever it is asked. */

import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type * as Holdfast from "holdfast";
import { median } from "../harness/statistics.ts";
import { type CallName, type Calls, holdfastCalls, redisCalls } from "./everyday-calls.ts";

type Role = "open" | "share" | "connect" | "redis";

export type Request =
  /** `place` is a directory, or the address of Redis. The time includes the first call. */
  | { readonly role: Role; readonly place: string }
  /** The time lasts from the kill to the answer to the next call. */
  | { readonly kill: number }
  /** The time is the median. */
  | { readonly call: CallName; readonly count: number; readonly pauseMs: number };

export interface Reply {
  readonly ms: number;
}

const [, , holdfastFile = "", redisFile = ""] = process.argv;
const { connect, open, share }: typeof Holdfast = await import(pathToFileURL(holdfastFile).href);
let calls: Calls;

/** All calls use the same few keys, so that the store doesn't grow. */
const KEYS = 100;

async function callsFor(role: Role, place: string): Promise<Calls> {
  if (role === "redis") return redisCalls(redisFile, place, { hasReplica: false });
  const cluster = await { open, share, connect }[role]({ dir: place });
  // It has no machine, so this benchmark leaves out `do`.
  return holdfastCalls(cluster as never);
}

async function measure(request: Request): Promise<number> {
  const times: number[] = [];
  const { call, count, pauseMs } =
    "call" in request ? request : ({ call: "put", count: 1, pauseMs: 0 } as const);
  for (let nth = 0; nth < count; nth++) {
    if (pauseMs > 0) await sleep(pauseMs);
    const began = performance.now();
    if ("role" in request) calls = await callsFor(request.role, request.place);
    if ("kill" in request) process.kill(request.kill, "SIGKILL");
    await calls[call](nth % KEYS);
    times.push(performance.now() - began);
  }
  return median(times);
}

process.on("message", async (request: Request) => {
  const ms = await measure(request);
  process.send?.({ ms } satisfies Reply);
});
process.on("disconnect", () => process.exit());
