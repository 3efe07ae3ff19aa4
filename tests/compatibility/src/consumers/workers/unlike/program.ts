/**
 * A worker or a script with the traits that its argument names. It appends what it sees to the
 * journal. It is copied beside each release, so it may import only what the previous release has.
 */

import { appendFileSync, existsSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, machine, NotDone, share } from "holdfast";
import type { Note } from "../journal.ts";
import type { Orders } from "./fleet.ts";

/** This is longer than the default TTL of a lock. */
const DUMP_MS = 12_000;
const PATIENT = { timeoutMs: 60_000 };

const { id, port, traits }: Orders = JSON.parse(process.argv[2] ?? "");
let isStopping = false;
let appliedAt = 0;

function note(kind: Note["kind"], ...values: Note["values"]): void {
  appendFileSync("journal", `${JSON.stringify({ kind, pid: id, values, at: Date.now() })}\n`);
}

function append(ids: string[], write: string): number {
  // A note for each command of a replay would slow down every start.
  if (performance.now() > appliedAt + 10) {
    note("applied");
    appliedAt = performance.now();
  }
  return ids.push(write);
}

function onLine(fields: object, text: string): void {
  note(Object(fields).event === "started" ? "hosts" : "logged", text);
}

function onProblem(fields: object, text: string): void {
  note("warned", Object(fields).event, text);
}

/** A script without the machine can't open the data, which it reports if it is left alone. */
function onFailure(error: Error): void {
  const isRight = !traits.hasMachine && Object(error).code === "MACHINE_VERSION";
  note(isRight ? "warned" : "failed", String(error));
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

// The suite's own end must not leave this process behind.
process.on("disconnect", () => process.exit(1));
const writes = machine({ state: (): string[] => [], commands: { append1: append } });
const ofClient = {
  dir: traits.hasOtherPath ? "link/data" : "volume/data",
  machine: (traits.hasMachine ? writes : undefined) as typeof writes,
  log: { debug: onLine, info: onLine, warn: onProblem, error: onProblem },
};
const ofWorker = {
  ...ofClient,
  backup: traits.hasBackup ? { dir: "volume/backups", everyMs: 5000, keep: 2 } : undefined,
  listen: traits.hasFixedPort ? `127.0.0.1:${port}` : undefined,
  snapshot: { everyEntries: traits.snapshotEntries },
  onFailure,
};
const cluster = await (traits.isClient ? connect(ofClient) : share(ofWorker));

/** An outage may fail a write. `NotDone` promises that it has had no effect. */
async function write(name: string, options = {}): Promise<void> {
  const began = performance.now();
  try {
    const place = await cluster.with(options).do.append1(name);
    note("acknowledged", name, place, performance.now() - began);
  } catch (error) {
    note(error instanceof NotDone ? "rejected" : "unknown", name, String(error));
  }
}

async function takeTurn(): Promise<void> {
  const lease = await cluster.tryLock("turn");
  if (lease === undefined || lease.signal.aborted) return;
  note("entered", String(lease.token));
  lease.signal.addEventListener("abort", () => note("left"));
  await sleep(10);
  await lease[Symbol.asyncDispose]();
}

async function keepOwnLock(): Promise<void> {
  const { signal } = await cluster.lock(`worker ${id}`);
  note("ready");
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  if (!isStopping) note("lost");
}

/** The suite orders a long run by making a file. */
function dump(): void {
  if (!existsSync("volume/large")) return;
  rmSync("volume/large");
  note("blocks");
  block(DUMP_MS);
  note("unblocked");
}

/** The notes say what has gone wrong, so `work` may reject. */
async function repeat(pauseMs: number, work: (nth: number) => Promise<void>): Promise<void> {
  for (let nth = 0; !isStopping; await sleep(pauseMs)) await work(nth++).catch(() => {});
}

async function close(): Promise<void> {
  const began = performance.now();
  isStopping = true;
  note("ending");
  await cluster.close();
  note("closed", performance.now() - began);
  process.exit();
}

function runWorker(): void {
  process.once("SIGINT", close);
  const tick = ({ dueAt }: { readonly dueAt: Date }): void => {
    note("ran", +dueAt);
    block(traits.blocksMs);
  };
  cluster.schedule("tick", { everyMs: 1000 }, tick, { missed: "all" });
  cluster.schedule("dump", { everyMs: 2000 }, dump, { ttlMs: 2 * DUMP_MS });
  void repeat(100, keepOwnLock);
  void repeat(100, takeTurn);
  void repeat(50, (nth) => write(`${id}/${nth}`));
}

async function runScript(): Promise<void> {
  await cluster.kv.put("script", String(id), PATIENT);
  if (traits.hasMachine) await write(`${id}/0`, PATIENT);
  // The suite kills a crasher, so the next one has to wait for the TTL.
  if (traits.kind === "crasher") await cluster.lock("cron", { ttlMs: 5000 });
  else await takeTurn().catch(() => {});
  console.log("done");
  // A script lingers until it is told to close, so that it can be there when the member moves.
  process.once("message", close);
}

if (traits.kind === "worker") runWorker();
else await runScript();
