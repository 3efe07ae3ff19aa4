/** What `share` costs: the pause when its host is killed, a call, and a worker that waits. */

import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ProgramGroup } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { REDIS, startRedis } from "../harness/databases.ts";
import { installClient } from "../harness/npm-client.ts";
import { installPacked } from "../harness/packed.ts";
import { residentBytes, usedUs } from "../harness/process-usage.ts";
import { handOver, printComparison, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { Reply, Request } from "./workers-user.ts";

type User = Reply & { readonly child: Child<Request, Reply> };
type Start = (role: "open" | "share" | "connect" | "redis", place: string) => Promise<User>;

const ROUNDS = 15;
const IDLE_MS = 30_000;
const rows: Row[] = [];

function report(title: string, figures: Readonly<Record<string, number>>, target = ""): void {
  printComparison(target, Object.keys(figures), [[title, Object.values(figures)]]);
  rows.push({ title, ...figures });
}

/** Both start a member in a process that has loaded Holdfast, after one that wasn't closed. */
async function measurePause(start: Start, dir: string): Promise<void> {
  const [pauses, opens]: [number[], number[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    const host = await start("share", dir);
    // The newest worker takes over, so this caller has to find it.
    const caller = await start("share", dir);
    const others = [await start("share", dir), await start("share", dir)];
    pauses.push((await caller.child.ask({ kill: host.child.pid })).ms);
    for (const { child } of [host, caller, ...others]) await child.stop();
    const { child, ms } = await start("open", dir);
    opens.push(ms);
    await child.stop();
  }
  const figures = { share: median(pauses), "open and a first call": median(opens) };
  report("pause after kill -9 of the host, ms", figures, "target: a ratio of at most 2");
}

async function measureCalls(users: Readonly<Record<string, User>>): Promise<void> {
  for (const [title, request] of [
    ["a put every 30 ms, ms", { calls: 10, pauseMs: 30 }],
    ["a put in a tight loop, ms", { calls: 100, pauseMs: 0 }],
  ] as const) {
    const series = Object.entries(users).map(([name, { child }]) => ({
      name,
      child,
      times: [] as number[],
    }));
    for (let round = 0; round < 2 * ROUNDS; round++) {
      for (const { child, times } of series) times.push((await child.ask(request)).ms);
    }
    const figures = Object.fromEntries(series.map(({ name, times }) => [name, median(times)]));
    report(title, figures, "target: at most 1.2 times connect");
  }
}

async function measureWaiting(users: Readonly<Record<string, User>>): Promise<void> {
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

await inScratchDirectory(async (dir) => {
  installPacked(join(dir, "project"));
  const holdfast = createRequire(join(dir, "project/")).resolve("holdfast");
  const files = [holdfast, REDIS && installClient("ioredis@5.9.2")];
  const start: Start = async (role, place) => {
    const child = new Child<Request, Reply>("workers-user.js", files, import.meta.url);
    return { child, ...(await child.ask({ role, place })) };
  };
  const data = join(dir, "data");
  console.log("workers: processes that share one directory");
  await measurePause(start, data);
  const host = await start("share", data);
  const clients = {
    share: await start("share", data),
    connect: await start("connect", String(host.address)),
  };
  await measureWaiting({ ...clients, host });
  const databases = new ProgramGroup();
  const url = REDIS && (await startRedis(databases, dir, { hasReplica: false }));
  const users = { ...clients, ...(url && { Redis: await start("redis", url) }), host };
  await measureCalls(users);
  for (const { child } of Object.values(users)) await child.stop();
  await databases.killAll();
  handOver(rows);
});
