/**
 * Decides when the next check is due, which is an entry that has all members hash their state. The
 * user's state is hashed one slice for each check, and a round covers all slices. The store is
 * hashed as a whole. Hashing costs CPU time, so the pauses grow with the work that it takes.
 */

import { type Check, differenceOf, type HashedSlice } from "../consistency/digests.ts";
import type { Cursor, Slice } from "../consistency/state-digest.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { CheckWriter } from "./check-writer.ts";

/** From a change to its check, and between two slices, at least. */
export const SLICE_MS = 200;
/** A round for which answers wait pauses only after a slice that takes longer, and for as long. */
const URGENT_SLICE_MS = 50;
/** Between two rounds through the state, and two hashes of the store, at least. */
const ROUND_MS = 2000;
/** After a digest, this many times as long passes before the next: it takes 2.5 % of the time. */
const REST = 40;
/**
 * The pause between two hashes of the store is its size divided by this rate. The duration of the
 * last hash wouldn't do: it differs between members, and includes other work.
 */
const STORE_BYTES_PER_MS = 2000;
/** A follower asks for a check after it has waited for the leader this often. */
const MISSED_MAX = 3;

export class CheckSchedule {
  readonly #machine: MemberMachine;
  readonly #writer: CheckWriter;
  #sliceAt = 0;
  #storeAt = 0;
  /** The check that `#sliceAt` was computed from. */
  #lastCheck: Check | undefined;
  /** When the store was last hashed, which `#storeAt` was computed from. */
  #hashedAt = Number.NEGATIVE_INFINITY;
  /** How often a check was due since the last one. */
  #missed = 0;
  /** The slices that are still to be compared with how they were before the last queries. */
  #unverified: Iterator<HashedSlice> | undefined;

  constructor(machine: MemberMachine, writer: CheckWriter) {
    this.#machine = machine;
    this.#writer = writer;
  }

  /** Writes the check that is due, if any, and returns when to look again. */
  look(now: number, isLeader: boolean): number {
    const { digests } = this.#machine;
    this.#pace();
    const from = now >= this.#sliceAt ? digests.next : undefined;
    const hasStore = now >= this.#storeDueAt && digests.hasStoreChanged;
    if (from !== undefined) this.#sliceAt = now + ROUND_MS;
    if (hasStore) this.#storeAt = now + ROUND_MS;
    if ((from !== undefined || hasStore) && (isLeader || this.#mayAsk(from)))
      void this.#writer.write(this.#writer.checkEntry(from, hasStore));
    if (digests.next === undefined && now >= this.#sliceAt) this.#verify(now);
    const hasSlices =
      digests.next !== undefined || this.#unverified !== undefined || this.#machine.wasAsked;
    return Math.min(
      hasSlices ? this.#sliceAt : Number.POSITIVE_INFINITY,
      digests.hasStoreChanged ? this.#storeDueAt : Number.POSITIVE_INFINITY,
    );
  }

  /**
   * Whether a follower writes the check itself. The leader doesn't know that this member has
   * skipped a digest, or has a new state.
   */
  #mayAsk(from: Cursor | undefined): boolean {
    const { digests, verdicts } = this.#machine.agreement;
    const isAwaited = verdicts.isHeld && from !== undefined && from.length > 0;
    return digests.wantsRound || isAwaited || ++this.#missed > MISSED_MAX;
  }

  get #storeDueAt(): number {
    const restMs = Math.ceil(this.#machine.store.store.sizes.snapshotBytes / STORE_BYTES_PER_MS);
    return Math.max(this.#storeAt, this.#hashedAt + restMs);
  }

  /** Sets when the next digests are due, from the time that the last ones have taken. */
  #pace(): void {
    const { checks, next, sliceMs, storeHashedAt } = this.#machine.digests;
    const last = checks.findLast(({ from }) => from !== undefined);
    if (last !== undefined && last !== this.#lastCheck) {
      this.#lastCheck = last;
      const isInRound = next !== undefined && next.length > 0;
      const restMs = Math.max(isInRound ? SLICE_MS : ROUND_MS, REST * sliceMs);
      const urgentRestMs = sliceMs > URGENT_SLICE_MS ? sliceMs : 0;
      this.#sliceAt = last.appliedAt + (isInRound && this.#setsPace ? urgentRestMs : restMs);
      this.#unverified = undefined;
      this.#missed = 0;
    }
    if (storeHashedAt !== this.#hashedAt) {
      this.#hashedAt = storeHashedAt;
      this.#storeAt = storeHashedAt + ROUND_MS;
      this.#missed = 0;
    }
  }

  /**
   * A member whose answers wait for the round asks for each slice as soon as it has hashed the one
   * before. If several members wait, only one of them does.
   */
  get #setsPace(): boolean {
    const { digests, verdicts } = this.#machine.agreement;
    return verdicts.isHeld && digests.urgentFor === this.#writer.self;
  }

  /** Hashes a slice again after queries, as a faulty query changes the state without any entry. */
  #verify(now: number): void {
    const machine = this.#machine;
    const { digests } = machine;
    if (this.#unverified === undefined) {
      if (!machine.wasAsked) return;
      machine.wasAsked = false;
      this.#unverified = digests.slices.values();
    }
    const { done, value } = this.#unverified.next();
    const rest = (ms: number): void => {
      this.#sliceAt = now + Math.max(ms, REST * digests.sliceMs);
    };
    if (done) {
      this.#unverified = undefined;
      rest(ROUND_MS);
      return;
    }
    const compare = ({ marks }: Slice): void => {
      rest(SLICE_MS);
      if (differenceOf(marks, value.marks) === undefined) return;
      // Looks again until the check is in the log, as there may be no leader now.
      machine.wasAsked = true;
      void this.#writer.write({ kind: "check", from: value.from, hasStore: false });
    };
    const slice = digests.digestInTurns(value.from);
    if (slice instanceof Promise) {
      rest(ROUND_MS);
      void slice.then(compare);
    } else compare(slice);
  }
}
