/** A process that makes one call at a time on one of the stores. Ends with its parent process. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type CallName,
  type Calls,
  COUNTER,
  holdfastCalls,
  postgresCalls,
  redisCalls,
} from "./everyday-calls.ts";
import { floorCalls, serveFloor } from "./floor.ts";

/** The answer has the time of each call, in ms. */
export interface Turn {
  readonly call: CallName;
  readonly count: number;
  readonly pauseMs: number;
}

const [kind = "", place = "", ...addresses] = process.argv.slice(2);
let role = (): string => kind;

async function openCalls(): Promise<Calls> {
  const [address = ""] = addresses;
  if (kind === "floor") return await floorCalls(place, Number(address));
  if (kind === "Redis") return redisCalls(place, address);
  if (kind === "Postgres") return await postgresCalls(place, address);
  const { connect, machine, open } = await import("holdfast");
  // The members end without closing, and would warn about each other.
  const log = { debug() {}, info() {}, warn() {}, error: console.error };
  const options = { machine: machine(COUNTER), log };
  if (kind === "client") return holdfastCalls(await connect({ members: addresses, ...options }));
  const members = Object.fromEntries(addresses.map((one, at) => [at + 1, one]));
  const member = await open({ id: Number(kind), dir: place, members, ...options });
  await member.with({ timeoutMs: 60_000 }).do.add();
  role = () => member.status().role;
  return holdfastCalls(member);
}

const made = { do: 0, put: 0, get: 0, lock: 0, once: 0 };

async function takeTurn(calls: Calls, { call, count, pauseMs }: Turn): Promise<void> {
  const latenciesMs: number[] = [];
  while (latenciesMs.length < count) {
    if (pauseMs > 0) await sleep(pauseMs);
    const startedAt = performance.now();
    await calls[call](made[call]++);
    latenciesMs.push(performance.now() - startedAt);
  }
  process.send?.(latenciesMs);
}

process.on("disconnect", () => process.exit(0));
if (kind === "floor-leader") process.send?.(String(await serveFloor(place)));
else {
  const calls = await openCalls();
  process.on("message", (request: Turn | "role") => {
    if (request === "role") process.send?.(role());
    else void takeTurn(calls, request);
  });
  process.send?.(role());
}
