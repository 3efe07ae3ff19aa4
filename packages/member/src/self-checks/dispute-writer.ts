/**
 * Appends what this member has to say about disputes: that it has found one, its account, and that
 * all stores are equal again (application-11). It also reports each dispute to the operator.
 */

import type { JoinedSignal } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import { backoffMs } from "@holdfast/replica";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { LedgerEntry, Part } from "../consistency/ledger-entries.ts";
import type { View } from "../consistency/verdicts.ts";
import type { MemberMachine } from "../state/member-machine.ts";

const WRITE_MS = 5000;
const RETRY_MS = 100;
const RETRY_MS_MAX = 5000;
/** The report of a dispute waits at most this long for the accounts of the other members. */
const ACCOUNTS_MS = 1000;

export class DisputeWriter {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #stopped: JoinedSignal;
  readonly #wake: () => void;
  #isWriting = false;
  #failures = 0;
  #retryAt = 0;
  /** When each open dispute is to be reported, and the text of its last report. */
  readonly #reports = new Map<Part, { readonly dueAt: number; text?: string }>();

  constructor(calls: MemberCalls, machine: MemberMachine, stopped: JoinedSignal, wake: () => void) {
    this.#calls = calls;
    this.#machine = machine;
    this.#stopped = stopped;
    this.#wake = wake;
  }

  /** Does what is due, and returns when to look again. */
  look(view: View): number {
    const { now, self } = view;
    const reportAt = Math.min(this.#report("store", view), this.#report("state", view));
    const entry = this.#isWriting ? undefined : this.#due(self);
    if (entry === undefined) return reportAt;
    if (now < this.#retryAt) return Math.min(reportAt, this.#retryAt);
    void this.#write(entry);
    return reportAt;
  }

  #due(self: NodeId): LedgerEntry | undefined {
    const { agreement } = this.#machine;
    const { disputes, accounts } = agreement;
    const [found] = disputes.found.values();
    if (found !== undefined) return found;
    const [account] = [...disputes.open.values()].flatMap((one) => accounts.due(one, self) ?? []);
    if (account !== undefined || !disputes.isEndedBy(disputes.equalAt)) return account;
    return { kind: "equal-stores", check: disputes.equalAt, revision: agreement.freshRevision };
  }

  async #write(entry: LedgerEntry): Promise<void> {
    const { clock } = this.#calls;
    const limits = { timeoutMs: WRITE_MS, signal: this.#stopped };
    this.#isWriting = true;
    try {
      await this.#calls.propose(this.#machine.ledgerEntry(entry), limits);
      this.#failures = 0;
    } catch {
      // The entry is still due. If it arrives twice, the second one changes nothing.
      this.#retryAt = clock.now() + backoffMs(clock, RETRY_MS, RETRY_MS_MAX, ++this.#failures);
    }
    this.#isWriting = false;
    this.#wake();
  }

  #report(part: Part, { now, peers }: View): number {
    const { agreement } = this.#machine;
    const text = agreement.disputeOf(part);
    if (text === undefined) {
      this.#reports.delete(part);
      return Number.POSITIVE_INFINITY;
    }
    const report = this.#reports.get(part) ?? { dueAt: now + ACCOUNTS_MS };
    this.#reports.set(part, report);
    const isComplete = (agreement.disputes.open.get(part)?.accounts.size ?? 0) > peers.length;
    if (now < report.dueAt && !isComplete) return report.dueAt;
    if (report.text !== text) this.#machine.observe({ kind: "differs", subject: text, text });
    report.text = text;
    return Number.POSITIVE_INFINITY;
  }
}
