/** `holdfast jobs`: how the schedules are doing, and what an operator can do about one. */

import type { ScheduleStatus } from "@holdfast/node";
import { duration, readRecord, shown, storeOf } from "@holdfast/node";
import { CliError, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import type { Settings } from "../program/flags.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";

const HEADER = ["name", "state", "last run", "attempts", "next run", "last error"];
const NONE = "There are no schedules. A program makes one with cluster.schedule.";
const UNATTENDED =
  "No process has begun what is overdue or interrupted. Start one that has the schedule,\n" +
  "or if a rollout has dropped it, run holdfast jobs remove NAME. If one is running,\n" +
  "holdfast locks shows whether a lock or a leader has taken the name.";
const STUCK =
  "A wrong clock has moved what is stuck into the future. Correct the clocks of all\n" +
  "processes and of this machine, and run holdfast jobs repair.";
const PAUSED = "A paused schedule runs only on request, until holdfast jobs resume NAME.";
const FAILED =
  "holdfast jobs history NAME shows which runs have failed, and holdfast jobs retry NAME\n" +
  "repeats the last of them for its own due time.";
const RUN_GOES_ON =
  "A run has begun. Its task may finish, but a further attempt waits: holdfast jobs cancel NAME ends it.";
export const STOPS = {
  "time-limit": "cut short by its time limit",
  cancel: "canceled",
  signal: "cut short by its signal",
} as const;

export const jobs: Command = {
  call: "holdfast jobs",
  summary: "Show the schedules, with last run, attempts, next run and last error",
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs", "holdfast jobs --json"],
  async run(settings) {
    const all = await withClient(settings, (client, limits) => client.schedules.list(limits));
    printLine(settings.has("json") ? jsonOf(all) : textOf(all, Date.now()));
    return 0;
  },
};

export const jobsRun: Command = {
  call: "holdfast jobs run",
  summary: "Start a run of a schedule now, or after the one that is running",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs run report"],
  async run(settings, [name = ""]) {
    await change(settings, name, "run");
    const text = `A process that has ${shown(name)} will run it; holdfast jobs shows the outcome.`;
    printLine(settings.has("json") ? jsonOf({ requested: name }) : text);
    return 0;
  },
};

export const jobsCancel: Command = {
  call: "holdfast jobs cancel",
  summary: "End the current run of a schedule, without further attempts",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs cancel report"],
  async run(settings, [name = ""]) {
    await change(settings, name, "cancel");
    const text = `Canceled the run of ${shown(name)}. A task that ignores its signal may still work.`;
    printLine(settings.has("json") ? jsonOf({ canceled: name }) : text);
    return 0;
  },
};

export const jobsPause: Command = {
  call: "holdfast jobs pause",
  summary: "Keep a schedule from running until it is resumed; a task that is working goes on",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs pause report"],
  async run(settings, [name = ""]) {
    checkJobName(name);
    const text = await withClient(settings, async (client, limits) => {
      const paused = (await client.schedules.pause(name, limits))
        ? `Paused ${shown(name)} until holdfast jobs resume.`
        : `The schedule ${shown(name)} is paused already.`;
      // The pause has been stored, so a failed read must not fail the command.
      const stored = await readRecord(storeOf(client), name, limits).catch(() => undefined);
      return stored?.record?.run === undefined ? paused : `${paused} ${RUN_GOES_ON}`;
    });
    printLine(settings.has("json") ? jsonOf({ paused: name }) : text);
    return 0;
  },
};

export const jobsResume: Command = {
  call: "holdfast jobs resume",
  summary: "End the pause of a schedule",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs resume report"],
  async run(settings, [name = ""]) {
    const text = (await call(settings, name, "resume"))
      ? `Resumed ${shown(name)}. Its option missed decides which times of the pause still run.`
      : `The schedule ${shown(name)} isn't paused.`;
    printLine(settings.has("json") ? jsonOf({ resumed: name }) : text);
    return 0;
  },
};

export const jobsRemove: Command = {
  call: "holdfast jobs remove",
  summary: "Delete the record of a schedule that no process has any more",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs remove old-report"],
  async run(settings, [name = ""]) {
    await change(settings, name, "remove");
    const text = `Removed ${shown(name)}. A process that still has it starts it again at its next due time.`;
    printLine(settings.has("json") ? jsonOf({ removed: name }) : text);
    return 0;
  },
};

export const jobsRepair: Command = {
  call: "holdfast jobs repair",
  summary: "Move the schedules that a wrong clock has made stuck back to the present",
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs repair"],
  async run(settings) {
    const repaired = await withClient(settings, (client, limits) =>
      client.schedules.repair(limits),
    );
    const lines = repaired.map((name) => `Repaired ${shown(name)}.`);
    const text = lines.join("\n") || "No schedule is stuck, by the clock of this machine.";
    printLine(settings.has("json") ? jsonOf({ repaired }) : text);
    return 0;
  },
};

/** Throws `UsageError`. */
export function checkJobName(name: string): void {
  if (name === "") throw new UsageError("NAME is empty");
}

/** "1 failure", "2 failures". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** To the second. */
export function utc(at: number): string {
  return String(new Date(at).toJSON()).replace(/\.\d+Z$/, "Z");
}

function call(
  settings: Settings,
  name: string,
  verb: "run" | "cancel" | "remove" | "resume",
): Promise<boolean> {
  checkJobName(name);
  return withClient(settings, (client, limits) => client.schedules[verb](name, limits));
}

async function change(
  settings: Settings,
  name: string,
  verb: "run" | "cancel" | "remove",
): Promise<void> {
  if (await call(settings, name, verb)) return;
  const missing = verb === "cancel" ? "run of" : "schedule";
  throw new CliError(`There is no ${missing} ${shown(name)}: holdfast jobs lists the names`);
}

function textOf(all: readonly ScheduleStatus[], now: number): string {
  if (all.length === 0) return NONE;
  const open = all.reduce((sum, { openFailures = 0 }) => sum + openFailures, 0);
  // Scripts read the columns by their position, so this one comes last.
  const header = open > 0 ? [...HEADER, "open failures"] : HEADER;
  const rows = all.map((one) => [...rowOf(one, now), String(one.openFailures ?? "-")]);
  const backlog =
    `${counted(open, "open failure")} in all. Repeat them with holdfast jobs retry --all,\n` +
    "or close them with holdfast jobs dismiss.";
  const isUnattended = all.some(({ state }) => state === "overdue" || state === "interrupted");
  const isStuck = all.some(({ state }) => state === "stuck");
  const notes = [
    isUnattended && UNATTENDED,
    isStuck && STUCK,
    // Scripts search this output for the word "failed".
    process.stdout.isTTY &&
      all.some((one) => one.state === "failed" && !isDismissed(one)) &&
      FAILED,
    // Scripts take each line for a schedule, and expect no others while all schedules are well.
    process.stdout.isTTY && open > 0 && backlog,
    all.some(({ pausedAt }) => pausedAt !== undefined) && PAUSED,
  ];
  const shownRows = rows.map((row) => row.slice(0, header.length));
  return [table(header, shownRows), ...notes.filter(Boolean)].join("\n\n");
}

function isDismissed({ last }: ScheduleStatus): boolean {
  return last?.dismissedAt !== undefined;
}

function rowOf(schedule: ScheduleStatus, now: number): readonly string[] {
  const { name, nextAt, run, last, error, pausedAt } = schedule;
  const pause = pausedAt === undefined ? "" : `, paused for ${duration(now - pausedAt)}`;
  const ending = last?.stoppedBy ? STOPS[last.stoppedBy] : last?.hasFailed && "failed";
  const remark = isDismissed(schedule) ? "dismissed" : ending;
  return [
    cell(name),
    stateOf(schedule, now) + pause,
    last ? `${relative(last.endedAt, now)}${remark ? `, ${remark}` : ""}` : "-",
    String((run ?? last)?.attempts ?? "-"),
    nextAt === null || pause ? "-" : `${utc(nextAt)} (${relative(nextAt, now)})`,
    error ? `${relative(error.at, now)}: ${cell(error.message)}` : "-",
  ];
}

function stateOf({ state, run, overdueMs, aheadMs }: ScheduleStatus, now: number): string {
  if (state === "stuck") return `stuck, ${duration(aheadMs)} ahead`;
  if (state === "overdue") return `overdue by ${duration(overdueMs)}`;
  if (state === "retrying") return `retrying in ${duration((run?.retryAt ?? now) - now)}`;
  if (state === "interrupted") return `interrupted on ${cell(run?.holder ?? "")}`;
  if (state !== "running" || run === null) return state;
  return `running for ${duration(now - run.beganAt)} on ${cell(run.holder)}`;
}

function relative(at: number, now: number): string {
  return at > now ? `in ${duration(at - now)}` : `${duration(now - at)} ago`;
}
