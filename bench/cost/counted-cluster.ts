/** The process of `countCalls`: three members and their callers on a virtual system. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "holdfast";
import type { Cost } from "./count-calls.ts";
import { measure, startMeter } from "./meter.ts";
import { endStart, installVirtualSystem } from "./virtual-system.ts";

installVirtualSystem();
await startMeter();
const { open } = await import("holdfast");
const { serve } = await import("@holdfast/server");
const { PUT, RANGE } = await import("@holdfast/server/internal");
const { LoadClient } = await import("../server/load-client.ts");

/** The log is packed in groups of this size, so each round pays for one group. */
const ROUND_CALLS = 128;
/** Members compare their states and agree on a version in this time after their start. */
const SETTLE_MS = 5000;
/** No real port is opened. */
const ADDRESSES = { 1: "127.0.0.1:1", 2: "127.0.0.1:2", 3: "127.0.0.1:3" };
const CLIENTS = "127.0.0.1:4";

const [dir = "", resultFile = ""] = process.argv.slice(2);

async function openLeader(): Promise<Member> {
  const log = { debug() {}, info() {}, warn() {}, error: console.error };
  const members = await Promise.all(
    [1, 2, 3].map((id) => open({ id, members: ADDRESSES, dir: join(dir, String(id)), log })),
  );
  await members[0]?.kv.put("first", "");
  await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
  const leader = members.find((member) => member.status().role === "leader");
  assert(leader !== undefined, "The members have no leader");
  return leader;
}

function costOf(call: () => Promise<unknown>, callers: number): Promise<Cost> {
  const caller = async (): Promise<void> => {
    for (let done = 0; done < ROUND_CALLS; done += callers) await call();
  };
  const round = (): Promise<unknown> => Promise.all(Array.from({ length: callers }, caller));
  return measure(round, ROUND_CALLS);
}

const leader = await openLeader();
await serve(leader, { listen: CLIENTS });
const client = new LoadClient(CLIENTS);
const [key, value] = [Buffer.from("some/key"), Buffer.alloc(256, "v")];
const put = (): Promise<unknown> => client.call(PUT, { kind: "put", key, value });
const range = (): Promise<unknown> => client.call(RANGE, { kind: "range", key });
const text = value.toString();
await put();
endStart();
const costs = {
  "gRPC put, 1 caller": await costOf(put, 1),
  "gRPC put, 64 callers": await costOf(put, 64),
  "gRPC range, 1 caller": await costOf(range, 1),
  "gRPC range, 64 callers": await costOf(range, 64),
  "kv.put, 1 caller": await costOf(() => leader.kv.put("other/key", text), 1),
  "kv.get, 1 caller": await costOf(() => leader.kv.get("other/key"), 1),
};
writeFileSync(resultFile, JSON.stringify(costs));
process.exit(0);
