/** Planted bugs in the library's schedules, and in `lead` with a task. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

/** Replaces one text in a file of the package `library`. */
function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...expect: string[]
): PlantedBug {
  const changes = [{ file: `library/${file}.js`, find, put }];
  const cites = [/^(schedules|coworkers)/.test(file) ? "schedules-1" : "locks-6"];
  return { name, title, cites, changes, ...inLibrary("schedules", expect) };
}

/** The same for a bug that the recipe `runs` finds. */
function runsBug(...args: Parameters<typeof bug>): PlantedBug {
  return { ...bug(...args), recipe: "runs" };
}

/** The same for a bug that the recipe `history` finds. */
function historyBug(...args: Parameters<typeof bug>): PlantedBug {
  return { ...bug(...args), recipe: "history" };
}

const AGAIN = "schedule: a stored success never runs again";
const MISSED = "schedule: missed times as stated";
const RETRIES = "schedule: retries as stated";

export const LIBRARY_SCHEDULE_BUGS: readonly PlantedBug[] = [
  bug(
    "schedule-trusts-its-copy",
    "A process writes the record of a schedule without checking that its copy is current",
    ["schedules/record-swap", "[isSame, guard]", "[guard]"],
    "schedule:",
  ),
  bug(
    "schedule-follows-clock-back",
    "A process whose clock is behind takes a due time that has run for a new one",
    ["schedules/planner", "Math.max(record.after, this.#from);", "record.after - 3000;"],
    AGAIN,
    MISSED,
    "schedule: only when due",
    "schedule: a new rule",
  ),
  bug(
    "schedule-forgets-its-runs",
    "The record of a schedule doesn't note that a due time has begun",
    ["schedules/runner", "planner.past(record, dueAt, now)", "record"],
    AGAIN,
  ),
  bug(
    "schedule-frees-name-early",
    "A run releases the name of its schedule while its task is running",
    ["schedules/runner", "leases.start(", "(lease.lastWrite = lease.release(), leases).start("],
    "lease.signal:",
    "lock: a free name is granted",
    "close:",
    "schedule: a task that returns is done",
  ),
  bug(
    "schedule-runs-for-the-past",
    "A new schedule takes earlier times for missed",
    ["schedules/scheduler", "policy, now)", "policy, now - 10_000)"],
    "schedule: only when due",
  ),
  bug(
    "schedule-runs-oldest",
    "After an outage every missed time runs, although only the latest should",
    ["schedules/planner", ": this.#timetable.latest(own, now)", ": first"],
    MISSED,
  ),
  bug(
    "schedule-waits-for-the-dead",
    "No process takes over a run whose holder has died",
    ["schedules/schedule", "if (count > 0)", "if (true)"],
    "schedule: goes on",
  ),
  bug(
    "schedule-pause-stays",
    "The pause between attempts doesn't grow",
    ["schedules/attempts", "INFINITY, run.failures + 1", "INFINITY, 1"],
    RETRIES,
  ),
  bug(
    "schedule-retries-forever",
    "A task that throws is tried again without end",
    ["schedules/attempts", "failures + 1 >= attempts", "false"],
    RETRIES,
  ),
  bug(
    "schedule-abort-is-success",
    "A task that throws because of its signal counts as done",
    [
      "schedules/runner",
      "if (!(isObeying && isExplained))\n                log.interrupted",
      "await this.#end(lease, (record) => ended(record, run, { now: 0 })); log.interrupted",
    ],
    "schedule: a task that returns is done",
  ),
  bug(
    "schedule-polls",
    "An idle process queues for the name of a schedule to look whether it is due",
    [
      "schedules/schedule",
      "at - now;",
      `at - now > 500 && this.polled !== at
        ? (this.#state === "acting" && at - now <= 1000 && (this.polled = at), at - now - 1000)
        : at - now;`,
    ],
    "schedule: writes nothing while idle",
  ),
  bug(
    "schedule-all-ask",
    "Every process queues for every run",
    ["schedules/schedule", "record.runner !== this.#host.id", "false"],
    "schedule: one process asks",
  ),
  bug(
    "schedule-inherits-the-past",
    "A changed rule takes its own times since the last run for missed",
    ["schedules/planner", "this.#timetable.next(plan.since) === plan.next", "true"],
    "schedule: a new rule",
  ),
  bug(
    "schedule-asks-about-the-future",
    "A rule is asked about the time to which a wrong clock has moved the record",
    ["schedules/planner", "record.after > now + SKEW_MS", "false"],
    "schedule: asks its rule",
  ),
  bug(
    "schedule-hides-being-stuck",
    "A schedule that a wrong clock has moved ahead is listed as well",
    ["schedules/status", "aheadMs: aheadMs(record, now)", "aheadMs: 0"],
    "schedules.list:",
  ),
  bug(
    "schedule-repair-stays-ahead",
    "A repair corrects the next time that is shown, but not the last that has run",
    ["schedules/run-control", "after: now, next: now", "next: now"],
    "schedules.repair:",
  ),
  bug(
    "schedule-request-is-lost",
    "A request for a run is dropped while a run is in progress",
    [
      "schedules/run-control",
      "const record = unheld(before);",
      "if (run) return undefined; const record = before;",
    ],
    "schedules.run:",
  ),
  bug(
    "schedule-removes-nothing",
    "The removal of a schedule deletes the key of its name instead of its record",
    ["schedules/run-control", '"delete-range", key }', '"delete-range", key: bytesOf(name) }'],
    "schedules.remove:",
  ),
  runsBug(
    "schedule-failure-keeps-runner",
    "The process whose task has failed also makes the next attempt",
    ["schedules/rotation", "runner: undefined", ""],
    "runs: another process",
  ),
  runsBug(
    "schedule-failure-waits-for-others",
    "A process whose task has failed never steps in again",
    ["schedules/schedule", "3 + rank", "3e6"],
    "runs: a lone",
    "runs: a failed",
  ),
  runsBug(
    "schedule-limit-is-silent",
    "The time limit of an attempt doesn't fire its signal",
    ["schedules/runner", "lease.fire(", "void ("],
    "runs: the time limit",
  ),
  runsBug(
    "schedule-waits-for-hung-task",
    "A task that ignores its signal stops its schedule",
    ["schedules/supervise", "clock.now() + GRACE_MS", "Infinity"],
    "runs: ",
  ),
  runsBug(
    "schedule-cancel-keeps-lock",
    "A canceled run keeps the name of its schedule",
    ["schedules/run-control", "[unlock(record.run)]", "[]"],
    "runs: cancel",
  ),
  runsBug(
    "schedule-remove-hides-run",
    "The run of a removed schedule isn't listed",
    ["schedules/run-control", "held !== undefined", "false"],
    "runs: list",
  ),
  runsBug(
    "schedule-plan-never-expires",
    "A planned time that has passed without a run stays planned",
    ["schedules/planner", "Math.max(next, this.#from) + SLACK_MS", "NEVER"],
    "runs: only the times",
  ),
  runsBug(
    "schedule-rollback-keeps-plan",
    "A rollback keeps the plan of the release that it replaces",
    ["schedules/planner", "own < 0 || at <= own", "true"],
    "runs: only the times",
  ),
  runsBug(
    "schedule-refuses-old-record",
    "A record without a runner, as version 0.4 wrote it, counts as none",
    [
      "schedules/record",
      "return hasParts &&",
      "return (rules.length === 0 || record.runner) && hasParts &&",
    ],
    "runs: ",
  ),
  runsBug(
    "schedule-stays-in-host",
    "The worker that runs the member keeps a schedule that other workers declare",
    ["schedules/delegation", "offers.hasTakers(name)", "false"],
    "runs: the host leaves",
  ),
  runsBug(
    "schedule-stays-in-host-after-wait",
    "The worker that runs the member keeps a run for whose name it has waited while it was alone",
    ["schedules/runner", "deadline.hasWaited && passes()", "false"],
    "runs: the host leaves",
  ),
  runsBug(
    "schedule-offers-retries",
    "The worker that runs the member also leaves retries to the workers in which the task has failed",
    ["schedules/delegation", "isRetry || ", ""],
    "runs: retries rotate",
  ),
  runsBug(
    "schedule-waits-for-frozen-worker",
    "Each run is offered to a worker that has stopped answering",
    ["coworkers/run-offers", "!isSilent && ", ""],
    "runs: the host waits",
  ),
  runsBug(
    "schedule-offers-forever",
    "A run is offered again and again to a worker that accepts it, but can't reach the cluster",
    ["schedules/delegation", "this.#offered !== nextAttemptIn(record) && ", ""],
    "runs: the schedule goes on",
  ),
  historyBug(
    "history-forgets-skipped-times",
    "A run doesn't store the times that were left out before it",
    ["schedules/attempts", "[stretchWrite(record, record.skipped)]", "[]"],
    "history: has each due time once",
  ),
  historyBug(
    "history-drops-failures",
    "Successful runs take the slots of failures",
    ["schedules/history", 'writeOf("f", failedRuns, row)', 'writeOf("o", runs, row)'],
    "history: ",
  ),
  historyBug(
    "retry-queues-twice",
    "Each request for the retry of a time queues a run",
    ["schedules/retries", "if (retries.includes(dueAt))", "if (false)"],
    "retry: ",
  ),
  historyBug(
    "retry-replaces-last",
    "The retry of an older time becomes the last run",
    ["schedules/attempts", "last: isOlder ?", "last: false ?"],
    "retry: an older time",
  ),
  historyBug(
    "dismiss-forgets-rows",
    "A dismissal marks only the last run in the record, and none of the rows",
    ["schedules/dismiss", "rowsOf(history, dueTimes, dismissedAt)", "[]"],
    "dismiss: ",
  ),
  historyBug(
    "dismiss-closes-other-times",
    "The dismissal of one time marks all open failures of the schedule",
    ["schedules/dismiss", "}]) => dueTimes.has(dueAt)", "}]) => true"],
    "dismiss: ",
  ),
  historyBug(
    "canceled-run-stays-open",
    "A run that an operator has canceled counts as an open failure",
    ["schedules/history", ' && run.stoppedBy !== "cancel"', ""],
    "open failures: ",
    "dismiss: ",
    "retry: ",
  ),
  historyBug(
    "pause-is-ignored-in-a-turn",
    "A process that has the name for an operator's run begins a due time of the pause instead",
    ["schedules/planner", "record.pausedAt !== undefined", "false"],
    "pause: no due time runs",
  ),
  historyBug(
    "pause-lets-attempts-go-on",
    "A paused schedule makes further attempts",
    ["schedules/record", "run.wantedIn !== pausedAt", "false"],
    "pause: no attempt",
  ),
  bug(
    "schedule-stops-and-is-done",
    "A scheduled task that returns because of its signal counts as done",
    ["schedules/runner", "!lease.interruptsTask", "true"],
    "schedule: a task that returns is done",
  ),
  {
    ...bug(
      "failure-leaves-with-its-row",
      "An open failure isn't listed, so it is forgotten with its row",
      ["schedules/outcome-swap", "isOpen.set(dueAt, true)", "isOpen.delete(dueAt)"],
      "open failures: outlast",
    ),
    recipe: "backlog",
  },
  historyBug(
    "resume-runs-a-missed-time",
    'At the end of a pause, a schedule with missed: "none" runs the last time of the pause',
    ["schedules/planner", "this.#resumed?.at ?? tooLate, tooLate", "tooLate"],
    "pause: missed decides",
  ),
  bug(
    "close-frees-name-of-late-task",
    "`close` frees the name of a task that is still working after five seconds",
    ["handle/recipes", "() => this.#switch.open()", "undefined"],
    "close: a task that outlasts",
  ),
  bug(
    "lead-pause-stays",
    "The pause of lead doesn't grow with the failures of its task",
    ["locks/lead-task", "clock.now() >= beganAt + PAUSE_MS_MAX", "true"],
    "lead: pauses after a failure",
  ),
  bug(
    "lead-ends-with-term",
    "The error with which a task obeys its signal ends lead",
    ["locks/lead-task", "log.interrupted(term, error);", "throw error;"],
    "call: fails only as promised",
  ),
];
