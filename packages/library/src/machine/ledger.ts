/**
 * The entries and the snapshot format of the ledger. The ledger is what members keep beside the
 * user's state: the version and the commands that they have all agreed on, the timers, and the
 * records of idempotency keys.
 */

import { concatBytes } from "@holdfast/replica";
import { decodeState, encodeChunks } from "../values/value-codec.ts";
import type { LoggedRelease } from "./command-context.ts";
import type { KeyRecords, SavedRecords } from "./idempotency/records.ts";
import type { Fields } from "./state-fields.ts";
import type { Scheduled, Timers } from "./timers.ts";

/** What a member has found that all members have. */
export interface Proposal extends LoggedRelease {
  /** The state of a new cluster. */
  readonly first?: Uint8Array | undefined;
  /** With `first`, from format 8 on: the timers that `upgrade` has set, from log time 0 on. */
  readonly timers?: readonly Scheduled[] | undefined;
  /** See `Agreed`. */
  readonly fields?: Fields;
  /** The versions whose `upgrade` this entry runs. Absent before format 7. */
  readonly upgrades?: readonly number[];
  /** Runs an `upgrade` although it has failed before. */
  readonly isRetry?: boolean;
  /** What `upgrade` has thrown in a trial. Then no member runs it, whatever code it has later. */
  readonly failure?: string | undefined;
  /** The member's wall clock. Absent while one runs version 0.3, whose `upgrade` gets no `at`. */
  readonly date?: number | undefined;
}

/** What the ledger says that all members have. */
export interface Agreed extends LoggedRelease {
  /** The last version whose `upgrade` has failed. */
  readonly failed?: number;
  /** The fields of `state()` when this version began, or when format 7 did. */
  readonly fields?: Fields;
}

/** Something of its own that a member keeps in the ledger's snapshots. Version 0.3 skips it. */
export interface LedgerNote<T> {
  readonly saved: T;
  restored(saved: T | undefined): void;
}

/** The ledger in a snapshot. Earlier releases wrote only the first fields. */
export type SavedLedger<T> = [
  agreed: Agreed | undefined,
  timers: Scheduled[],
  offset?: number,
  note?: T,
  isUnused?: boolean,
  records?: SavedRecords,
];

/** The fields of `ApplicationMachine` that belong to the ledger. */
interface Ledger {
  readonly agreed: Agreed | undefined;
  readonly timers: Timers;
  readonly records: KeyRecords;
  readonly indexOffset: number;
  readonly isUnused: boolean;
}

/** The fields of `Agreed` that say how commands run. */
export interface Rules {
  /** These hold for every version from here on. */
  readonly format: Pick<Agreed, "format" | "seed">;
  /** This is only for a version that begins here. */
  readonly atomic: Pick<Agreed, "isAtomic">;
}

/** The rules after a proposal. `logVersion` is the last version that has run. */
export function rulesAfter(
  proposal: Omit<Proposal, "commands">,
  agreed: Agreed | undefined,
  logVersion: number,
): Rules {
  const { format, isAtomic, version } = proposal;
  const seed = agreed?.seed ?? proposal.seed;
  // The format never goes back, even if the proposal was made before a newer format began.
  const newest = format !== undefined && { format: Math.max(format, agreed?.format ?? 0) };
  return {
    format: { ...newest, ...(seed !== undefined && { seed }) },
    // A version that has run commands before the ledger began keeps its behavior (application-24).
    atomic: isAtomic && version > logVersion ? { isAtomic } : {},
  };
}

/** Encodes the ledger and the member's note as a `SavedLedger`. Both may change once it returns. */
export function encodeLedger<T>(ledger: Ledger, note: T): Iterable<Uint8Array> {
  const { agreed, timers, indexOffset, isUnused } = ledger;
  const copy = decodeState(concatBytes([...encodeChunks(note)])) as T;
  const records = ledger.records.save();
  const saved: SavedLedger<T> = [agreed, timers.all(), indexOffset, copy];
  if (records !== undefined) return encodeChunks([...saved, isUnused, records]);
  return encodeChunks(isUnused ? [...saved, true] : saved);
}
