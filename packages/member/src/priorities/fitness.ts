/** Whether this member would make a good leader, as far as only it can know. */

import type { Index, NodeId } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import type { CoreStatus } from "@holdfast/replica/internal";
import type { MemberMachine } from "../state/member-machine.ts";

/** What a member says to a leader that considers handing over to it. */
export interface FitnessReport {
  /** Why it shouldn't lead now, as the predicate of a sentence. */
  readonly flaw: string | undefined;
  /** Time since its start, its last pause, or the last flaw of its disk or its state. */
  readonly fitForMs: number;
  readonly applied: Index;
  /** The other members that it is connected to. */
  readonly reaches: readonly NodeId[];
}

/** The flaw of a member whose state differs. */
export const DIFFERING = "differs from other members";

/** The share of an election timeout that a write may take. A transfer waits for two writes. */
const WRITE_SHARE = 0.25;
/** The share of an election timeout by which a timer may be late. */
const PAUSE_SHARE = 0.5;

export class Fitness {
  readonly #replica: Pick<
    Replica<unknown>,
    "reaches" | "releases" | "space" | "standing" | "status"
  >;
  readonly #machine: Pick<MemberMachine, "problems">;
  readonly #clock: Clock;
  #fitSince: number;
  #dueAt: number;

  constructor(replica: Replica<unknown>, machine: MemberMachine, clock: Clock) {
    this.#replica = replica;
    this.#machine = machine;
    this.#clock = clock;
    this.#fitSince = clock.now();
    this.#dueAt = this.#fitSince;
  }

  /** Call this again after `againMs`. A much later call means that the process was paused. */
  sample(status: CoreStatus, againMs: number): void {
    this.#flawIn(status);
    this.#dueAt = this.#clock.now() + againMs;
  }

  report(): FitnessReport {
    const replica = this.#replica;
    const status = replica.status();
    // Trouble counts only while it lasts: at each failover, all members have some.
    const flaw = this.#flawIn(status) ?? status.trouble;
    const reaches = [...replica.releases.keys()].filter((id) => replica.reaches(id));
    return { flaw, fitForMs: this.#clock.now() - this.#fitSince, applied: status.applied, reaches };
  }

  /** A flaw also restarts the time for which this member has been fit. */
  #flawIn(status: CoreStatus): string | undefined {
    const flaw = this.#lastingFlaw(status);
    if (flaw !== undefined) this.#fitSince = this.#clock.now();
    return flaw;
  }

  /** Not `snapshotFailure`: it outlasts its cause until the next snapshot, which may never come. */
  #lastingFlaw({ isDiskFull, diskWaitMs }: CoreStatus): string | undefined {
    const { electionTimeoutMs } = this.#replica.standing;
    if (isDiskFull) return "has no space left on its disk";
    // The log's current segment is preallocated, so its writes succeed for a while on a full disk.
    if (this.#replica.space.reserve.spareBytes < 0) return "has too little space on its disk";
    if (diskWaitMs > WRITE_SHARE * electionTimeoutMs) return "has a slow disk";
    if (this.#clock.now() > this.#dueAt + PAUSE_SHARE * electionTimeoutMs) return "was paused";
    // Their texts may quote the application's data.
    const { problems } = this.#machine;
    if (problems.some(({ isDifference }) => isDifference)) return DIFFERING;
    return problems.some(({ isTrouble }) => isTrouble) ? "is checking its state" : undefined;
  }
}
