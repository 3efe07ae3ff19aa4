/**
 * A dispute is a difference between members that callers may have seen (application-11). Either
 * side may have acknowledged a write that the other lacks, so no majority can decide it. Whoever
 * finds one appends it to the log, and all members stop serving that part until an operator adopts
 * one copy. Which disputes are open follows from the log alone, and snapshots keep it.
 */

import { ATOMIC_FORMAT } from "@holdfast/library";
import type { Index, NodeId } from "@holdfast/raft";
import { type Check, differenceOf, type Report } from "./digests.ts";
import {
  type AccountEntry,
  type Aspect,
  type DisputeEntry,
  PARTS,
  type Part,
  partOf,
} from "./ledger-entries.ts";

/** Earlier releases skip the entries of a dispute and serve on, so disputes need this format. */
export const DISPUTE_FORMAT: number = ATOMIC_FORMAT;

export interface Dispute {
  /** The entry that has opened it, and its place in the log. */
  readonly finding: DisputeEntry;
  readonly index: Index;
  /** What each member has said about its own answers. */
  readonly accounts: Map<NodeId, AccountEntry>;
}

/** The disputes in a snapshot. */
export type SavedDisputes = readonly [
  open: readonly Dispute[],
  endedAt: Record<Part, Index>,
  found: readonly DisputeEntry[],
];

export class Disputes {
  /** The disputes in the log that haven't ended. */
  readonly open: Map<Part, Dispute> = new Map();
  /** The disputes that this member has found, and that the log doesn't have yet. */
  readonly found: Map<Part, DisputeEntry> = new Map();
  /** A check since the store's dispute began at which all stores were equal; 0 if there is none. */
  equalAt: Index = 0;
  /** A finding about an earlier check is outdated, however late it reaches the log. */
  readonly #endedAt = { state: 0, store: 0 };

  /** Undefined unless there has ever been a dispute or an adoption. */
  get saved(): SavedDisputes | undefined {
    const isBlank = PARTS.every((part) => !this.has(part) && this.#endedAt[part] === 0);
    const open = Array.from(this.open.values(), (one) => copyOf(one, one.index));
    return isBlank ? undefined : [open, { ...this.#endedAt }, [...this.found.values()]];
  }

  /** Takes over the snapshot at `index`. In a restored cluster, the log begins again there. */
  restore(saved: SavedDisputes | undefined, index: Index): void {
    const [open = [], endedAt, found = []] = saved ?? [];
    this.open.clear();
    for (const one of open) this.open.set(one.finding.part, copyOf(one, index));
    for (const part of PARTS) this.#endedAt[part] = Math.min(endedAt?.[part] ?? 0, index);
    const findings = [...this.found.values(), ...found];
    this.found.clear();
    for (const finding of findings) this.find(finding);
  }

  has(part: Part): boolean {
    return this.open.has(part) || this.found.has(part);
  }

  /** This member has found a dispute, and stops serving before the log has it. */
  find(finding: DisputeEntry): void {
    if (this.#isNews(finding) && !this.found.has(finding.part))
      this.found.set(finding.part, finding);
  }

  /**
   * Finds a dispute as soon as a report shows it, so that no further answer leaves. `self` is this
   * member if it serves that part. This also runs in a replay, because the members that had seen
   * these reports may have crashed before they could append the dispute.
   */
  findIn(check: Check, self: (part: Part) => NodeId | undefined): void {
    for (const aspect of check.reports.keys()) {
      const served = servedAt(check, aspect);
      const [id, own] = [self(partOf(aspect)), check.own.get(aspect)];
      const [member, last] = served.at(-1) ?? [];
      if (member === undefined || last === undefined) continue;
      if (id !== undefined && own) served.push([id, { ahead: check.ahead, marks: own }]);
      for (const [other, { marks }] of served.filter(([, one]) => one.ahead === last.ahead)) {
        const subject = differenceOf(marks, last.marks);
        if (subject !== undefined)
          this.find(findingOf(aspect, check.index, subject, [other, member]));
      }
    }
  }

  /** Applies the entry at `index`. Returns the dispute if the entry opens it. */
  begin(finding: DisputeEntry, index: Index): Dispute | undefined {
    if (!this.#isNews(finding)) return undefined;
    const dispute = { finding, index, accounts: new Map() };
    this.found.delete(finding.part);
    this.open.set(finding.part, dispute);
    return dispute;
  }

  noteAccount(account: AccountEntry): void {
    for (const { index, accounts } of this.open.values())
      if (index === account.dispute) accounts.set(account.member, account);
  }

  /** Whether equal stores at this check end a dispute. */
  isEndedBy(check: Index): boolean {
    return check > (this.open.get("store")?.index ?? Number.POSITIVE_INFINITY);
  }

  /** From this entry on, all members have the same part. */
  end(part: Part, index: Index): void {
    this.#endedAt[part] = index;
    this.open.delete(part);
    this.found.delete(part);
  }

  #isNews({ part, check }: DisputeEntry): boolean {
    return check >= this.#endedAt[part] && !this.open.has(part);
  }
}

export function findingOf(
  aspect: Aspect,
  check: Index,
  subject: string,
  members: readonly NodeId[],
): DisputeEntry {
  return { kind: "dispute", part: partOf(aspect), check, aspect, subject, members };
}

/** The reports that can show a dispute. Results can't if the states can be compared instead. */
function servedAt(check: Check, aspect: Aspect): [NodeId, Pick<Report, "ahead" | "marks">][] {
  return [...(check.reports.get(aspect) ?? [])].filter(
    ([, { basis, format, isOpaque }]) =>
      basis === "live" && format >= DISPUTE_FORMAT && (aspect !== "results" || isOpaque),
  );
}

function copyOf({ finding, index, accounts }: Dispute, indexMax: Index): Dispute {
  return { finding, index: Math.min(index, indexMax), accounts: new Map(accounts) };
}
