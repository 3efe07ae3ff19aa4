/** What this member tells the others about its answers in a dispute (application-11). */

import { Hash } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import { type AnswerCounts, type Counts, NO_COUNTS } from "./answer-counts.ts";
import type { AnswerRecord } from "./answer-record.ts";
import type { Digests } from "./digests.ts";
import type { Dispute } from "./disputes.ts";
import type { KeptParts } from "./kept-parts.ts";
import type { AccountEntry } from "./ledger-entries.ts";
import type { SavedState } from "./saved-state.ts";
import type { Verdicts } from "./verdicts.ts";

export interface AccountsOptions {
  readonly counts: AnswerCounts;
  readonly digests: Pick<Digests, "checks">;
  readonly verdicts: Pick<Verdicts, "halts" | "basis" | "hasCaughtUp" | "replacedAt">;
  readonly record: Pick<AnswerRecord, "answeredBefore">;
  readonly saved: Pick<SavedState, "reserveAt">;
  readonly kept: Pick<KeptParts, "has" | "isBusy">;
  readonly revision: () => number;
}

type Facts = Pick<AccountEntry, "hash" | "counts">;

export class Accounts {
  readonly #options: AccountsOptions;
  /** As of the entry that has opened the dispute. A dispute from a snapshot has none. */
  readonly #facts = new WeakMap<Dispute, Facts>();

  constructor(options: AccountsOptions) {
    this.#options = options;
  }

  /** Call it at the entry that opens the dispute. `self` is undefined during the replay. */
  opened(dispute: Dispute, self: NodeId | undefined): void {
    const { counts, digests, verdicts, record } = this.#options;
    const { check, aspect, members } = dispute.finding;
    const found = digests.checks.find(({ index }) => index === check);
    const marks = found?.own.get(aspect);
    const compared = [...members, ...(found?.reports.get(aspect)?.keys() ?? [])];
    const peers = compared.filter((id) => id !== self);
    const hash = new Hash();
    // Equal hashes may come in another order.
    for (const name of [...(marks?.keys() ?? [])].sort()) hash.word(marks?.get(name) ?? 0);
    const hasServed = verdicts.hasCaughtUp && verdicts.basis.state === "live";
    this.#facts.set(dispute, {
      hash: marks && hash.value,
      counts: hasServed ? counts.since(peers, record.answeredBefore > 0) : undefined,
    });
  }

  /** The account of this member, unless the log has it already. */
  due(dispute: Dispute, member: NodeId): AccountEntry | undefined {
    const { verdicts, record, saved, kept, revision } = this.#options;
    const { index, finding, accounts } = dispute;
    const { part } = finding;
    const isContradicted = verdicts.halts.get(part)?.evidence === "own";
    const hasChanged = isContradicted || verdicts.replacedAt[part] > index;
    const logged = accounts.get(member);
    if (logged !== undefined)
      return logged.hasChanged === hasChanged ? undefined : { ...logged, hasChanged };
    // The account names the file.
    if (kept.isBusy) return undefined;
    const facts = this.#facts.get(dispute);
    // A saved state that is older than the last answer may lack that write.
    const isSavedLast = saved.reserveAt >= record.answeredBefore;
    const name = `${part}-${index}${isContradicted ? "-saved" : ""}`;
    const file = kept.has(name) && (!isContradicted || isSavedLast) ? name : undefined;
    const counts: Counts | undefined =
      facts?.counts ?? (record.answeredBefore === 0 ? NO_COUNTS : undefined);
    const hash = isContradicted ? undefined : facts?.hash;
    const own = { hash, counts, hasChanged, file, revision: revision() };
    return { kind: "account", dispute: index, member, ...own };
  }
}
