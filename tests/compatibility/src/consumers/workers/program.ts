/**
 * A worker that writes all the time, keeps one lock, competes for another, and has a schedule. It
 * appends what it sees to a file that all workers share. It is copied into the project of a scene.
 * With a list of members but no directory, it is a client.
 */

import { appendFileSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, fromEnv, machine, nextVersion, share } from "holdfast";
import type { Note, Release } from "./journal.ts";

const { version, patienceMs }: Release = JSON.parse(readFileSync("release.json", "utf8"));
let isStopping = false;
let appliedAt = 0;

function note(kind: Note["kind"], ...values: Note["values"]): void {
  appendFileSync("journal", `${JSON.stringify({ kind, pid: process.pid, values })}\n`);
}

function append(ids: string[], id: string): number {
  // A note for each command of a replay would slow down every start.
  if (performance.now() > appliedAt + 10) {
    note("applied");
    appliedAt = performance.now();
  }
  return ids.push(id);
}

function onProblem(fields: object, text: string): void {
  note("warned", Object(fields).event, text);
}

const first = machine({
  state: (): string[] => [],
  commands: { append1: append },
  queries: { all: (ids) => ids },
});
const second = nextVersion(first, { commands: { append2: append } });
const options = {
  machine: (version === 1 ? first : second) as typeof second,
  log: { debug() {}, info() {}, warn: onProblem, error: onProblem },
};
const isClient = "HOLDFAST_MEMBERS" in process.env && !("HOLDFAST_DIR" in process.env);
const cluster = isClient
  ? await connect(options)
  : await share({ ...fromEnv(), ...options, onFailure: (error) => note("failed", String(error)) });

async function write(id: string): Promise<void> {
  const began = performance.now();
  // The first call of the new command waits for the rollout, whose length is up to the manager.
  const timeoutMs = version === 2 && id.endsWith("/0") ? 120_000 : patienceMs;
  const place = await cluster.with({ timeoutMs }).do[`append${version}`](id);
  note("acknowledged", id, place, performance.now() - began);
}

async function takeTurn(): Promise<void> {
  const lease = await cluster.tryLock("turn", { ttlMs: patienceMs });
  if (lease === undefined || lease.signal.aborted) return;
  note("entered", String(lease.token));
  lease.signal.addEventListener("abort", () => note("left"));
  await sleep(10);
  await lease[Symbol.asyncDispose]();
}

async function repeat(pauseMs: number, work: (nth: number) => Promise<void>): Promise<void> {
  for (let nth = 0; !isStopping; await sleep(pauseMs)) await work(nth++);
}

process.once("SIGINT", async () => {
  const began = performance.now();
  isStopping = true;
  note("ending");
  await cluster.close();
  note("closed", performance.now() - began);
  process.exit();
});
cluster.schedule("tick", { everyMs: 1000 }, ({ dueAt }) => note("ran", +dueAt), {
  missed: "all",
  // A kill during a run holds up the schedule for this long.
  ttlMs: patienceMs && patienceMs / 3,
});
const own = await cluster.lock(`worker ${process.pid}`, { ttlMs: patienceMs, waitMs: 120_000 });
own.signal.addEventListener("abort", () => isStopping || note("failed", "It has lost its lock"));
note("ready");
process.send?.("ready");
void repeat(100, () => takeTurn().catch(() => {}));
void repeat(50, (nth) =>
  write(`${process.pid}/${nth}`).catch((error) => note("failed", `${error}`)),
);
