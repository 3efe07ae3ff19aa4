/** Keeps a start from reporting again what the member has reported before it. */

import type { MachineEvent } from "@holdfast/library";
import type { Index } from "@holdfast/raft";

/**
 * What an entry leads to each time it is applied. A problem that lasts shows all the same: a failed
 * upgrade in the status, an unstorable state at the check after the start.
 */
const REPEATED: ReadonlySet<MachineEvent["kind"]> = new Set([
  "command-failed",
  "timer-refused",
  "upgraded",
  "upgrade-failed",
  "orphaned-timers",
  "unstorable",
  "adopt-failed",
]);

export class ReplayFilter {
  /** The last entry that the member had applied before its start; 0 once the replay is over. */
  upTo: Index = 0;
  /** The entry that is being applied. */
  index: Index = 0;

  isOld({ kind }: MachineEvent): boolean {
    return this.upTo > 0 && this.index <= this.upTo && REPEATED.has(kind);
  }
}
