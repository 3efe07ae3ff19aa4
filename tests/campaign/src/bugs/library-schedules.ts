/** Planted bugs in the library's schedules, and in `lead` with a task. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

/** Replaces one text in a file of the package `cluster`. */
function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...expect: string[]
): PlantedBug {
  const changes = [{ file: `cluster/${file}.js`, find, put }];
  const cites = [file.startsWith("schedules") ? "schedules-1" : "locks-6"];
  return { name, title, cites, changes, ...inLibrary("schedules", expect) };
}

const AGAIN = "schedule: a stored success never runs again";
const MISSED = "schedule: missed times as stated";
const RETRIES = "schedule: retries as stated";

export const LIBRARY_SCHEDULE_BUGS: readonly PlantedBug[] = [
  bug(
    "schedule-trusts-its-copy",
    "A process writes the record of a schedule without checking that its copy is current",
    ["schedules/record", "[isSame, guard]", "[guard]"],
    "schedule:",
  ),
  bug(
    "schedule-follows-clock-back",
    "A process whose clock is behind takes a due time that has run for a new one",
    [
      "schedules/planner",
      "Math.max(record.after, since)",
      "Math.max(Math.min(record.after, now - 3000), since)",
    ],
    AGAIN,
    MISSED,
    "schedule: only when due",
  ),
  bug(
    "schedule-forgets-its-runs",
    "The record of a schedule doesn't note that a due time has begun",
    ["schedules/schedule", "planner.past(record, dueAt)", "record"],
    AGAIN,
  ),
  bug(
    "schedule-frees-name-early",
    "A run releases the name of its schedule while its task is running",
    ["schedules/schedule", "await task(", "lease.lastWrite = lease.release(); await task("],
    "lease.signal:",
    "lock: a free name is granted",
    "close:",
  ),
  bug(
    "schedule-runs-for-the-past",
    "A new schedule takes earlier times for missed",
    [
      "schedules/planner",
      "this.#from = now;\n    }\n    /**",
      "this.#from = now - 10_000;\n    }\n    /**",
    ],
    "schedule: only when due",
  ),
  bug(
    "schedule-runs-oldest",
    "After an outage every missed time runs, although only the latest should",
    ["schedules/planner", ": this.#timetable.latest(first, now)", ": first"],
    MISSED,
  ),
  bug(
    "schedule-waits-for-the-dead",
    "No process takes over a run whose holder has died",
    ["schedules/planner", "record.run.retryAt ?? now", "record.run.retryAt ?? null"],
    "schedule: goes on",
  ),
  bug(
    "schedule-pause-stays",
    "The pause between attempts doesn't grow",
    ["schedules/attempts", "2 ** Math.min(failures, 32)", "1"],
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
      "schedules/schedule",
      "if (!(isObeying && unwanted.aborted))\n                    log.interrupted",
      "await this.#end(lease, (record) => ended(record, run, 0)); log.interrupted",
    ],
    "schedule: a task that returns is done",
  ),
  bug(
    "schedule-polls",
    "An idle process queues for the name of a schedule to look whether it is due",
    ["schedules/schedule", "if (waitMs > 0) {", "if (waitMs > 0 && waitMs < 4000) {"],
    "schedule: writes nothing while idle",
  ),
  bug(
    "lead-pause-stays",
    "The pause of lead doesn't grow with the failures of its task",
    ["recipes/lead-task", "clock.now() >= beganAt + PAUSE_MS_MAX", "true"],
    "lead: pauses after a failure",
  ),
  bug(
    "lead-ends-with-term",
    "The error with which a task obeys its signal ends lead",
    ["recipes/lead-task", "!isOutage(error) && (await isHeld(platform, term))", "true"],
    "call: fails only as promised",
  ),
];
