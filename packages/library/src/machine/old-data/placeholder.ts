/**
 * Up to 0.10, a version could have `upgrade` without `previous`. It converted an older state as it
 * loaded that state, and its own commands then ran the older entries, by `at.version`. Such a log
 * can be replayed in no other way, because the program no longer has the older code.
 *
 * That program now derives its version from a placeholder, which is a machine without any code. A
 * member leaves the placeholder out, so it loads, replays and announces just what 0.10 did.
 */

import type { AnyMachine } from "../check-machine.ts";

/** Whether `previous` of this machine is a placeholder. */
export function followsPlaceholder({ previous, upgrade, activation }: AnyMachine): boolean {
  if (previous === undefined || previous.previous !== undefined || upgrade === undefined)
    return false;
  // Without `previous`, 0.10 allowed neither manual activation nor a third parameter.
  if (activation === "manual" || upgrade.length > 2) return false;
  return Object.keys({ ...previous.commands, ...previous.queries }).length === 0;
}
