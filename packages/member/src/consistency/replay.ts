/**
 * Collects what speaks against the state that a member has computed since its start, until it has
 * caught up (application-14). The evidence is in its own files, and in the reports in the log.
 */

import type { NodeId } from "@holdfast/raft";
import type { Place } from "./difference.ts";
import { type Check, differenceOf, type Report } from "./digests.ts";
import { isWrong } from "./ledger-entries.ts";

export class ReplayEvidence {
  /** Where the replay differs from the files of this member. */
  #noted: Place | undefined;
  /** By member, as this one may not know its id yet: the first report that the replay is unlike. */
  readonly #unlike = new Map<NodeId, Place>();
  /** The first check at which members have served another state, and none has served this one. */
  #unbacked: Place | undefined;

  /** A file of this member shows that the replay has differed. */
  contradicted(place: Place): void {
    this.#noted = { ...place, isOfState: place.isOfState || this.#noted?.isOfState };
  }

  /**
   * Compares a check with its reports. `isConverted`: an `upgrade` without `previous` has run. A
   * later version that has converted nothing must arrive where the version of that time did.
   * `isOpaque`: the machine has its own `snapshot`, so results are all that shows its state.
   */
  noteCheck({ index, own, reports, ahead }: Check, isConverted: boolean, isOpaque: boolean): void {
    const versions = isConverted ? [ahead] : [ahead, 0];
    for (const [aspect, marks] of own) {
      if (aspect === "store") continue;
      const served = [...(reports.get(aspect) ?? [])]
        .filter(([, one]) => wasServed(one) && versions.includes(one.ahead))
        .map(([member, one]) => ({ member, one, subject: differenceOf(marks, one.marks) }));
      for (const { member, subject } of served)
        if (subject !== undefined && !this.#unlike.has(member))
          this.#unlike.set(member, { subject, index });
      const subject = served.find(({ one }) => one.ahead === ahead)?.subject;
      const isUnbacked = served.every((one) => one.subject !== undefined);
      if (subject !== undefined && isUnbacked && (aspect === "state" || isOpaque))
        this.#unbacked ??= { subject, index };
    }
  }

  /** Where the replay has differed; undefined if it hasn't. */
  foundBy(self: NodeId): (Place & { readonly evidence: "own" | "peer" }) | undefined {
    const reported = this.#unlike.get(self);
    const own = this.#noted === undefined ? reported : { ...this.#noted, ...reported };
    if (own === undefined) return this.#unbacked && { ...this.#unbacked, evidence: "peer" };
    // If a report shows another past too, the code has changed, and the members had agreed.
    return { ...own, isOfState: own.isOfState && this.#unlike.size === 0, evidence: "own" };
  }
}

function wasServed({ basis, past }: Report): boolean {
  return !isWrong(basis) && past?.isHeld !== true;
}
