/** Brings a worker's failed calls and lost leases to its member, which has the metrics. */

import { FailureCounts } from "@holdfast/library";

/** What has gone wrong in a worker since its last report. */
export interface FailureReport {
  readonly calls: readonly (readonly [reason: string, count: number])[];
  /** The id is in decimal digits. */
  readonly leases: readonly (readonly [id: string, name: string, holder: string])[];
}

/** These keep a report below the length that the host accepts. */
const LEASES_MAX = 100;
const NAME_LENGTH_MAX = 200;

export class WorkerFailures {
  readonly calls: FailureCounts = new FailureCounts();
  readonly #leases: FailureReport["leases"][number][] = [];

  leaseLost(id: bigint, name: string, holder: string): void {
    if (this.#leases.length < LEASES_MAX)
      this.#leases.push([String(id), name.slice(0, NAME_LENGTH_MAX), holder]);
  }

  /** Returns undefined if there is nothing new. */
  takeReport(): FailureReport | undefined {
    const { byReason } = this.calls;
    const calls = [...byReason].filter(([, count]) => count > 0);
    for (const [reason] of calls) byReason.set(reason, 0);
    const leases = this.#leases.splice(0);
    return calls.length + leases.length === 0 ? undefined : { calls, leases };
  }
}
