/** Planted bugs in the lease thread, and in what a signal means for a task that returns. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

/** Replaces one text in a file of the package `library`. */
function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...checks: string[]
): PlantedBug {
  const changes = [{ file: `library/${file}.js`, find, put }];
  const expect = checks.map((check) => `blocks: ${check}`);
  return { name, title, cites: ["locks-19"], changes, ...inLibrary("blocks", expect) };
}

const KEEPS = "a blocked process keeps";
const FREES = "the names of other processes";

export const LIBRARY_BLOCK_BUGS: readonly PlantedBug[] = [
  bug(
    "block-loses-names",
    "No thread renews the leases of a blocked process",
    ["locks/owned-leases", "lease.protect();", ";"],
    KEEPS,
  ),
  bug(
    "block-fires-signal",
    "A holder ignores the renewals of its thread",
    ["locks/lease", "laterMs >= 0", "false"],
    "no signal fires",
  ),
  bug(
    "block-keeps-leader",
    "The thread also renews the lease of a leader",
    ["locks/owned-leases", "!isTermLease(lease.id) && ", ""],
    FREES,
  ),
  bug(
    "block-never-ends",
    "The thread renews for an endless loop forever",
    ["locks/block-renewer", " && blockedMs <= BLOCK_MS_MAX", ""],
    FREES,
  ),
  bug(
    "block-outlasts-time-limit",
    "The thread renews a run beyond its time limit",
    ["schedules/runner", "lease.limitProtection(", "void ("],
    FREES,
  ),
  bug(
    "block-hides-loss",
    "The thread reports a renewal of a lease whose key was deleted",
    [
      "locks/block-renewer",
      "kv?.createRevision === this.#shared.token && kv.lease === this.id",
      "true",
    ],
    "a holder that has lost",
  ),
  bug(
    "blocking-task-is-never-done",
    "A task that has lost its lease by its own block runs again",
    ["locks/lease", " && !this.#hasLapsedInBlock", ""],
    "a task is done after",
  ),
  bug(
    "job-stops-and-is-done",
    "A task of once that returns because of its signal counts as done",
    ["locks/jobs", "lease.interruptsTask", "false"],
    "a task is done after",
  ),
];
