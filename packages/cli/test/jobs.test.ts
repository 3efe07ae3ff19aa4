/** `holdfast jobs`, on a member with real schedules. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { RunningMember } from "@holdfast/node";
import { serve } from "@holdfast/server";
import { CLI, eventually, freeAddresses, Program, tmpDir } from "@holdfast/testkit";
import { open, type ScheduleStatus } from "holdfast";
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
  return { member, address, jobs, all, reaches, leave };
}

test("an operator starts runs, and sees them run, retry, fail and succeed", async (t) => {
  const { member, address, jobs, all, reaches } = await scene(t);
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
  assert.match((await jobs("pause", name)).stdout, /a further attempt waits: holdfast jobs cancel/);
  await run("failed");
  assert.doesNotMatch((await jobs("pause", name)).stdout, /attempt/);
  await jobs("resume", name);
  assert.match(`${await row()}`, /\|failed\|\d+ s ago, failed\|2\|/);
  assert.equal((await jobs()).stdout.match(/^.*failed.*$/gm)?.length, 1, "a script counts these");
  assert.match(member.metrics(), /^holdfast_schedule_failed\{schedule="re\\\\u\{1b\}.*"\} 1$/m);
  const isFailing = async () =>
    /failed .* ago/.test((await runHere(["status", `--members=${address}`])).stdout);
  await eventually("status reports the failure", isFailing);
  await jobs("dismiss", name);
  assert.match(`${await row()}`, /\|\d+ s ago, dismissed\|/);
  assert.match(member.metrics(), /^holdfast_schedule_failed\{.*\} 0$/m);
  await eventually("the dismissal ends that report", async () => !(await isFailing()));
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

  for (const [nth, state] of ["failed", "removed"].entries()) {
    await jobs("run", "export");
    await eventually("the task runs", () => signals.length > nth);
    if (state === "removed") await jobs("remove", "export");
    assert.match((await jobs()).stdout, new RegExp(`export +running .* ${process.pid} `));
    assert.equal((await jobs("cancel", "export", "--json")).stdout, '{"canceled":"export"}\n');
    await eventually("its signal fires", () => signals[nth]?.aborted === true);
    if (state === "failed") await reaches("export", state);
    await eventually("no run is listed", async () => (await all()).every(({ run }) => !run));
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
  assert.deepEqual(await all(), [], "its process makes it again only when it is due");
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

test("a pause shows in jobs, status and the metrics, and is no fault", async (t) => {
  const { member, address, jobs, all, leave } = await scene(t);
  await leave("sweep", 0, Date.now() - 10_800_000);
  const { address: http } = await serve(member, { listen: "127.0.0.1:0" });

  assert.match((await jobs("pause", "sweep")).stdout, /^Paused sweep until/);
  assert.match((await jobs("pause", "sweep")).stdout, /is paused already/);
  assert.equal((await jobs("pause", "sweep", "--json")).stdout, '{"paused":"sweep"}\n');
  assert.match((await jobs()).stdout, /^sweep +new, paused for \d+ s +- +- +- .*jobs resume/ms);
  assert.equal(typeof (await all())[0]?.pausedAt, "number");
  assert.match(member.metrics(), /_overdue_seconds\{schedule="sweep"\} 0$.*_paused\{.*?\} 1$/ms);
  for (const one of [address, http]) {
    await eventually(`the status from ${one}`, async () => {
      const { code, stdout } = await runHere(["status", `--members=${one}`]);
      assert.doesNotMatch(stdout, /overdue/);
      return code === 0 && /^The job "sweep" has been paused for .*jobs resume/m.test(stdout);
    });
  }
  const page = Object(await (await fetch(`http://${http}/store`)).json());
  assert.deepEqual(page.problems, [], "the headline of the page has no pause");

  assert.equal((await jobs("resume", "sweep", "--json")).stdout, '{"resumed":"sweep"}\n');
  assert.match((await jobs("resume", "sweep")).stdout, /isn't paused/);
  assert.equal((await all())[0]?.pausedAt, undefined);
  for (const verb of ["history", "retry", "pause", "resume"]) {
    const stderr = `holdfast jobs ${verb}: There is no schedule "none": holdfast jobs lists the names\n`;
    assert.deepEqual(await jobs(verb, "none"), { code: 1, stdout: "", stderr });
    assert.equal((await jobs(verb, "")).code, 2);
  }
});

test("the history has skipped times, and retry takes a time in each form that is printed", async (t) => {
  const { member, jobs, leave } = await scene(t);
  const hourMs = 3_600_000;
  const dueAt = Math.floor(Date.now() / 1000) * 1000 - 60_000 + 250;
  const first = dueAt - 3 * hourMs;
  const nextRun = (after: Date) =>
    new Date(first + (Math.floor((after.getTime() - first) / hourMs) + 1) * hourMs);
  await leave("a b", first - hourMs, first);
  assert.match((await jobs("history", "a b")).stdout, /^No run of "a b" has ended yet/);
  assert.match((await jobs("retry", "a b")).stderr, /has no failed run to retry/);
  const seen: number[] = [];
  const task = (run: { dueAt: Date }): never => {
    seen.push(run.dueAt.getTime());
    throw new Error("no\x1b[31m\ndisk");
  };
  member.schedule("a b", { nextRun }, task, { attempts: 1 });
  const fails = (count: number) =>
    eventually("the run", async () => (await member.schedules.list())[0]?.failedRuns === count);
  await fails(1);

  const [due, from, to] = [dueAt, first, dueAt - hourMs].map((at) => new Date(at).toJSON());
  const lines = (await jobs("history", "a b")).stdout.split("\n");
  const cells = (nth: number) => lines[nth]?.split(/ {2,}/) ?? [];
  assert.deepEqual(cells(1).slice(0, 2), [due, "failed"]);
  assert.match(lines[1] ?? "", new RegExp(` 1 +\\S+ ${process.pid} .*no\\\\x1b\\[31m\\\\x0adisk$`));
  assert.deepEqual(cells(2).slice(0, 3), [from, `skipped through ${to}`, "-"]);
  assert.equal(lines.at(-2), `  holdfast jobs retry NAME ${due}`);
  assert.match(member.metrics(), /^holdfast_schedule_skipped_stretches_total\{.*\} 1$/m);
  assert.match(member.metrics(), /^holdfast_schedule_last_run_duration_seconds\{.*\} [\d.]+$/m);

  const zoned = new Date(dueAt + hourMs).toJSON().replace("Z", "+01:00");
  const [row] = JSON.parse((await jobs("history", "a b", "--json")).stdout);
  for (const [nth, time] of [`${due}`, `${row.dueAt}`, zoned].entries()) {
    const { stdout } = await jobs("retry", "a b", time, "--json");
    assert.deepEqual(JSON.parse(stdout), { retried: "a b", dueAt });
    await fails(nth + 2);
  }
  for (const time of ["", "today", "2030-02-30T03:00:00Z", "2030-01-08T03:00:00", "9".repeat(20)]) {
    const { code, stderr } = await jobs("retry", "a b", time);
    assert.deepEqual([code, /TIME must be a due time/.test(stderr)], [2, true], time);
  }
  assert.match((await jobs("retry", "a b", `${from}`)).stderr, /^[^\n]* was left out[^\n]*\n$/);
  assert.match((await jobs("retry", "a b", `${dueAt + 1}`)).stderr, /isn.t in its history/);
  assert.deepEqual(seen, [dueAt, dueAt, dueAt, dueAt]);
});

test("the program tells jobs from jobs run, and its help has both", async () => {
  const program = (...args: string[]) => new Program([process.execPath, CLI, ...args]).ended();
  assert.match((await program("jobs", "run")).stderr, /^holdfast jobs run: NAME is missing/);
  assert.match((await program("jobs", "--help")).stdout, /--json.*holdfast jobs remove/s);
});
