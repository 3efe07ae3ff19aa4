/**
 * Measures what an application waits for: one call at a time, first in processes that have just
 * started, and then after thousands of calls, when V8 has optimized their code. Each caller has
 * servers of its own. The callers take short turns, so that a disturbance of the machine affects
 * all of them.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { buildRelease, stage } from "@holdfast/compatibility";
import { freeAddresses, ProgramGroup } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { POSTGRES, REDIS, startPostgres, startRedis } from "../harness/databases.ts";
import { installClient } from "../harness/npm-client.ts";
import { handOver, printTable, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import { CALLS } from "./everyday-calls.ts";
import type { Turn } from "./everyday-user.ts";

const RELEASE = process.env["RELEASE"] ?? "";
/** Where Holdfast is called from. The release is called from the first of these. */
const ROLES = (process.env["ONLY"] || "follower,client").split(",");
const [FIRST_ROLE = ""] = ROLES;
const TURNS = scaled(6);
const PACES = [
  { pace: "30 ms apart", count: 10, pauseMs: 30 },
  { pace: "in a row", count: 50, pauseMs: 0 },
];
/** Before its warm figures, each caller makes this many calls of the row's kind. */
const WARM_UP_CALLS = scaled(6000);
/** After a turn, followers and compilers still have work, which would slow the next caller. */
const REST_MS = 20;

type User = Child<Turn | "role", number[] | string>;

interface Caller {
  readonly user: User;
  readonly role: string;
}

const users: User[] = [];
const databases = new ProgramGroup();

async function start(args: readonly string[], folder = import.meta.url): Promise<Caller> {
  const user: User = new Child("./everyday-user.js", args, folder);
  users.push(user);
  return { user, role: String(await user.next()) };
}

async function startCluster(role: string, dir: string, folder?: string): Promise<Caller> {
  const addresses = await freeAddresses(3);
  const startOne = (id: string) => start([id, join(dir, id), ...addresses], folder);
  const members = await Promise.all(["1", "2", "3"].map(startOne));
  const caller = role === "client" ? startOne(role) : members.find((one) => one.role === role);
  if (caller === undefined) throw new Error(`--only takes follower, leader or client, got ${role}`);
  return caller;
}

async function startCallers(dir: string): Promise<ReadonlyMap<string, Caller>> {
  const callers = new Map<string, Caller>();
  const { role: port } = await start(["floor-leader", join(dir, "floor-leader")]);
  await start(["floor", join(dir, "floor-follower"), port]);
  callers.set("floor", await start(["floor", join(dir, "floor"), port]));
  if (REDIS !== "") {
    const url = await startRedis(databases, dir);
    callers.set("Redis", await start(["Redis", installClient("ioredis@5.9.2"), url]));
  }
  if (POSTGRES !== "") {
    const url = await startPostgres(databases, dir);
    callers.set("Postgres", await start(["Postgres", installClient("pg@8.23.1"), url]));
  }
  if (RELEASE !== "") {
    const home = join(dir, "released");
    stage(new URL(".", import.meta.url), await buildRelease(RELEASE), home);
    callers.set(RELEASE, await startCluster(FIRST_ROLE, home, pathToFileURL(`${home}/`).href));
  }
  for (const role of ROLES) callers.set(role, await startCluster(role, join(dir, role)));
  return callers;
}

/** The median time of each caller, in ms. */
async function inTurns(callers: ReadonlyMap<string, Caller>, turn: Turn): Promise<Row> {
  const all = [...callers].map(([name, { user }]) => ({ name, user, timesMs: [] as number[] }));
  for (let round = 0; round < TURNS; round++) {
    for (const { user, timesMs } of round % 2 === 0 ? all : all.toReversed()) {
      timesMs.push(...((await user.ask(turn)) as number[]));
      if (turn.pauseMs === 0) await sleep(REST_MS);
    }
  }
  const row = Object.fromEntries(all.map(({ name, timesMs }) => [name, median(timesMs)]));
  if (RELEASE !== "")
    row[`${FIRST_ROLE} / ${RELEASE}`] = Number(row[FIRST_ROLE]) / Number(row[RELEASE]);
  return row;
}

const rows: Row[] = [];
await inScratchDirectory(async (dir) => {
  try {
    const callers = await startCallers(dir);
    for (const call of CALLS) {
      for (const { pace, ...turn } of PACES) {
        rows.push({ call, pace, ...(await inTurns(callers, { call, ...turn })) });
      }
    }
    for (const call of CALLS) {
      for (const { user } of callers.values()) {
        await user.ask({ call, count: WARM_UP_CALLS, pauseMs: 0 });
      }
      for (const { pace, ...turn } of PACES) {
        const row = rows.find((one) => one["call"] === call && one["pace"] === pace) ?? {};
        const warm = Object.entries(await inTurns(callers, { call, ...turn }));
        Object.assign(row, Object.fromEntries(warm.map(([name, ms]) => [`${name}, warm`, ms])));
      }
    }
    for (const [name, { user, role }] of callers) {
      if ((await user.ask("role")) !== role) throw new Error(`The caller ${name} has a new role`);
    }
  } finally {
    await Promise.all(users.map((user) => user.stop()));
    // After SIGKILL, Postgres would leave its shared memory allocated.
    for (const name of databases.names) await databases.get(name).kill("SIGINT");
  }
});
console.log(`clients: the median time of one call, ms; "warm" is after ${WARM_UP_CALLS} calls`);
printTable(
  Object.keys(rows[0] ?? {}),
  PACES.flatMap(({ pace }) => rows.filter((row) => row["pace"] === pace)).map((row) =>
    Object.values(row).map((cell) => (typeof cell === "number" ? cell.toFixed(2) : cell)),
  ),
);
handOver(rows);
