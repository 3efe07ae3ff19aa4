/** Planted bugs in how the workers of one directory share the runs of schedules. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

/** Replaces one text in a file of the package `library`. */
function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  check: string,
): PlantedBug {
  const changes = [{ file: `library/${file}.js`, find, put }];
  const found = inLibrary("workers", [`workers: ${check}`]);
  return { name, title, cites: ["schedules-8"], changes, ...found };
}

export const LIBRARY_WORKER_BUGS: readonly PlantedBug[] = [
  {
    name: "script-gets-any-run",
    title: "A script that imports a schedule gets its runs",
    cites: ["schedules-8"],
    changes: [
      { file: "library/coworkers/run-offers.js", find: "command === this.#command", put: "true" },
      { file: "library/coworkers/coworker.js", find: "=== this.#parts.command", put: "!== ''" },
    ],
    ...inLibrary("workers", ["workers: a script gets no runs"]),
  },
  bug(
    "reload-counts-as-crash",
    "A process that closes during a run doesn't note that, so the next runner warns",
    ["schedules/runner", "closed(record, run)", "undefined"],
    "only interruptions without close",
  ),
  bug(
    "busy-runner-is-replaced",
    "Workers step in for a runner that is still beginning other runs of the same time",
    ["schedules/schedule", "this.#host.progress.see(", "void ("],
    "a busy runner keeps",
  ),
  bug(
    "hung-runner-counts-as-busy",
    "Workers keep waiting for a runner that was busy and has stopped",
    ["schedules/runner-progress", "seenAt + SILENT_MS", "Infinity"],
    "a hung runner is replaced",
  ),
];
