/** Whether this member would make a good leader, as far as only it can know. */

import type { Index, NodeId } from "@holdfast/raft";
import type { Clock, CoreStatus, Replica } from "@holdfast/replica";
import { type Condition, type Health, isDifference, leadershipWith } from "../health/health.ts";
import { type LoopDelay, NOTICEABLE_MS } from "../health/loop-delay.ts";
import type { Leadership } from "./report.ts";

/** What a member says to a leader that considers handing over to it. */
export interface FitnessReport {
  /** Why it shouldn't lead now, as the predicate of a sentence. */
  readonly flaw: string | undefined;
  /** Time since its start, its last pause, or the last flaw of its disk or its state. */
  readonly fitForMs: number;
  /** See `LoopDelay`. */
  readonly delayMs?: number;
  readonly applied: Index;
  /** The other members that it is connected to. */
  readonly reaches: readonly NodeId[];
}

interface Handicap {
  readonly since: number;
  /** What a healthy voter has instead. */
  readonly cure: string;
  /** Writes stop if this leader stays, so it goes even if its successor won't reach all members. */
  readonly stopsWrites?: true;
}

/** The flaw of a member whose state differs. */
export const DIFFERING = "differs from other members";

/** The share of an election timeout by which a timer may be late. */
const PAUSE_SHARE = 0.5;

export class Fitness {
  /** As of the last sample. With `resigns`, any healthy voter would be a better leader. */
  leadership: Leadership = "fit";
  readonly #replica: Replica<unknown>;
  readonly #health: Health;
  readonly #clock: Clock;
  #fitSince: number;
  #dueAt: number;
  /** Undefined unless the disk is short of space. */
  #shortSince: number | undefined;

  constructor(replica: Replica<unknown>, health: Health, clock: Clock) {
    this.#replica = replica;
    this.#health = health;
    this.#clock = clock;
    this.#fitSince = clock.now();
    this.#dueAt = this.#fitSince;
  }

  get loop(): LoopDelay {
    return this.#health.loop;
  }

  /** Why the callers on other members would be better off with another leader, if they would. */
  get handicap(): Handicap | undefined {
    const { loop, disk } = this.#health;
    // Once the log is full too, all writes would pause until the others have held an election.
    if (this.#shortSince !== undefined)
      return { since: this.#shortSince, cure: "more disk space", stopsWrites: true };
    if (loop.slowSince !== undefined) return { since: loop.slowSince, cure: "a faster event loop" };
    if (disk.slowSince !== undefined) return { since: disk.slowSince, cure: "a faster disk" };
    return undefined;
  }

  /**
   * Returns when to call this again, in about `againMs`. A later call means that the process is
   * slow, and a much later one that it was paused.
   */
  sample(status: CoreStatus, againMs: number): number {
    const now = this.#clock.now();
    // A member that is alone holds up no other process.
    const hasPeers = this.#replica.releases.size > 0;
    if (now >= this.#dueAt) {
      this.loop.note(hasPeers ? now - this.#dueAt : 0, this.#dueAt, now);
      // On a busy event loop, even a fast disk seems to answer late.
      const waitMs = hasPeers && !this.loop.isNoticeable ? status.diskWaitMs : 0;
      this.#health.disk.note(waitMs, this.#dueAt, now);
    }
    const conditions = this.#health.sample(status);
    const isShort = conditions.some(({ code }) => code === "disk-low");
    this.#shortSince = isShort ? (this.#shortSince ?? now) : undefined;
    this.#flawIn(conditions);
    if (now >= this.#dueAt || this.#dueAt > now + 2 * againMs)
      this.#dueAt = now + this.loop.vary(againMs);
    return this.#dueAt;
  }

  report(): FitnessReport {
    const replica = this.#replica;
    const status = replica.status();
    const flaw = this.#flawIn(this.#health.conditions(status));
    const reaches = [...replica.releases.keys()].filter((id) => replica.reaches(id));
    const fitForMs = this.#clock.now() - this.#fitSince;
    return { flaw, fitForMs, delayMs: this.loop.typicalMs, applied: status.applied, reaches };
  }

  /** Also restarts the time for which this member has been fit, unless it only has to wait. */
  #flawIn(conditions: readonly Condition[]): string | undefined {
    const now = this.#clock.now();
    const flaws = conditions.filter((one) => !["fit", "yields"].includes(leadershipWith(one)));
    const lasting = flaws.find((one) => leadershipWith(one) !== "waits");
    if (flaws.some((one) => leadershipWith(one) === "resigns")) this.leadership = "resigns";
    else if (lasting !== undefined || this.loop.isNoticeable || this.#health.disk.isNoticeable)
      this.leadership = "unfit";
    else this.leadership = this.loop.typicalMs < NOTICEABLE_MS ? "fit" : "pauses";
    const wasPaused = now > this.#dueAt + PAUSE_SHARE * this.#replica.standing.electionTimeoutMs;
    if (lasting === undefined && !wasPaused) return flaws[0]?.text;
    this.#fitSince = now;
    // No other flaw may hide a difference from the leader, and its text may quote the user's data.
    if (flaws.some(isDifference)) return DIFFERING;
    if (lasting?.code === "checking-state") return "is checking its state";
    return lasting?.text ?? "was paused";
  }
}
