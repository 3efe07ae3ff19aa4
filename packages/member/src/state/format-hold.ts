/**
 * Holds cluster format 8 back while the state has a value that can't be stored (formats-6).
 *
 * Before that format, an atomic command may store a `Buffer` or an instance of a class. From then
 * on such a command fails, and the cluster can't go back. No snapshot has such a value, so the
 * journal finds each of them when its command runs, in the replay or later.
 */

import { type ApplicationMachine, ATOMIC_FORMAT } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import type { MemberReplica } from "../basics/member-replica.ts";
import type { Agreement } from "../consistency/agreement.ts";

/** The pause between two searches is at least this long, and this many times as long as one. */
const REST_MS = 500;
const REST_PER_WORK = 20;

export class FormatHold {
  readonly #application: ApplicationMachine;
  readonly #agreement: Agreement;
  readonly #clock: Clock;
  readonly #replica: () => MemberReplica | undefined;
  /** The search that is running, the time that it has taken, and the changes before it. */
  #search: Generator<void, void> | undefined;
  #workMs = 0;
  #changes = -1;
  #restedAt = 0;

  constructor(
    application: ApplicationMachine,
    agreement: Agreement,
    clock: Clock,
    replica: () => MemberReplica | undefined,
  ) {
    this.#application = application;
    this.#agreement = agreement;
    this.#clock = clock;
    this.#replica = replica;
  }

  /** Why the format waits, as the predicate of a sentence for the status. */
  get reason(): string | undefined {
    const flaw = this.#application.current.knownFlaw;
    if (flaw === undefined || this.#replica()?.formatAwaits.length === 0) return undefined;
    const remedy = "let a command replace it, and make sure that none stores such a value again";
    return `can't use all features of its release of Holdfast yet, as ${flaw.message}: ${remedy}`;
  }

  /** Whether the log may still have such a command that this process hasn't run. */
  get isUndecided(): boolean {
    const { verdicts, digests } = this.#agreement;
    if (this.#application.version === 0 || verdicts.hasCaughtUp) return false;
    return (this.#replica()?.coreStatus().applied ?? 0) < digests.liveAfter;
  }

  /** `stored` is the format of the directory. Only one of format 7 can have atomic commands. */
  holds(stored: number): boolean {
    const { knownFlaw } = this.#application.current;
    return knownFlaw !== undefined || (stored === ATOMIC_FORMAT && this.isUndecided);
  }

  /**
   * Takes a step of the search for a value that commands may have removed. Returns when to go on.
   */
  look(now: number): number {
    const { changes } = this.#agreement.digests;
    if (this.#search === undefined) {
      if (changes === this.#changes || this.reason === undefined) return Number.POSITIVE_INFINITY;
      if (now < this.#restedAt) return this.#restedAt;
      [this.#changes, this.#workMs] = [changes, 0];
      this.#search = this.#application.current.reviewFlaw();
    }
    const { done } = this.#search.next();
    const end = this.#clock.now();
    this.#workMs += end - now;
    if (done) {
      this.#search = undefined;
      this.#restedAt = end + Math.max(REST_MS, REST_PER_WORK * this.#workMs);
    }
    return end + 1;
  }
}
