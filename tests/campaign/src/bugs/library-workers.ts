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

const BLOCKED = "schedules/blocked-runner";
const FREES = "a hung worker's names become free";

export const LIBRARY_WORKER_BUGS: readonly PlantedBug[] = [
  bug(
    "worker-hangs-beyond-limit",
    "The host renews the leases of a hung worker beyond the time limit of its run",
    [BLOCKED, "restMs + GRACE_MS", "Infinity"],
    FREES,
  ),
  bug(
    "worker-limit-lost-beside-other-run",
    "A hung worker's run without a limit also keeps its later run that has one",
    [BLOCKED, "leasesAfter(lease, spared) }", "leasesAfter(lease, []) }"],
    FREES,
  ),
  bug(
    "worker-hangs-in-silence",
    "The host renews the run of a hung worker without a warning",
    [BLOCKED, "this.#log.overrunsBlocked(", "void ("],
    "the host names a hung worker",
  ),
  bug(
    "worker-keeps-outdated-note",
    "The host renews for a worker, and leaves the note with the worker's own last renewal",
    [BLOCKED, "this.#coworker.removeNote(", "void ("],
    "a worker has no note",
  ),
  bug(
    "worker-unknown-to-new-host",
    "A new host doesn't protect a runner that is too blocked to connect to it",
    ["coworkers/coworker", "this.#parts.files?.isAlive(lease)", "false"],
    "a hung worker keeps",
  ),
  bug(
    "worker-dead-is-protected",
    "A new host protects a runner that never connects to it, also after its death",
    ["coworkers/coworker", "this.#parts.files?.isAlive(lease)", "true"],
    FREES,
  ),
  bug(
    "script-gets-any-run",
    "A script that imports a schedule gets its runs although the TTL isn't raised",
    ["schedules/delegation", "ttlMs > TTL_MS", "true"],
    "a script gets runs",
  ),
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
