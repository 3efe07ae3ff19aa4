/** The coordinator for node-cron, with real tasks. The test plays the other processes. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { eventually } from "@holdfast/testkit";
import { createTask, getTasks, type ScheduledTask } from "node-cron";
import { prepareLoneMember } from "./lone-member.ts";

const dir = prepareLoneMember();
const { cluster } = await import("../node-cron/node-cron.ts");
// node-cron rejects if the process of a task ends just then. The task is gone all the same.
const destroyTasks = () =>
  Promise.allSettled([...getTasks().values()].map((task) => task.destroy()));
await destroyTasks();

type Kind = "inline" | "background";

/** A task that is due every second. The test looks at one of its runs. */
class Job {
  readonly task: ScheduledTask;
  readonly #log: string;

  private constructor(task: ScheduledTask, log: string) {
    this.task = task;
    this.#log = log;
  }

  /** `ending` is the last statement of the job. */
  static async create(kind: Kind, name: string, ending = ""): Promise<Job> {
    const [file, log] = [join(dir, `${kind} ${name}.mjs`), join(dir, `${kind} ${name}.log`)];
    writeFileSync(log, "");
    writeFileSync(
      file,
      `import { appendFileSync } from "node:fs";
      export function task() { appendFileSync(${JSON.stringify(log)}, "x"); ${ending} }`,
    );
    const quiet = { info() {}, warn() {}, error() {}, debug() {} };
    // With `noOverlap`, no other run is asked for while the first one waits.
    const options = { distributed: true, noOverlap: true, startTimeout: 60_000, logger: quiet };
    const work = kind === "inline" ? (await import(file)).task : file;
    return new Job(createTask("* * * * * *", work, { ...options, name: `${kind}: ${name}` }), log);
  }

  get runs(): number {
    return readFileSync(this.#log, "utf8").length;
  }
}

/** The calls of `once` that the coordinator makes. Only the first one for each task is real. */
const firstRuns = new Map<string, { key: string; ended: Promise<unknown> }>();
/** For tasks whose first run another process has begun: how that run ends. */
const elsewhere = new Map<string, Promise<void>>();
const once = cluster.once.bind(cluster);
cluster.once = (key, task) => {
  const name = key.slice(0, -":2026-01-01T00:00:00.000Z".length);
  if (firstRuns.has(name)) return Promise.resolve(false);
  const other = elsewhere.get(name);
  const begun = new Promise<void>((resolve) => {
    if (other === undefined) return resolve();
    const run = () => {
      resolve();
      return other;
    };
    once(key, run).catch(() => {});
  });
  const outcome = begun.then(() => once(key, task));
  firstRuns.set(name, { key, ended: outcome.catch(() => {}) });
  return outcome;
};

/** Starts the task, and resolves when it has asked the coordinator. */
async function start({ task }: Job): Promise<{ key: string; ended: Promise<unknown> }> {
  await task.start();
  await eventually("the task asks", () => firstRuns.has(task.name ?? ""));
  return firstRuns.get(task.name ?? "") ?? assert.fail();
}

function beginElsewhere({ task }: Job): { finish(): void; die(): void } {
  const ends = { finish() {}, die() {} };
  const run = new Promise<void>((finish, die) => Object.assign(ends, { finish, die }));
  run.catch(() => {});
  elsewhere.set(task.name ?? "", run);
  return ends;
}

/** Fails if the name is still taken. */
function isDone(key: string): Promise<boolean> {
  return once(key, () => {}, { waitMs: 20_000 }).then((hasRun) => !hasRun);
}

function timeout({ task }: Job): Promise<void> {
  return new Promise((resolve) => {
    task.on("execution:skipped", ({ reason }) => {
      if (reason === "coordinator-error") resolve();
    });
  });
}

describe("node-cron", { concurrency: true, timeout: 120_000 }, () => {
  after(() => destroyTasks().finally(() => cluster.close()));

  for (const kind of ["inline", "background"] as const) {
    test(`a run that throws is done (${kind})`, async () => {
      const job = await Job.create(kind, "throws", "throw new Error('No');");
      const { key, ended } = await start(job);
      await ended;
      assert.deepEqual([job.runs, await isDone(key)], [1, true]);
    });

    test(`a run that is lost elsewhere happens here, however late (${kind})`, async () => {
      const job = await Job.create(kind, "takes over");
      const other = beginElsewhere(job);
      const timedOut = timeout(job);
      const { key, ended } = await start(job);
      if (kind === "background") await timedOut;
      other.die();
      await ended;
      assert.deepEqual([job.runs, await isDone(key)], [1, true]);
    });

    test(`a task that is stopped while it waits leaves the run to others (${kind})`, async () => {
      const job = await Job.create(kind, "stopped");
      const other = beginElsewhere(job);
      const { key, ended } = await start(job);
      await job.task.stop();
      other.die();
      await ended;
      assert.deepEqual([job.runs, await isDone(key)], [0, false]);
    });
  }

  test("a run that ends elsewhere after the wait has timed out doesn't happen here", async () => {
    const job = await Job.create("background", "slow");
    const other = beginElsewhere(job);
    const timedOut = timeout(job);
    const { key, ended } = await start(job);
    await timedOut;
    other.finish();
    await ended;
    assert.deepEqual([job.runs, await isDone(key)], [0, true]);
  });

  test("a run whose forked process dies is left to others", async () => {
    const job = await Job.create("background", "dies", "process.kill(process.pid, 'SIGKILL');");
    const { key, ended } = await start(job);
    await ended;
    assert.deepEqual([job.runs, await isDone(key)], [1, false]);
  });
});
