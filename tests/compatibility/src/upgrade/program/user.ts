/**
 * A member, a client or a worker that uses commands, a watch, a lock, jobs, schedules, keys with a
 * TTL and a map until it is told to rest. It runs with the packages of a release, too, so it uses
 * only what the older release has.
 */

import { setTimeout as sleep } from "node:timers/promises";
import {
  connect,
  LeaseEnded,
  machine,
  NotDone,
  nextVersion,
  open,
  Refused,
  share,
  Unknown,
} from "holdfast";
import type { Contents, Message, Request } from "./records.ts";

const JOB_MS = 250;
/** The key of a sum over the dates of all timers, which members compare with the rest. */
const DATES = "dates";

const [name = "", options = ""] = process.argv.slice(2);
const { id, dir, members, snapshot, release, version, ...given } = JSON.parse(options);
const { isLight, sharedDir } = given;

const first = machine({
  state: () => new Map<string, { times: number; value: string }>(),
  commands: {
    write(writes, id: string, at) {
      const value = `${at.random()} ${at.random()} ${at.date}`;
      writes.set(id, { times: (writes.get(id)?.times ?? 0) + 1, value });
      at.schedule(id, { afterMs: 500, command: "stamp" });
      return value;
    },
    stamp(writes, _input, at) {
      const sum = BigInt(writes.get(DATES)?.value ?? 0) + BigInt(at.date);
      writes.set(DATES, { times: 1, value: String(sum) });
      // The version is atomic, so members of both releases must undo this change.
      if (at.date % 2 === 0) throw new Refused("Halfway");
    },
    throw() {
      throw new TypeError("A bug in a command");
    },
  },
  queries: {
    count: (writes) => writes.size,
    version: (): number => 1,
    page: (writes, from: number) => [...writes].slice(from, from + 2000),
  },
});

const second = nextVersion(first, {
  queries: { version: (): number => 2 },
  activation: release === "new" ? "manual" : "automatic",
});
const ledger = version === 2 ? second : first;

const member =
  id === undefined ? undefined : await open({ id, dir, members, snapshot, machine: ledger });
const worker =
  sharedDir === undefined ? undefined : await share({ dir: sharedDir, snapshot, machine: ledger });
const cluster = member ?? worker ?? (await connect({ members, machine: ledger }));
let isResting = false;

const send = (message: Message): void => void process.send?.(message);
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

async function write(id: string): Promise<void> {
  try {
    send({ kind: "acknowledged", id, value: await cluster.do.write(id) });
  } catch (error) {
    if (error instanceof NotDone) send({ kind: "not-done", id });
    throw error;
  }
}

async function hold(): Promise<void> {
  await using lease = await cluster.lock("lock", { ttlMs: 5000 });
  const fromMs = nowMs();
  await sleep(20);
  const toMs = nowMs();
  if (!lease.signal.aborted) send({ kind: "held", token: lease.token, fromMs, toMs });
}

/** All compete for the job of the moment, and repeat the numbered ones after each restart. */
async function runJob(round: number): Promise<void> {
  const job = `job ${round % 2 === 0 ? Math.floor(round / 4) : `at ${Math.floor(nowMs() / JOB_MS)}`}`;
  const task = (): void => send({ kind: "job-started", job, atMs: nowMs() });
  const hasRun = await cluster.once(job, task, { ttlMs: 5000 });
  send(hasRun ? { kind: "job-done", job, atMs: nowMs() } : { kind: "job-skipped", job });
}

/** It must spare the lock and the marks. */
async function sweep(round: number): Promise<void> {
  await cluster.kv.delete({ prefix: round % 2 === 0 ? "lock" : "job 1" });
}

async function setInMap(value: number): Promise<void> {
  const key = `${name} ${process.pid}`;
  await (await cluster.map("progress")).set(key, value);
  send({ kind: "map-set", key, value });
}

/** The body is slower than the commands, so the answer changes while the loop is busy. */
async function watch(): Promise<void> {
  let before = await cluster.ask.count();
  for await (const count of cluster.watch.count()) {
    send({ kind: "watched", before, count });
    before = count;
    await sleep(100);
  }
}

async function expire(round: number): Promise<void> {
  const [key, ttlMs, fromMs] = [`${process.pid} ${round}`, 1000 + 300 * (round % 4), nowMs()];
  await cluster.kv.put(key, "code", { ttlMs });
  while ((await cluster.kv.get(key)) !== undefined) await sleep(100);
  send({ kind: "expired", ttlMs, afterMs: nowMs() - fromMs });
}

/** The new release has more times of `changing` than the old one. */
function schedule(): void {
  const everyMs = {
    steady: isLight ? 1000 : JOB_MS,
    flaky: 1000,
    changing: release === "old" ? 2000 : 500,
  };
  for (const schedule of ["steady", "flaky", "changing"] as const) {
    const task = async (run: { dueAt: Date; attempt: number; signal: AbortSignal }) => {
      // Two processes may take turns. With one failure in each run, the same one would always fail.
      const failures = schedule === "flaky" ? 1 + ((+run.dueAt / everyMs.flaky) % 2) : 0;
      if (run.attempt <= failures) throw new Error("An early attempt fails");
      const ran = { schedule, dueAt: +run.dueAt, attempt: run.attempt, fromMs: nowMs() };
      await sleep(20);
      const toMs = nowMs();
      run.signal.throwIfAborted();
      send({ kind: "ran", ...ran, toMs });
    };
    cluster.schedule(schedule, { everyMs: everyMs[schedule] }, task, {
      missed: "all",
      retryMs: 100,
      ttlMs: 5000,
    });
  }
}

async function repeat(pauseMs: number, work: (round: number) => Promise<void>): Promise<void> {
  for (let round = 0; !isResting; round++) {
    await work(round).catch((error: unknown) => {
      if (![NotDone, Unknown, LeaseEnded].some((type) => error instanceof type)) throw error;
    });
    await sleep(isLight ? 500 : pauseMs);
  }
}

async function contents(): Promise<Contents> {
  const writes: Contents["writes"][number][] = [];
  for (;;) {
    const page = await cluster.ask.page(writes.length);
    if (page.length === 0)
      return { writes, map: [...(await cluster.map<number>("progress"))].sort() };
    writes.push(...page);
  }
}

schedule();
// A watch has no more answers once all rest, so nothing waits for its end.
void repeat(50, watch);
const loops = Promise.all([
  ...["a", "b"].map((loop) => repeat(5, (n) => write(`${name} ${process.pid} ${loop}${n}`))),
  repeat(10, hold),
  repeat(50, runJob),
  repeat(100, sweep),
  repeat(50, setInMap),
  repeat(50, expire),
]);

const ANSWERS: { readonly [Name in Request]: () => unknown } = {
  trouble: () => (member ?? worker)?.status().trouble,
  hosts: () => worker?.status().host?.pid === process.pid,
  lead: () => member?.members.lead(member.status().id).then(() => "done", String),
  throw: () => cluster.do.throw().then(() => "no error", String),
  rest: () => {
    isResting = true;
    return loops;
  },
  contents,
  version: () => cluster.with({ timeoutMs: 60_000 }).ask.version(),
  activate: () => cluster.activate(2, { timeoutMs: 60_000 }).then(() => "done", String),
};

process.on("message", async (request: Request) => {
  send({ kind: "answer", value: await ANSWERS[request]() });
});
process.on("disconnect", () => process.exit(1));
process.on("SIGTERM", () => {
  isResting = true;
  void cluster.close().then(() => process.exit(0));
});

// A member that replays an entry wrongly would otherwise be repaired without notice.
for await (const { kind, text } of member?.events() ?? []) {
  if (/differ|adopt/.test(kind)) send({ kind: "differs", text });
}
