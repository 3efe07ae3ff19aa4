/**
 * Writes the entries with which members compare their states. A check asks all members for digests
 * at its place in the log, and a report has the digests of one member.
 */

import type { JoinedSignal } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { Check } from "../consistency/digests.ts";
import type { CheckEntry, LedgerEntry } from "../consistency/ledger-entries.ts";
import type { Cursor } from "../consistency/state-digest.ts";
import type { MemberMachine } from "../state/member-machine.ts";

/** The timeout of an entry that will be written again if it is lost. */
export const WRITE_MS = 2000;

export class CheckWriter {
  /** This member's id. Undefined until the member has caught up. */
  self: NodeId | undefined;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #stopped: JoinedSignal;

  constructor(calls: MemberCalls, machine: MemberMachine, stopped: JoinedSignal) {
    this.#calls = calls;
    this.#machine = machine;
    this.#stopped = stopped;
  }

  /** Like `checkOf`, but the check is urgent while answers of this member wait for a round. */
  checkEntry(from: Cursor | undefined, hasStore: boolean): CheckEntry {
    const urgentFor = this.#machine.agreement.verdicts.isHeld ? this.self : undefined;
    if (from === undefined || urgentFor === undefined) return this.checkOf(from, hasStore);
    return { ...this.checkOf(from, hasStore), urgentFor };
  }

  /**
   * The entry that checks the slice of the state at `from`, the store, or both. A store with packs
   * is checked by its checksums, because it can have values on disk.
   */
  checkOf(from: Cursor | undefined, hasStore: boolean): CheckEntry {
    const isPacked = hasStore && this.#machine.store.store.hasPacks;
    if (!isPacked) return { kind: "check", from, hasStore };
    return { kind: "check", from, hasStore: false, hasChecksums: true };
  }

  /** Has the next slice checked, whether or not it is due, and reports the result. */
  async checkNow(): Promise<void> {
    const from = this.#machine.digests.next;
    if (from !== undefined) await this.write({ kind: "check", from, hasStore: false });
    await this.report();
  }

  /** Writes the digests that this member hasn't reported yet. */
  async report(): Promise<void> {
    const { digests, verdicts } = this.#machine.agreement;
    const { format } = this.#calls.replica;
    const isOpaque = !this.#machine.application.current.version.isPlain;
    const { checks, liveAfter } = digests;
    const writes: Promise<void>[] = [];
    for (const check of checks) {
      const { index, own, sent, ahead } = check;
      if (index <= liveAfter || sent.size === own.size || hasNothingYet(check)) continue;
      const marks = new Map([...own].filter(([aspect]) => !sent.has(aspect)));
      for (const aspect of marks.keys()) sent.add(aspect);
      const report = {
        kind: "report",
        check: index,
        member: this.self ?? 0,
        ahead,
        marks,
        basis: verdicts.basis,
        past: this.#machine.agreement.past,
        format,
        ...(isOpaque && { isOpaque }),
      } as const;
      // In an idle cluster no other check would follow.
      writes.push(this.write(report, Number.POSITIVE_INFINITY));
    }
    await Promise.all(writes);
  }

  /** Proposes the entry, and ignores a failure, because a check that gets lost is still due. */
  async write(entry: LedgerEntry, timeoutMs: number = WRITE_MS): Promise<void> {
    const limits = { timeoutMs, signal: this.#stopped };
    await this.#calls.propose(this.#machine.ledgerEntry(entry), limits).catch(() => {});
  }
}

/**
 * A check of the store alone, with no command before it, has nothing to compare until the store is
 * hashed. Reporting only then saves each member an entry after every lock or run of a schedule.
 */
function hasNothingYet({ from, urgentFor, own }: Check): boolean {
  const isOfStore = from === undefined && urgentFor === undefined;
  return isOfStore && !own.has("store") && own.get("results")?.size === 0;
}
