/**
 * Collects what speaks against the state that a member has computed since its start, until it has
 * caught up (application-14). The evidence is in its own files, and in the reports in the log.
 */

import type { Index, NodeId } from "@holdfast/raft";
import type { Place } from "./difference.ts";
import { type Check, differenceOf, type Report } from "./digests.ts";
import { DISPUTE_FORMAT } from "./disputes.ts";
import { isWrong } from "./ledger-entries.ts";

export class ReplayEvidence {
  /** Where the replay differs from the files of this member. */
  #noted: Place | undefined;
  /** By member, as this one may not know its id yet: the first report that the replay is unlike. */
  readonly #unlike = new Map<NodeId, Place>();
  /** The first check at which members have served another state, and none has served this one. */
  #unbacked: Place | undefined;

  /** The first check at which any report has differed from the replay. */
  firstUnlike: Check | undefined;

  /** A file of this member shows that the replay has differed. */
  contradicted(place: Place): void {
    this.#noted = { ...place, isOfState: place.isOfState || this.#noted?.isOfState };
  }

  /**
   * Compares a check with its reports. `isConverted`: an `upgrade` without `previous` has run. A
   * later version that has converted nothing must arrive where the version of that time did.
   * `isOpaque`: the machine has its own `snapshot`, so results are all that shows its state.
   */
  noteCheck(check: Check, isConverted: boolean, isOpaque: boolean): void {
    const { index, own, reports, ahead } = check;
    const versions = isConverted ? [ahead] : [ahead, 0];
    for (const [aspect, marks] of [...own].filter(([one]) => one !== "store")) {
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
    if (this.#unlike.size > 0) this.firstUnlike ??= check;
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

/**
 * Whether an earlier process of this member has answered all commands up to the check, and has
 * stopped before it could report on them. If the replay agrees with its answers, a difference at
 * that check is not one of changed code: callers may have seen it.
 */
export function wasUnreported({ ranAt, reports }: Check, self: NodeId, answered: Index): boolean {
  const all = [...reports.values()].flatMap((byMember) => [...byMember]);
  const isReported = all.some(([member, one]) => member === self && wasServed(one));
  const mayDispute = all.some(([, { format }]) => format >= DISPUTE_FORMAT);
  return ranAt > 0 && ranAt <= answered && !isReported && mayDispute;
}

function wasServed({ basis, past }: Report): boolean {
  return !isWrong(basis) && past?.isHeld !== true;
}
