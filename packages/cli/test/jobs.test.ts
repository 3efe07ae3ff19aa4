/** `holdfast jobs`, on a member with real schedules. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CLI, eventually, freeAddresses, Program, tmpDir } from "@holdfast/testkit";
import { open, type ScheduleStatus } from "holdfast";
import { RunningMember } from "holdfast/internal";
import { runHere } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
/** Its time doesn't come during a test. */
const LATER = { nextRun: () => new Date("2100-01-01T03:00:00Z") };

async function scene(t: TestContext) {
  const [address = ""] = await freeAddresses(1);
  const member = await open({ dir: tmpDir(t), members: { 1: address }, log });
  t.after(() => member.close({ graceMs: 0 }));
  const jobs = (...words: string[]) => runHere(["jobs", ...words, `--members=${address}`]);
  const all = async (): Promise<ScheduleStatus[]> => JSON.parse((await jobs("--json")).stdout);
  const reaches = (name: string, state: string) =>
    eventually(`${name} is ${state}`, async () =>
      (await all()).some((one) => one.name === name && one.state === state),
    );
  /** Stores what a process has left whose last and next due times were these. */
  const leave = async (name: string, after: number, next: number): Promise<void> => {
    const record = { createdAt: 0, rules: [], after, next, runs: 0, failedRuns: 0 };
    const key = Buffer.from(`\xffonce/\xffschedule/${name}`, "latin1");
    const { store } = RunningMember.partsOf(member)?.port ?? assert.fail();
    await store.execute({ kind: "put", key, value: Buffer.from(JSON.stringify(record)) });
  };
  return { member, jobs, all, reaches, leave };
}

test("an operator starts runs, and sees them run, retry, fail and succeed", async (t) => {
  const { member, jobs, all, reaches } = await scene(t);
  assert.match((await jobs()).stdout, /^There are no schedules/);
  const name = "re\x1b[2Jport";
  let task = (): Promise<void> => Promise.reject(new Error("no\x1b[31m\ndisk"));
  member.schedule(name, LATER, () => task(), { attempts: 2, retryMs: 3_600_000 });
  const row = async () => (await jobs()).stdout.split("\n")[1]?.split(/ {2,}/).join("|");
  const run = async (state: string): Promise<void> => {
    assert.match((await jobs("run", name)).stdout, /^A process that has "re\\u001b\[2Jport" will/);
    await reaches(name, state);
  };
  await reaches(name, "new");
  assert.match(
    `${await row()}`,
    /^re\\x1b\[2Jport\|new\|-\|-\|2100-01-01T03:00:00Z \(in \d+ days\)\|-$/,
  );

  await run("retrying");
  assert.match(
    `${await row()}`,
    /\|retrying in \d+ min\|-\|1\|.*\|\d+ s ago: .*no\\x1b\[31m\\x0adisk$/,
  );
  await run("failed");
  assert.match(`${await row()}`, /\|failed\|\d+ s ago, failed\|2\|/);
  assert.match(member.metrics(), /^holdfast_schedule_failed\{schedule="re\\\\u\{1b\}.*"\} 1$/m);
  let finish = (): void => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  task = () => finished;
  await run("running");
  assert.match(`${await row()}`, new RegExp(`\\|running for \\d+ s on \\S+ ${process.pid}\\|`));
  assert.match(member.metrics(), /^holdfast_schedule_running\{.*\} 1$/m);
  finish();
  await reaches(name, "ok");

  const [{ runs, failedRuns, last, error } = assert.fail()] = await all();
  assert.deepEqual([runs, failedRuns, last?.attempts], [2, 1, 1]);
  assert.ok(error?.message.endsWith("no\x1b[31m\ndisk"));
  assert.doesNotMatch((await jobs("--json")).stdout.trimEnd(), /\p{C}/u);
});

test("an operator sees who holds a run and cancels it, also after its schedule is removed", async (t) => {
  const { member, jobs, all, reaches } = await scene(t);
  const signals: AbortSignal[] = [];
  member.schedule("export", LATER, async ({ signal }) => {
    signals.push(signal);
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  });
  await reaches("export", "new");
  assert.match((await jobs("cancel", "export")).stderr, /There is no run of export/);

  for (const [nth, state] of ["failed", "new"].entries()) {
    await jobs("run", "export");
    await eventually("the task runs", () => signals.length > nth);
    if (state === "new") await jobs("remove", "export");
    assert.match((await jobs()).stdout, new RegExp(`export +running .* ${process.pid} `));
    assert.equal((await jobs("cancel", "export", "--json")).stdout, '{"canceled":"export"}\n');
    await eventually("its signal fires", () => signals[nth]?.aborted === true);
    await reaches("export", state);
    assert.equal((await all())[0]?.run, null);
  }
});

test("a schedule that no process has is overdue until an operator removes it", async (t) => {
  const { member, jobs, all, reaches, leave } = await scene(t);
  member.schedule("kept", LATER, () => {});
  await reaches("kept", "new");
  await leave("dropped", 0, Date.now() - 10_800_000);

  assert.match((await jobs()).stdout, /^dropped +overdue by 3 h .*holdfast jobs remove NAME/ms);
  assert.match(
    member.metrics(),
    /^holdfast_schedule_overdue_seconds\{schedule="dropped"\} 1\d{4}\b/m,
  );
  assert.equal((await jobs("remove", "dropped", "--json")).stdout, '{"removed":"dropped"}\n');
  assert.match((await jobs("remove", "kept")).stdout, /^Removed kept\./);
  await reaches("kept", "new");
  assert.equal((await all()).length, 1);
  for (const verb of ["run", "remove"]) {
    const stderr = `holdfast jobs ${verb}: There is no schedule dropped: holdfast jobs lists the names\n`;
    assert.deepEqual(await jobs(verb, "dropped"), { code: 1, stdout: "", stderr });
  }
});

test("schedules that a wrong clock has moved ahead are stuck until they are repaired", async (t) => {
  const { member, jobs, leave } = await scene(t);
  const ahead = Date.now() + 10_800_000;
  for (const name of ["a", "b"]) await leave(name, ahead, ahead + 1000);
  let runs = 0;
  member.schedule("a", { everyMs: 1000 }, () => runs++);

  assert.match((await jobs()).stdout, /^a +stuck, 3 h ahead .*holdfast jobs repair/ms);
  assert.equal(member.metrics().match(/^holdfast_schedule_stuck\{.*\} 1$/gm)?.length, 2);
  assert.equal(runs, 0);
  assert.equal((await jobs("repair", "--json")).stdout, '{"repaired":["a","b"]}\n');
  await eventually("it runs again", () => runs > 0);
  assert.doesNotMatch(member.metrics(), /^holdfast_schedule_stuck\{.*\} 1$/m);
  assert.match((await jobs("repair")).stdout, /^No schedule is stuck/);
});

test("the program tells jobs from jobs run, and its help has both", async () => {
  const program = (...args: string[]) => new Program([process.execPath, CLI, ...args]).ended();
  assert.match((await program("jobs", "run")).stderr, /^holdfast jobs run: NAME is missing/);
  assert.match((await program("jobs", "--help")).stdout, /--json.*holdfast jobs remove/s);
});
