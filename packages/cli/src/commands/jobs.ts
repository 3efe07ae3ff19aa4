/** `holdfast jobs`: how the schedules are doing, and what an operator can do about one. */

import type { ScheduleStatus } from "holdfast";
import { duration, shown } from "holdfast/internal";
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
const STOPS = {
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

export const jobsRemove: Command = {
  call: "holdfast jobs remove",
  summary: "Delete the record of a schedule that no process has any more",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs remove old-report"],
  async run(settings, [name = ""]) {
    await change(settings, name, "remove");
    const text = `Removed ${shown(name)}. A process that still has it starts it as a new schedule.`;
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

async function change(
  settings: Settings,
  name: string,
  call: "run" | "cancel" | "remove",
): Promise<void> {
  if (name === "") throw new UsageError("NAME is empty");
  if (await withClient(settings, (client, limits) => client.schedules[call](name, limits))) return;
  const missing = call === "cancel" ? "run of" : "schedule";
  throw new CliError(`There is no ${missing} ${shown(name)}: holdfast jobs lists the names`);
}

function textOf(all: readonly ScheduleStatus[], now: number): string {
  if (all.length === 0) return NONE;
  const rows = all.map((one) => rowOf(one, now));
  const isUnattended = all.some(({ state }) => state === "overdue" || state === "interrupted");
  const isStuck = all.some(({ state }) => state === "stuck");
  const notes = [...(isUnattended ? [UNATTENDED] : []), ...(isStuck ? [STUCK] : [])];
  return [table(HEADER, rows), ...notes].join("\n\n");
}

function rowOf(schedule: ScheduleStatus, now: number): readonly string[] {
  const { name, nextAt, run, last, error } = schedule;
  const ending = last?.stoppedBy ? STOPS[last.stoppedBy] : last?.hasFailed && "failed";
  return [
    cell(name),
    stateOf(schedule, now),
    last ? `${relative(last.endedAt, now)}${ending ? `, ${ending}` : ""}` : "-",
    String((run ?? last)?.attempts ?? "-"),
    nextAt === null ? "-" : `${utc(nextAt)} (${relative(nextAt, now)})`,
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

function utc(at: number): string {
  return String(new Date(at).toJSON()).replace(/\.\d+Z$/, "Z");
}

function relative(at: number, now: number): string {
  return at > now ? `in ${duration(at - now)}` : `${duration(now - at)} ago`;
}
