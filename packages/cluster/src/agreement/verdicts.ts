/** Compares the digests of this member with the reports of the others (application-11). */

import type { Index, Members, NodeId } from "@holdfast/raft";
import { listed, numberOf } from "@holdfast/replica/internal";
import type { Observe, Problem } from "../machine/machine-events.ts";
import { type Check, differenceOf } from "./digests.ts";
import type { Aspect, Part } from "./ledger-entries.ts";
import type { Marks } from "./state-digest.ts";

export interface Difference extends Omit<Problem, "isDifference"> {
  /** What differs, as in `Marks`. */
  readonly subject: string;
  /** The check that has shown it. */
  readonly index: Index;
  /** The members of a majority whose copy this one can take. */
  readonly majority: readonly NodeId[];
}

/** What this member knows when it compares. */
export interface View {
  readonly self: NodeId;
  readonly voters: Members["voters"];
  readonly now: number;
  /** This process has converted the state on its own, with an `upgrade` without `previous`. */
  readonly isConverted: boolean;
}

const CAUSES =
  "commands may use only their arguments (no clock, time zone or Math.random), queries must " +
  "change nothing, and changed code needs a new version with the old one as previous";
const INEXACT = "upgrade is exact only if the new machine names the old one as previous";
const ADOPT = "correct that, then choose the member that is right with `holdfast member adopt`";

export class Verdicts {
  readonly differences: Map<Aspect | "replay", Difference> = new Map();
  readonly #observe: Observe;
  /** By member: where this process differs from it and from all others, in checks of the past. */
  readonly #unlike = new Map<NodeId, Pick<Difference, "subject" | "index">>();
  /** Earlier checks are about copies that have been replaced. */
  readonly #adoptedAt = { state: 0, store: 0, results: 0 };

  constructor(observe: Observe) {
    this.#observe = observe;
  }

  /** Judges what can be judged. A verdict is final once a majority agrees, or all have reported. */
  judge(check: Check, view: View): void {
    for (const [aspect, own] of check.own) {
      if (check.judged.has(aspect) || check.index < this.#adoptedAt[aspect]) continue;
      this.#judge(check, aspect, own, view);
    }
  }

  /**
   * Notes if replaying the log has led to something that no member had at this check. A later
   * version that has converted nothing must arrive where the version of that time did.
   */
  replayed({ index, own, reports, ahead }: Check, isConverted: boolean): void {
    const versions = isConverted ? [ahead] : [ahead, 0];
    for (const [aspect, marks] of own) {
      const alike = [...(reports.get(aspect) ?? [])].filter(([, one]) =>
        versions.includes(one.ahead),
      );
      const subjects = alike.map(([, one]) => differenceOf(marks, one.marks));
      if (subjects.includes(undefined) || index < this.#adoptedAt[aspect]) continue;
      for (const [nth, [member]] of alike.entries()) {
        if (!this.#unlike.has(member))
          this.#unlike.set(member, { subject: subjects[nth] ?? "", index });
      }
    }
  }

  /** The whole log has been replayed. This is all that a cluster of one can compare. */
  judgeReplay(self: NodeId): void {
    const found = this.#unlike.get(self);
    this.#unlike.clear();
    if (found === undefined) return;
    const what = `differs in ${found.subject} from what it had at entry ${found.index} before its restart`;
    const text = `${what}: ${CAUSES}; start the code from before, or accept this with \`holdfast member adopt\``;
    this.#found("replay", { ...found, text, majority: [], isTrouble: false });
  }

  /** This member has the copy of another one now, or all have taken its own. */
  adopted(part: Part, index: Index): void {
    this.#adoptedAt[part] = index;
    // Trouble ends only when a check has confirmed that.
    if (this.differences.get(part)?.majority.length === 0) this.differences.delete(part);
    if (part === "store") return;
    this.#adoptedAt.results = index;
    this.#unlike.clear();
    this.differences.delete("results");
    this.differences.delete("replay");
  }

  /** The members from which to take this part, if a majority has shown that it differs. */
  sourcesOf(part: Part): readonly NodeId[] {
    const difference = this.differences.get(part);
    return difference && difference.index > this.#adoptedAt[part] ? difference.majority : [];
  }

  #judge(check: Check, aspect: Aspect, own: Marks, view: View): void {
    const tally = tallyOf(check, aspect, own, view);
    const { isRight, others } = tally;
    const isFinal = isRight || tally.majority.length > 0 || tally.isComplete;
    if (isFinal) check.judged.add(aspect);
    // An inexact `upgrade` must halt a rolling upgrade before the last old member is gone.
    const halts = view.isConverted && others.some((id) => numberOf(id) < numberOf(view.self));
    if (!isFinal && !halts && view.now < check.dueAt) return;
    if (!isRight && others.length > 0) this.#differs(check, aspect, tally, view, halts);
    else if (isRight || tally.hasSame) this.#agreed(check, aspect, own);
  }

  #differs({ index }: Check, aspect: Aspect, tally: Tally, view: View, halts: boolean): void {
    const { subject, majority, others } = tally;
    const what = `differs from ${listed(others)} in ${subject} (entry ${index})`;
    const found = { subject, index, majority: [], isTrouble: false };
    if (aspect === "results") this.#found(aspect, { ...found, text: `${what}: ${CAUSES}` });
    else if (majority.length > 0) {
      const text = `${what}, and takes their copy: ${CAUSES}`;
      this.#found(aspect, { ...found, text, majority, isTrouble: true });
    } else {
      const text = `${what}, and no majority agrees: ${view.isConverted ? INEXACT : CAUSES}; ${ADOPT}`;
      this.#found(aspect, { ...found, text, isTrouble: halts });
    }
  }

  #found(key: Aspect | "replay", difference: Difference): void {
    const { subject, text, majority, index } = difference;
    const known = this.differences.get(key);
    if (known !== undefined && known.index > index) return;
    this.differences.set(key, difference);
    const isOpen = known !== undefined && (key === "replay" || known.index > this.#adoptedAt[key]);
    if (isOpen && known.subject === subject && known.majority.length === majority.length) return;
    this.#observe({ kind: "differs", subject: `${key} ${subject} ${majority.length}`, text });
  }

  /** A difference ends when the members agree about a check that would have shown it. */
  #agreed({ index, endsRound = 0 }: Check, aspect: Aspect, own: Marks): void {
    const known = this.differences.get(aspect);
    if (known === undefined || known.index > index) return;
    const covers = aspect === "state" ? endsRound > known.index : own.has(known.subject);
    // The report that was missing may have made this member part of a majority.
    if (covers || known.index === index) this.differences.delete(aspect);
  }
}

/** How the voters stand to this member. Only those with the same version can be compared. */
interface Tally {
  /** This member is part of a majority that agrees. */
  readonly isRight: boolean;
  readonly hasSame: boolean;
  readonly isComplete: boolean;
  /** The majority that agrees on something else; empty if there is none. */
  readonly majority: readonly NodeId[];
  /** That majority, or else all that differ, and in what the first of them does. */
  readonly others: readonly NodeId[];
  readonly subject: string;
}

function tallyOf(check: Check, aspect: Aspect, own: Marks, { self, voters }: View): Tally {
  const peers = voters.filter((id) => id !== self);
  const all = [...(check.reports.get(aspect) ?? [])].filter(([id]) => peers.includes(id));
  const alike = all.filter(([, { ahead }]) => ahead === check.ahead);
  const having = (marks: Marks): typeof alike =>
    alike.filter(([, other]) => differenceOf(marks, other.marks) === undefined);
  const same = having(own);
  const groups = alike.map(([, { marks }]) => having(marks));
  const isRight = 2 * (same.length + voters.length - peers.length) > voters.length;
  const majority = isRight ? undefined : groups.find(({ length }) => 2 * length > voters.length);
  const others = majority ?? alike.filter((one) => !same.includes(one));
  const idsOf = (reports: typeof alike = []): NodeId[] =>
    reports.map(([id]) => id).sort((a, b) => a - b);
  return {
    isRight,
    hasSame: same.length > 0,
    isComplete: all.length === peers.length,
    majority: idsOf(majority),
    others: idsOf(others),
    subject: differenceOf(own, others[0]?.[1].marks ?? own) ?? "",
  };
}
