/**
 * Decides when a node takes an automatic snapshot (§7). The state machine pauses while its state is
 * read, so the nodes of a cluster take turns.
 */

import type { Index } from "@holdfast/raft";
import type { LogLimit, MachineHooks } from "./machine-hooks.ts";

export interface SnapshotPolicy {
  /** Applied entries between automatic snapshots; 0 turns this trigger off. */
  readonly everyEntries: number;
  /** Bytes of applied entries between automatic snapshots; 0 turns this trigger off. */
  readonly everyBytes: number;
}

/** What the schedule asks about the node. All of it may change. */
export interface ScheduleInputs {
  readonly machine: MachineHooks;
  rank(): Rank;
  /** The size of the newest snapshot, 0 if there is none. */
  newestBytes(): number;
  /** Whether a follower still needs the log that the next snapshot would drop. */
  hasLateFollower(): boolean;
}

/** What an entry takes in memory besides `entryBytes` unless it is packed, as after a start. */
const UNPACKED_BYTES = 112;
/** The limit of the machine is read again after this much of the log. */
const LIMIT_STEP_BYTES = 256 << 10;
/** Saving a state of this size takes so little that it isn't put off. */
const SMALL_BYTES = 1 << 20;

/** The position of a node among the voters, from 0. */
export interface Rank {
  readonly place: number;
  readonly voters: number;
}

/**
 * Each node takes a snapshot every `everyEntries` entries, at indexes of its own, and the indexes
 * of all nodes are spread evenly. They follow from the node's place among the voters, so nodes need
 * not talk about them, and a restart doesn't change them.
 *
 * A large state skips its turn until as many bytes of entries have followed its last snapshot
 * (thesis §5.1.2). Otherwise it would be saved again and again for a few changes, and commands
 * would wait each time. The other triggers wait for that too (machine-9).
 */
export class SnapshotSchedule {
  readonly #policy: SnapshotPolicy;
  readonly #inputs: ScheduleInputs;
  #entriesLeft = 0;
  #bytesLeft = 0;
  /** The entries since the last snapshot, and their bytes. */
  #entries = 0;
  #bytes = 0;
  /** The length of the current interval, as a share of a whole one. */
  #share = 1;
  /** The limit of the machine isn't reached below this size. */
  #limitBytes = 0;

  constructor(policy: SnapshotPolicy, inputs: ScheduleInputs) {
    this.#policy = policy;
    this.#inputs = inputs;
  }

  /** Why a snapshot is due; undefined if none is. A machine may defer only an `interval`. */
  get due(): "interval" | "log-limit" | undefined {
    const { logLimit } = this.#inputs.machine;
    const entriesMax = logLimit?.entriesMax ?? Number.POSITIVE_INFINITY;
    const isItsTurn = this.#bytesLeft <= 0 || this.#entries >= entriesMax * this.#share;
    const isDue = (isItsTurn || this.#hasIntervalEnded(logLimit)) && !this.#isStateLarger();
    if (!isDue) return undefined;
    // A turn may come right after a start, so only a whole interval counts as the limit. If
    // `everyBytes` is 0, nothing else bounds the log, and no snapshot may be deferred.
    const isAtLimit = this.#bytes >= this.#policy.everyBytes || this.#entries >= entriesMax;
    return isAtLimit ? "log-limit" : "interval";
  }

  #isStateLarger(): boolean {
    const rewrittenBytes = this.#inputs.machine.rewrittenBytes?.() ?? this.#inputs.newestBytes();
    if (rewrittenBytes <= SMALL_BYTES) return false;
    // A node shortens an interval to find its turn. Less than half of one would write too much.
    return this.#bytes < (rewrittenBytes * (1 + this.#share)) / 2;
  }

  #hasIntervalEnded(logLimit: LogLimit | undefined): boolean {
    if (this.#entriesLeft <= 0) return true;
    // A late follower would get a snapshot instead, whose short history ends its watches.
    return logLimit !== undefined && this.#exceeds(logLimit) && !this.#inputs.hasLateFollower();
  }

  /** Counts an applied entry of this size. */
  count(bytes: number): void {
    this.#entriesLeft--;
    this.#bytesLeft -= bytes;
    this.#entries++;
    this.#bytes += bytes;
    if (this.#entriesLeft > 0) return;
    const stateBytes = this.#inputs.newestBytes();
    const isTooSoon = stateBytes > SMALL_BYTES && this.#bytes < stateBytes;
    if (isTooSoon) this.#entriesLeft += this.#policy.everyEntries;
  }

  /**
   * Starts counting from a snapshot at `index`, or from 0 if there is none. `isLocal` says that
   * this node has taken it.
   */
  restart(index: Index, isLocal: boolean): void {
    const { everyEntries } = this.#policy;
    const { place, voters } = this.#inputs.rank();
    const ahead = Math.floor((everyEntries * place) / voters);
    const left = everyEntries - ((index + ahead) % everyEntries);
    this.#entriesLeft = everyEntries === 0 ? Number.POSITIVE_INFINITY : left;
    // There are no byte positions that all nodes know. If a node counted a full interval from
    // another node's snapshot, both would always be due together, so its first interval is shorter.
    const part = everyEntries === 0 ? 1 - place / voters : left / everyEntries;
    this.#begin(isLocal ? 1 : part, 0);
  }

  /** Schedules the next snapshot; the one that was due is taken now, at `index`. */
  next(index: Index): void {
    if (this.#entriesLeft <= 0) {
      this.restart(index, false);
      return;
    }
    const { everyEntries, everyBytes } = this.#policy;
    this.#entriesLeft = everyEntries === 0 ? Number.POSITIVE_INFINITY : everyEntries;
    // Carry over at most half an interval of delay, so that delays don't add up.
    this.#begin(1, Math.min(Math.max(-this.#bytesLeft, 0), everyBytes / 2));
  }

  #begin(share: number, lateBytes: number): void {
    const { everyBytes } = this.#policy;
    this.#bytesLeft = everyBytes === 0 ? Number.POSITIVE_INFINITY : everyBytes * share - lateBytes;
    this.#share = share;
    this.#entries = 0;
    this.#bytes = 0;
    this.#limitBytes = 0;
  }

  #exceeds(limit: LogLimit): boolean {
    const bytes = this.#bytes + this.#entries * UNPACKED_BYTES;
    if (bytes < this.#limitBytes) return false;
    const bytesMax = limit.bytesMax(this.#inputs.newestBytes()) * this.#share;
    this.#limitBytes = Math.min(bytesMax, bytes + LIMIT_STEP_BYTES);
    return bytes >= bytesMax;
  }
}
