/** The process of `countCalls`: three members and their callers on a virtual system. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CALLS, COUNTER, holdfastCalls, VALUE } from "../library/everyday-calls.ts";
import type { Cost } from "./count-calls.ts";
import { measure, startMeter, subtract } from "./meter.ts";
import { endStart, installVirtualSystem } from "./virtual-system.ts";

installVirtualSystem();
await startMeter();
const { machine, open } = await import("holdfast");
const { serve } = await import("@holdfast/server");
const { PUT, RANGE } = await import("@holdfast/server");
const { LoadClient } = await import("@holdfast/testkit");

/** The log is packed in groups of this size, so each round pays for one group. */
const ROUND_CALLS = 128;
/** Everyday calls are so far apart that no two share a message or a sync. */
const PAUSE_MS = 10;
const EVERYDAY_ROUND_CALLS = 50;
/** Members compare their states and agree on a version in this time after their start. */
const SETTLE_MS = 5000;
/** No real port is opened. */
const ADDRESSES = { 1: "127.0.0.1:1", 2: "127.0.0.1:2", 3: "127.0.0.1:3" };
const CLIENTS = "127.0.0.1:4";

const [dir = "", resultFile = ""] = process.argv.slice(2);

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const log = { debug() {}, info() {}, warn() {}, error: console.error };
// The virtual sockets carry no TLS, and the counts are about Holdfast's own code.
const options = { members: ADDRESSES, machine: machine(COUNTER), log, secret: "none" };
const members = await Promise.all(
  [1, 2, 3].map((id) => open({ id, dir: join(dir, String(id)), ...options })),
);
await members[0]?.kv.put("first", "");
await sleep(SETTLE_MS);
const leader = members.find((member) => member.status().role === "leader");
const follower = members.find((member) => member !== leader);
assert(leader !== undefined && follower !== undefined, "The members have no leader");
const commitIndex = (): number => leader.status().commit;

function costOf(call: () => Promise<unknown>, callers: number): Promise<Cost> {
  const caller = async (): Promise<void> => {
    for (let done = 0; done < ROUND_CALLS; done += callers) await call();
  };
  const round = (): Promise<unknown> => Promise.all(Array.from({ length: callers }, caller));
  return measure(round, ROUND_CALLS, commitIndex);
}

function everydayCostOf(call: (nth: number) => unknown): Promise<Cost> {
  let made = 0;
  const round = async (): Promise<void> => {
    for (let done = 0; done < EVERYDAY_ROUND_CALLS; done++) {
      await call(made++);
      await sleep(PAUSE_MS);
    }
  };
  return measure(round, EVERYDAY_ROUND_CALLS, commitIndex);
}

await serve(leader, { listen: CLIENTS });
const client = new LoadClient(CLIENTS);
const [key, value] = [Buffer.from("some/key"), Buffer.from(VALUE)];
const put = (): Promise<unknown> => client.call(PUT, { kind: "put", key, value });
const range = (): Promise<unknown> => client.call(RANGE, { kind: "range", key });
await put();
endStart();
// Almost no virtual time passes between these calls, so the follower that the quorum doesn't need
// gets lone puts in larger batches than on real hosts.
const costs: Record<string, Cost> = {
  "gRPC put, 1 caller": await costOf(put, 1),
  "gRPC put, 64 callers": await costOf(put, 64),
  "gRPC range, 1 caller": await costOf(range, 1),
  "gRPC range, 64 callers": await costOf(range, 64),
};
await sleep(SETTLE_MS);
const idle = await everydayCostOf(() => {});
const calls = holdfastCalls(follower);
for (const call of CALLS)
  costs[`${call} on a follower`] = subtract(await everydayCostOf(calls[call]), idle);
writeFileSync(resultFile, JSON.stringify(costs));
process.exit(0);
