/**
 * Checks that a large state puts its snapshots off (machine-9). The entries of a run never reach
 * the size of that state, so each process takes at most one snapshot by itself.
 */

import type { MemberMachine } from "@holdfast/member";
import type { Index } from "@holdfast/raft";
import type { MemberHooks, Probe } from "@holdfast/replica";

/** For one process. */
export class SnapshotIntervals {
  readonly #fail: (error: Error) => void;
  /** The last automatic snapshot. The first interval of a process may be shorter. */
  #last: Index | undefined;
  #requests = 0;
  /** A rare path takes the next snapshot. It passes for a caller, but makes no request. */
  #isByChance = false;

  constructor(fail: (error: Error) => void) {
    this.#fail = fail;
  }

  get probe(): Probe {
    return {
      restored: () => {
        this.#last = undefined;
      },
      snapshotTaken: (index) => this.#taken(index),
    };
  }

  /** A snapshot that the member asks for may come at any time. */
  ignoreRequestsOf({ combined }: MemberMachine): void {
    const hooks = combined as typeof combined & MemberHooks;
    const { attachSnapshots, ruleOnSnapshot } = hooks;
    hooks.ruleOnSnapshot = (reason) => {
      const ruling = ruleOnSnapshot(reason);
      if (ruling.kind !== "take") return ruling;
      if (reason === "caller" && this.#requests === 0) this.#isByChance = true;
      // The rare path may have found nothing new to save. That must not excuse the next snapshot.
      if (reason === "interval" || reason === "log-limit") this.#isByChance = false;
      return ruling;
    };
    hooks.attachSnapshots = (snapshots) => {
      const request = snapshots.request.bind(snapshots);
      snapshots.request = (reason) => {
        if (["repair", "space", "space-retry"].includes(reason)) return request(reason);
        this.#requests++;
        return request(reason).finally(() => this.#requests--);
      };
      attachSnapshots(snapshots);
    };
  }

  #taken(index: Index): void {
    const isAsked = this.#requests > 0 || this.#isByChance;
    this.#isByChance = false;
    if (isAsked) return;
    const last = this.#last;
    this.#last = index;
    if (last === undefined) return;
    this.#fail(new Error(`A large state is saved again after only ${index - last} entries`));
  }
}
