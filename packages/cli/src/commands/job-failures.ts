/** `holdfast jobs retry` and `dismiss`: the two ways to close the open failures of schedules. */

import {
  type Backlog,
  type BacklogSummary,
  dismissAll,
  findBacklog,
  type RetryProgress,
  retryAll,
  shown,
  storeOf,
  systemClock,
} from "@holdfast/node";
import { CliError, EXIT_FAILED, lineOf, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import type { Flag, Settings } from "../program/flags.ts";
import { jsonOf } from "../program/json.ts";
import { printLine, showProgress } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { dueAtIn, dueText } from "./due-times.ts";
import { checkJobName, counted } from "./jobs.ts";

type Verb = "retry" | "dismiss";
type Platform = Parameters<typeof retryAll>[0];
type Limits = { readonly timeoutMs: number };

const FLAGS: readonly Flag[] = [
  { name: "all", help: "Take all open failures: of NAME, or else of all schedules" },
  { name: "since", value: "TIME", help: "With --all: only those due at TIME or later" },
  { name: "yes", help: "With --all: go ahead; without it, the command only counts them" },
  ...CLIENT_FLAGS,
];
const WARNINGS: Readonly<Record<Verb, string>> = {
  retry:
    "holdfast jobs run closes no failure. If you have made up for older ones that way, leave them out with --since.",
  dismiss:
    "Dismissed failures are no longer counted, and holdfast jobs retry --all leaves them out.",
};

export const jobsRetry: Command = {
  call: "holdfast jobs retry",
  summary: "Repeat the last failed run, the one due at TIME, or all open failures",
  operands: ["[NAME]", "[TIME]"],
  flags: FLAGS,
  examples: [
    "holdfast jobs retry report",
    "holdfast jobs retry report 2030-01-08T03:00:00Z",
    "holdfast jobs retry --all --since 2030-01-05T00:00:00Z --yes",
  ],
  async run(settings, operands) {
    if (settings.has("all")) return await withBacklog("retry", settings, operands, retryBacklog);
    const [name, wanted] = oneScheduleIn("retry", settings, operands);
    const dueAt = await withClient(settings, (client, limits) =>
      client.schedules.retry(name, { dueAt: wanted, ...limits }),
    );
    const text =
      `A process that has ${shown(name)} will repeat the run for ${dueText(dueAt)}; ` +
      "holdfast jobs history shows the outcome.";
    printLine(settings.has("json") ? jsonOf({ retried: name, dueAt }) : text);
    return 0;
  },
};

export const jobsDismiss: Command = {
  call: "holdfast jobs dismiss",
  summary: "Close the open failures of a schedule, or the one due at TIME, without a retry",
  operands: ["[NAME]", "[TIME]"],
  flags: FLAGS,
  examples: [
    "holdfast jobs dismiss report",
    "holdfast jobs dismiss report 2030-01-08T03:00:00Z",
    "holdfast jobs dismiss --all --yes",
  ],
  async run(settings, operands) {
    if (settings.has("all"))
      return await withBacklog("dismiss", settings, operands, dismissBacklog);
    const [name, dueAt] = oneScheduleIn("dismiss", settings, operands);
    const dueTimes = await withClient(settings, (client, limits) =>
      client.schedules.dismiss(name, { dueAt, ...limits }),
    );
    const text =
      `Dismissed ${counted(dueTimes.length, "failure")} of ${shown(name)}. ` +
      "holdfast jobs retry NAME TIME can still repeat a dismissed run.";
    printLine(settings.has("json") ? jsonOf({ dismissed: name, dueTimes }) : text);
    return 0;
  },
};

/** Throws `UsageError`. */
function oneScheduleIn(
  verb: Verb,
  settings: Settings,
  [name, time]: readonly string[],
): readonly [name: string, dueAt: number | undefined] {
  const help = `see holdfast jobs ${verb} --help`;
  const stray = ["since", "yes"].find((flag) => settings.has(flag));
  if (stray !== undefined) throw new UsageError(`--${stray} needs --all; ${help}`);
  if (name === undefined) throw new UsageError(`NAME is missing; ${help}`);
  checkJobName(name);
  return [name, time === undefined ? undefined : dueAtIn(time)];
}

/** Shows what `--all` has found, and calls `act` only with `--yes`. Resolves with the exit code. */
async function withBacklog(
  verb: Verb,
  settings: Settings,
  [name, time]: readonly string[],
  act: (platform: Platform, backlog: Backlog, limits: Limits, isJson: boolean) => Promise<number>,
): Promise<number> {
  if (time !== undefined) throw new UsageError("--all takes no TIME: use --since TIME");
  if (name !== undefined) checkJobName(name);
  const given = settings.get("since");
  const since = given === undefined ? undefined : dueAtIn(given, "--since");
  const isJson = settings.has("json");
  return await withClient(settings, async (client, limits) => {
    const platform = { store: storeOf(client), date: Date.now, clock: systemClock() };
    const backlog = await findBacklog(platform.store, { name, since }, limits);
    if (!isJson) printLine(summaryText(backlog.summary));
    if (settings.has("yes")) return await act(platform, backlog, limits, isJson);
    printLine(isJson ? jsonOf(backlog.summary) : WARNINGS[verb]);
    throw new CliError(`Nothing was changed. To ${verb} these, add --yes`);
  });
}

function summaryText({ count, schedules, oldestDueAt, hasDropped }: BacklogSummary): string {
  const found = `Found ${counted(count, "open failure")} in ${counted(schedules, "schedule")}.`;
  const gap = " Further failures had no space in the store, and only the logs have them.";
  return `${found} The oldest was due at ${dueText(oldestDueAt)}.${hasDropped ? gap : ""}`;
}

async function retryBacklog(
  platform: Platform,
  backlog: Backlog,
  limits: Limits,
  isJson: boolean,
): Promise<number> {
  if (!isJson) printLine("Retrying them, oldest first. You can stop this and run it again.");
  try {
    for await (const progress of retryAll(platform, backlog, limits)) {
      const { count, succeeded, failed, skipped, inFlight, isDone } = progress;
      showProgress(`${succeeded} of ${count} succeeded, ${failed} failed, ${inFlight} in flight`);
      if (!isDone) continue;
      printLine(isJson ? jsonOf(progress) : reportText(progress));
      if (failed + skipped === 0) return 0;
    }
  } catch (cause) {
    throw interrupted(cause);
  }
  return EXIT_FAILED;
}

function reportText(progress: RetryProgress): string {
  const { count, succeeded, failed, closed, skipped, skippedSchedules } = progress;
  const lines = [
    `${succeeded} of ${count} succeeded.`,
    failed > 0 && `${failed} failed again: holdfast jobs shows the errors.`,
    closed > 0 && `${closed} had been closed or dropped meanwhile.`,
    skipped > 0 && `Skipped ${skipped}, because no process began the retries of these schedules:`,
    ...skippedSchedules.map((name) => `  ${shown(name)}`),
    skipped > 0 && "Start a process that has them, or let their runs end. Then run this again.",
  ];
  return lines.filter(Boolean).join("\n");
}

async function dismissBacklog(
  platform: Platform,
  backlog: Backlog,
  limits: Limits,
  isJson: boolean,
): Promise<number> {
  const count = await dismissAll(platform, backlog, limits).catch((cause: unknown) =>
    Promise.reject(interrupted(cause)),
  );
  printLine(isJson ? jsonOf({ count }) : `Dismissed ${counted(count, "failure")}.`);
  return 0;
}

/** The usual text for a call without an answer would claim that nothing was changed. */
function interrupted(cause: unknown): unknown {
  if (!(cause instanceof Error && "code" in cause)) return cause;
  return new CliError(`Stopped partway, so run the command again: ${lineOf(cause)}`, { cause });
}
