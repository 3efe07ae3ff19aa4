/** What `share` costs: the pause when its host is killed, calls, and a worker that waits. */

import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ProgramGroup } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { REDIS, startRedis } from "../harness/databases.ts";
import { installClient } from "../harness/npm-client.ts";
import { installVersion } from "../harness/packed.ts";
import { residentBytes, usedUs } from "../harness/process-usage.ts";
import { handOver, printComparison, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { Reply, Request } from "./workers-user.ts";

type User = Reply & { readonly child: Child<Request, Reply> };
type Users = Readonly<Record<string, User>>;

/** This code or a release, installed, with a data directory of its own. */
interface Version {
  readonly name: string;
  readonly start: (role: "open" | "share" | "connect" | "redis", place?: string) => Promise<User>;
}

const RELEASE = process.env["RELEASE"] ?? "";
const ROUNDS = scaled(30);
const WARM_UP_CALLS = scaled(6000);
const IDLE_MS = scaled(30_000);
/** The puts come first, because a get needs their keys. */
const LOADS = [
  ["a warm put", { call: "put", count: 100, pauseMs: 0 }],
  ["a warm get", { call: "get", count: 100, pauseMs: 0 }],
  ["a warm lock", { call: "lock", count: 100, pauseMs: 0 }],
  ["a put every 30 ms", { call: "put", count: 10, pauseMs: 30 }],
] as const;
const rows: Row[] = [];

function report(title: string, figures: Readonly<Record<string, number>>, target = ""): void {
  printComparison(target, Object.keys(figures), [[title, Object.values(figures)]]);
  rows.push({ title, ...figures });
}

/** Lets the measurements take turns, each round beginning with another, and returns the medians. */
async function inTurns(
  measurements: readonly (readonly [name: string, measure: () => Promise<number>])[],
): Promise<Readonly<Record<string, number>>> {
  const series = measurements.map(([name, measure]) => ({ name, measure, times: [] as number[] }));
  for (let round = 0; round < ROUNDS; round++) {
    const first = round % series.length;
    for (const { measure, times } of [...series.slice(first), ...series.slice(0, first)]) {
      times.push(await measure());
    }
  }
  return Object.fromEntries(series.map(({ name, times }) => [name, median(times)]));
}

async function takeoverMs({ start }: Version): Promise<number> {
  const host = await start("share");
  // The newest worker takes over, so this caller has to find it.
  const caller = await start("share");
  const others = [await start("share"), await start("share")];
  const { ms } = await caller.child.ask({ kill: host.child.pid });
  for (const { child } of [host, caller, ...others]) await child.stop();
  return ms;
}

/** As in a takeover, a process that has loaded Holdfast starts a member that wasn't closed. */
async function openMs({ start }: Version): Promise<number> {
  const { child, ms } = await start("open");
  await child.stop();
  return ms;
}

async function measurePause(current: Version, release: Version | undefined): Promise<void> {
  const figures = await inTurns([
    ["share", () => takeoverMs(current)],
    ["open and a first call", () => openMs(current)],
    ...(release === undefined ? [] : [[release.name, () => takeoverMs(release)] as const]),
  ]);
  const target = "target: 2 times open, 1.15 times the last release";
  report("pause after kill -9 of the host, ms", figures, target);
}

/** The first of the users is compared with the others. */
async function measureCalls(place: string, users: Users, target: string): Promise<void> {
  const lines: [string, number[]][] = [];
  for (const [load, request] of LOADS) {
    const count = Math.max(request.count, request.pauseMs > 0 ? 0 : WARM_UP_CALLS);
    for (const { child } of Object.values(users)) await child.ask({ ...request, count });
    const figures = await inTurns(
      Object.entries(users).map(([name, { child }]) => [
        name,
        async () => (await child.ask(request)).ms,
      ]),
    );
    // A get takes less than a tenth of a millisecond.
    const us = Object.entries(figures).map(([name, ms]) => [name, 1000 * ms] as const);
    const title = `${load} in ${place}, µs`;
    lines.push([title, us.map(([, figure]) => figure)]);
    rows.push({ title, ...Object.fromEntries(us) });
  }
  printComparison(target, Object.keys(users), lines);
}

async function measureWaiting(users: Users): Promise<void> {
  const ofEach = (read: (pid: number, name: string) => number): Record<string, number> =>
    Object.fromEntries(
      Object.entries(users).map(([name, { child }]) => [name, read(child.pid, name)]),
    );
  // V8 compacts the heap of a new process once it is idle.
  await sleep(IDLE_MS / 2);
  const before = ofEach(usedUs);
  await sleep(IDLE_MS);
  report(
    "idle, % of a core",
    ofEach((pid, name) => (usedUs(pid) - Number(before[name])) / (10 * IDLE_MS)),
  );
  report(
    "idle, resident MB",
    ofEach((pid) => residentBytes(pid) / 1e6),
  );
}

async function versionIn(dir: string, name: string): Promise<Version> {
  const project = join(dir, name);
  await installVersion(name, project);
  const holdfast = createRequire(`${project}/`).resolve("holdfast");
  const files = [holdfast, REDIS && installClient("ioredis@5.9.2")];
  const data = join(project, "data");
  const start: Version["start"] = async (role, place = data) => {
    const child = new Child<Request, Reply>("workers-user.js", files, import.meta.url);
    return { child, ...(await child.ask({ role, place })) };
  };
  return { name, start };
}

await inScratchDirectory(async (dir) => {
  const current = await versionIn(dir, "holdfast");
  const release = RELEASE === "" ? undefined : await versionIn(dir, RELEASE);
  console.log("workers: processes that share one directory");
  await measurePause(current, release);
  const [host, worker] = [await current.start("share"), await current.start("share")];
  const connect = await current.start("connect");
  await measureWaiting({ worker, connect, host });
  const databases = new ProgramGroup();
  const url = REDIS && (await startRedis(databases, dir, { hasReplica: false }));
  const redis: Users = url === "" ? {} : { Redis: await current.start("redis", url) };
  const ofRelease = async (): Promise<Users> =>
    release === undefined ? {} : { [release.name]: await release.start("share") };
  const hosts = { host, ...redis, ...(await ofRelease()) };
  const workers = { worker, ...redis, ...(await ofRelease()), connect };
  await measureCalls("the host", hosts, "target: put and get 1.5 times Redis");
  await measureCalls("a worker", workers, "target: 1.2 times connect");
  for (const { child } of new Set([workers, hosts].flatMap(Object.values))) await child.stop();
  await databases.killAll();
  handOver(rows);
});
