/** Planted bugs in idempotency keys and in timers. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

/** `file` is in the folder of the machine. */
function bug(
  [name, title, rule]: readonly [string, string, string],
  [file, find, put]: readonly [string, string, string],
  ...checks: string[]
): PlantedBug {
  const changes = [{ file: `library/machine/${file}.js`, find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("billing", checks) };
}

export const LIBRARY_BILLING_BUGS: readonly PlantedBug[] = [
  bug(
    ["snapshot-lacks-records", "A snapshot leaves out the idempotency keys", "application-33"],
    ["ledger", "ledger.records.save()", "undefined"],
    "keys:",
    "members: recover",
  ),
  bug(
    ["bug-is-remembered", "A key keeps the failure of an atomic command", "application-33"],
    ["application-machine", 'ending.kind !== "failed" || !this.isAtomic', "true"],
    "keys:",
  ),
  bug(
    ["validator-beats-record", "A repeated call gets the validator's verdict", "application-33"],
    ["idempotency/answers", "record !== undefined", "record !== undefined && !otherwise"],
    "keys:",
  ),
  bug(
    ["input-order-counts", "The order of an input's properties counts", "application-33"],
    ["idempotency/keys", "isSorted: true", "isSorted: false"],
    "keys:",
  ),
  bug(
    ["record-expires-early", "A record lasts half of its time", "application-33"],
    ["idempotency/answers", "Math.ceil(rememberMs)", "Math.ceil(rememberMs / 2)"],
    "keys:",
  ),
  bug(
    ["failed-timer-is-gone", "A timer whose command throws is dropped", "application-32"],
    ["fire-timers", "retries.failed(timer, ending.thrown);", ";"],
    "timers:",
  ),
  bug(
    ["dates-fire-as-set", "Timers with a date fire in the order of their calls", "application-13"],
    ["timers", "one.date - other.date || one.nth", "one.nth"],
    "timers:",
  ),
  {
    name: "idle-time-is-not-logged",
    title: "A leader logs the time only after 1 % of a long timer",
    cites: ["log-time-5"],
    changes: [{ file: "replica/machine/tick.js", find: "4500]", put: "Infinity]" }],
    ...inLibrary("billing", ["timers: a crash"]),
  },
];
