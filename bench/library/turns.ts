/**
 * The longest turn of the event loop while a program works with much data. It is CPU time of the
 * main thread, so a busy machine doesn't count. A member and its client share the process.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeMembers } from "@holdfast/testkit";
import { type Cluster, connect, machine, open } from "holdfast";
import { handOver, printTable, type Row } from "../harness/report.ts";
import { userOf } from "../harness/sample-user.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";

const KEYS = 100_000;
const BURST = 10_000;
const RECORDS = 1_000_000;
const PATIENT = { timeoutMs: 120_000 };
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
const SCHEDULER_FILE = "/proc/thread-self/schedstat";

const app = machine({
  state: () => ({ count: 0, users: new Map<string, { name: string; euros: number }>() }),
  commands: {
    count: (state) => ++state.count,
    grow({ users }) {
      for (const end = users.size + BURST; users.size < end; )
        users.set(`user ${users.size}`, { name: `name ${users.size}`, euros: users.size });
    },
    plan(_state, { from, time }: { from: number; time: number }, at) {
      for (let nth = from; nth < from + 1000; nth++)
        at.schedule(`${nth}`, { afterMs: Math.max(0, time - at.time), command: "count" });
    },
    time: (_state, _input: undefined, at) => at.time,
  },
  queries: { count: ({ count }) => count },
});

const rows: Row[] = [];
let [lastMs, longestMs] = [0, 0];

/** Without Linux's file, other threads count too. */
function cpuMs(): number {
  if (!existsSync(SCHEDULER_FILE)) return process.cpuUsage().user / 1000;
  return Number(readFileSync(SCHEDULER_FILE, "utf8").split(" ")[0]) / 1e6;
}

function poll(): void {
  const now = cpuMs();
  longestMs = Math.max(longestMs, now - lastMs);
  lastMs = now;
}

async function measure<T>(name: string, work: () => Promise<T>): Promise<T> {
  await sleep(2);
  const [began, beganAt] = [cpuMs(), performance.now()];
  [lastMs, longestMs] = [began, 0];
  const result = await work();
  await sleep(2);
  rows.push({
    name,
    longestMs: Math.round(longestMs),
    cpuMs: Math.round(cpuMs() - began),
    wallMs: Math.round(performance.now() - beganAt),
  });
  return result;
}

async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await sleep(20);
}

function times<T>(length: number, make: (nth: number) => T): T[] {
  return Array.from({ length }, (_, nth) => make(nth));
}

type Keys = Pick<Cluster, "kv" | "map">;

/** The keys aren't created in their order, so a map has to sort them. */
async function fill({ kv }: Keys, name: string, count: number, options: object): Promise<void> {
  const put = (nth: number) => ({
    put: `${name}/${(nth * 7919) % count}`,
    value: `{"seats":${nth}}`,
    ...options,
  });
  const batch = (from: number) => kv.txn({ do: times(100, (nth) => put(from + nth)) }, PATIENT);
  for (let from = 0; from < count; from += 1000)
    await Promise.all(times(10, (nth) => batch(from + 100 * nth)));
}

async function readChanges({ kv }: Keys, prefix: string, revision: number): Promise<void> {
  let count = 0;
  for await (const _change of kv.watch({ prefix }, { revision })) if (++count === KEYS) return;
}

async function keysOn(name: string, writer: Keys, reader: Keys): Promise<void> {
  const prefix = `${name}/`;
  const first = await writer.kv.put("start", name);
  await measure("put 100,000 keys", () => fill(writer, name, KEYS, {}));
  await measure(`${name}: list them`, () => reader.kv.list({ prefix }, PATIENT));
  await measure(`${name}: a watch catches up`, () => readChanges(reader, prefix, first));
  const map = await measure(`${name}: open their map`, () => reader.map(name));
  await measure(`${name}: begin to iterate`, async () => map.keys().next());
  await measure(`${name}: delete them, with a map and a watch`, async () => {
    const next = 1 + (await writer.kv.put("start", name));
    const reading = readChanges(reader, prefix, next);
    const changes = map.changes();
    await writer.kv.delete({ prefix }, PATIENT);
    let count = 0;
    for await (const _change of changes) if (++count === KEYS) break;
    await reading;
  });
  await measure("compact", () => writer.kv.compact(undefined, PATIENT).then(() => sleep(200)));
}

async function largeValues(writer: Keys, readers: Record<string, Keys>): Promise<void> {
  const value = JSON.stringify(times(20_000, (nth) => ({ nth, name: `name ${nth}` })));
  for (let nth = 0; nth < 30; nth++) await writer.kv.put(`large/${nth}`, value, PATIENT);
  for (const [name, reader] of Object.entries(readers))
    await measure(`${name}: open a map of 30 values of 0.6 MB`, () => reader.map("large"));
}

async function leasedKeys(cluster: Keys): Promise<void> {
  const lease = await cluster.kv.lease({ ttlMs: 600_000 });
  await fill(cluster, "leased", KEYS, { lease });
  await measure("end a lease with 100,000 keys", () => lease.release());
  await fill(cluster, "timed", KEYS, { ttlMs: 600_000 });
  await measure("delete 100,000 keys with a TTL", () =>
    cluster.kv.delete({ prefix: "timed/" }, PATIENT),
  );
}

type App = Cluster<typeof app>;

/** The locks stay held until the close. */
async function bursts(name: string, cluster: App): Promise<void> {
  const burst = (what: string, count: number, call: (nth: number) => Promise<unknown>) =>
    measure(`${name}: ${what}`, () => Promise.all(times(count, call)));
  const calls = cluster.with(PATIENT);
  await burst("10,000 commands", BURST, () => calls.do.count());
  await burst("2,000 jobs", 2000, (nth) => cluster.once(`job ${name} ${nth}`, () => {}));
  await burst("3,000 locks", 3000, (nth) => cluster.lock(`${name} ${nth}`, { ttlMs: 600_000 }));
}

async function dueTimers(cluster: App): Promise<void> {
  const calls = cluster.with(PATIENT);
  const [count, now] = [await calls.ask.count(), await calls.do.time()];
  for (let from = 0; from < KEYS; from += 1000) await calls.do.plan({ from, time: now + 5000 });
  await measure("100,000 timers are due", () =>
    until(async () => (await calls.ask.count()) === count + KEYS),
  );
}

/** A member of three starts again with a million records, and has to compare them. */
async function restart(dir: string): Promise<void> {
  const members = await freeMembers(3);
  const start = (id: number) =>
    open({ id, members, dir: join(dir, `${id} of 3`), machine: app, log: SILENT });
  const [one, two, three] = await Promise.all([start(1), start(2), start(3)]);
  for (let size = 0; size < RECORDS; size += BURST) await one.with(PATIENT).do.grow();
  await three.close();
  const again = await measure("load a million records", async () => {
    const member = await start(3);
    await member.kv.get("loaded", PATIENT);
    return member;
  });
  await measure("then get ready, with the work of two peers", () =>
    until(() => again.status().trouble === undefined),
  );
  await Promise.all([one, two, again].map((member) => member.close()));
}

const directory = machine({
  state: () => ({
    Map: new Map<string, object>(),
    array: [] as object[],
    object: {} as Record<string, object>,
  }),
  commands: {
    grow(state, { shape, from }: { shape: string; from: number }) {
      for (let nth = from; nth < from + BURST; nth++) {
        if (shape === "Map") state.Map.set(`user ${nth}`, userOf(nth));
        else if (shape === "array") state.array.push(userOf(nth));
        else state.object[`user ${nth}`] = userOf(nth);
      }
    },
    ignore: (_state, _text: string) => {},
  },
});

/** Keeps the row of the command that has waited longest during a snapshot of a million records. */
async function waitForSnapshot(dir: string, shape: string): Promise<void> {
  const members = await freeMembers(1);
  const snapshot = { everyEntries: 0, everyBytes: 1e6 };
  const home = join(dir, shape);
  const member = await open({
    id: 1,
    members,
    dir: home,
    machine: directory,
    log: SILENT,
    snapshot,
  });
  const calls = member.with(PATIENT);
  for (let from = 0; from < RECORDS; from += BURST) await calls.do.grow({ shape, from });
  const first = rows.length;
  const name = `a command waits for a snapshot of a million records: ${shape}`;
  for (let nth = 0; member.status().snapshotBytes < RECORDS; nth++)
    await measure(name, () => calls.do.ignore(nth < 10 ? "-".repeat(100_000) : ""));
  const waits = rows.splice(first).sort((a, b) => Number(b["cpuMs"]) - Number(a["cpuMs"]));
  rows.push(...waits.slice(0, 1));
  await member.close();
}

async function alone(dir: string, parts: readonly string[]): Promise<void> {
  const members = await freeMembers(1);
  const start = () => open({ id: 1, members, dir: join(dir, "1"), machine: app, log: SILENT });
  const member = await start();
  const client = await connect({ members: Object.values(members), machine: app });
  const both = { member, client };
  if (parts.includes("keys"))
    for (const [name, reader] of Object.entries(both)) await keysOn(name, member, reader);
  if (parts.includes("values")) await largeValues(member, both);
  if (parts.includes("leases")) await leasedKeys(member);
  if (parts.includes("timers")) await dueTimers(member);
  if (parts.includes("calls"))
    for (const [name, cluster] of Object.entries(both)) await bursts(name, cluster);
  await measure("status and metrics", async () => [member.status(), member.metrics()]);
  await measure("client: close", () => client.close());
  await measure("member: close", () => member.close());
  await (await measure("member: start with all of this", start)).close();
}

const parts = (process.env["ONLY"] || "keys,values,leases,timers,calls,restart,snapshot").split(
  ",",
);
const polling = setInterval(poll, 1);
await inScratchDirectory(async (dir) => {
  await alone(dir, parts);
  if (parts.includes("restart")) await restart(dir);
  if (parts.includes("snapshot"))
    for (const shape of ["Map", "array", "object"]) await waitForSnapshot(dir, shape);
});
clearInterval(polling);
console.log("turns: the longest turn of the event loop (target: 100 ms of CPU time)");
printTable(
  ["work", "longest turn, ms", "CPU time, ms", "wall time, ms"],
  rows.map((row) => Object.values(row).map(String)),
);
handOver(rows);
