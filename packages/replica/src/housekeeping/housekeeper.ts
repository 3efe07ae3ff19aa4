/**
 * Frees disk space. A file is removed as soon as nothing needs it, and not only with the next
 * snapshot, because that snapshot may need the file's space (space-1).
 *
 * On a full disk, the housekeeper also gives up what is only kept as a precaution: spare segments,
 * and the older snapshots with their log (space-2). It then retries the snapshot, which gets the
 * space before the log does, since only a snapshot lets the log shrink (space-3).
 */

import type { Index } from "@holdfast/raft";
import { assert, sometimes } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import type { LocalSnapshots } from "../machine/local-snapshots.ts";
import { type Clock, DiskError, isFull } from "../ports.ts";
import type { OpenStore } from "../store/open-store.ts";
import { isContentError } from "../store/snapshots/incoming-snapshot.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";
import type { SnapshotChunks } from "./chunks.ts";
import type { SnapshotRepair } from "./snapshot-repair.ts";

/** The longest pause between two attempts, in election timeouts. */
const BACKOFF_MAX = 16;
/** An attempt may read the whole state, so the next pause is at least this many times as long. */
const PAUSE_PER_ATTEMPT = 4;

export interface HousekeeperOptions {
  readonly core: Pick<Core, "raft" | "now" | "diskFailed" | "broken">;
  readonly clock: Clock;
  readonly store: OpenStore;
  readonly chunks: Pick<SnapshotChunks, "dropAbandoned" | "shortage">;
  readonly repair: Pick<SnapshotRepair, "checkNow">;
  readonly local: Pick<
    LocalSnapshots<unknown>,
    "lacksSpace" | "mayTakeEarly" | "taking" | "request"
  >;
}

export class Housekeeper {
  /** Whether every turn must call `check`, because space is short. */
  hasWork = false;
  readonly #options: HousekeeperOptions;
  readonly #pauses: Pauses;
  /** Ends the current pause between two attempts. */
  #retryPause: Pauses | undefined;
  #pruning: Promise<void> | undefined;
  #recovering: Promise<void> | undefined;
  /** The snapshot that was verified since the disk became full; 0 for none. */
  #verified: Index = 0;
  /** The newest snapshot at the last attempt, whether or not it could be verified. */
  #examined: Index = 0;
  /**
   * The node has started without a snapshot, so its log has everything. Any packs are from a first
   * checkpoint that a crash has cut short.
   */
  #mayHaveOrphans: boolean;
  #wasLogFull = false;
  /** See `economize`. */
  #isAsked = false;
  #isStopped = false;

  constructor(options: HousekeeperOptions) {
    const { snapshots, wal } = options.store;
    this.#options = options;
    this.#pauses = new Pauses(options.clock);
    this.#mayHaveOrphans = snapshots.stored.length === 0;
    snapshots.logStart = () => wal.start.index;
    snapshots.onSave = (ended) => {
      if (this.#recovering !== undefined) wal.holdUntil(ended);
      if (snapshots.packs.all.length > 0 || snapshots.damaged.length > 0)
        void this.#endVerification(ended);
    };
  }

  /** Called in each upkeep of the driver, so it only compares a few numbers. */
  check(): void {
    const { store, chunks } = this.#options;
    chunks.dropAbandoned();
    if (store.snapshots.hasUnneeded || this.#mayHaveOrphans) this.#pruning ??= this.#prune();
    if (this.#isShortOfSpace()) this.#recovering ??= this.#recover();
    const { isFull: isLogFull } = store.wal;
    // The log has found space, which it would use up during a long pause.
    if (this.#wasLogFull && !isLogFull) this.#retryPause?.end();
    this.#wasLogFull = isLogFull;
    this.hasWork = this.#recovering !== undefined;
  }

  /** Gives up the precautions once, as on a full disk. It is for a member that refuses writes. */
  economize(): void {
    if (this.#isStopped) return;
    this.#isAsked = true;
    // A new snapshot makes the older files unnecessary, so writers needn't sit out a long pause.
    if (this.#newest > this.#examined) this.#retryPause?.end();
    this.#recovering ??= this.#recover();
  }

  /** Resolves when the disk is idle. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pauses.end();
    this.#retryPause?.end();
    await Promise.all([this.#pruning, this.#recovering]);
  }

  /** A new checkpoint with sound packs has repaired what the next start was to find (cache-6). */
  async #endVerification(saved: Promise<void>): Promise<void> {
    const { snapshots } = this.#options.store;
    const before = snapshots.stored.at(-1);
    await saved;
    const newest = snapshots.stored.at(-1);
    const isNew = newest !== undefined && newest.meta.index > (before?.meta.index ?? 0);
    if (isNew && snapshots.packs.areSoundIn(newest)) await snapshots.reader.cancelVerification();
  }

  get #newest(): Index {
    return this.#options.store.snapshots.newest()?.index ?? 0;
  }

  #isShortOfSpace(): boolean {
    const { store, local, chunks } = this.#options;
    return this.#isAsked || store.wal.isFull || local.lacksSpace || chunks.shortage !== undefined;
  }

  async #prune(): Promise<void> {
    const { core, store } = this.#options;
    try {
      const { snapshots } = store;
      if (this.#mayHaveOrphans) await snapshots.packs.removeUnlisted(() => snapshots.stored);
      this.#mayHaveOrphans = false;
      await snapshots.dropOld();
    } catch (error) {
      // On some file systems even a removal needs space.
      if (isFull(error)) await this.#pauses.wait(core.raft.config.electionTimeoutMs, undefined);
      else core.diskFailed("removing old snapshots", error);
    }
    this.#pruning = undefined;
  }

  async #recover(): Promise<void> {
    const { core, store, local } = this.#options;
    const { electionTimeoutMs } = core.raft.config;
    const backoff = new Backoff(core, electionTimeoutMs, BACKOFF_MAX * electionTimeoutMs);
    store.wal.economize(() => (store.snapshots.has(this.#verified) ? this.#verified : 0), {
      isWaiting: () => this.#needsSnapshot(false),
      goFirst: () => this.#takeBeforeLog(),
    });
    try {
      assert(this.#verified === 0, "housekeeper: trusts a check from an earlier shortage");
      for (let attemptMs = 0; !this.#isStopped && this.#isShortOfSpace(); ) {
        this.#isAsked = false;
        const wasLogFull = store.wal.isFull;
        const pause = new Pauses(this.#options.clock);
        this.#retryPause = pause;
        await this.#giveUpFallback(pause);
        // Otherwise one slow reader of a backup would stop all writes for as long as it takes.
        if (store.wal.isFull && local.lacksSpace) store.snapshots.releaseGivenUp();
        await pause.wait(Math.max(backoff.next(), PAUSE_PER_ATTEMPT * attemptMs), undefined);
        const began = core.now();
        const reason = local.lacksSpace ? "space-retry" : "space";
        if (this.#needsSnapshot(wasLogFull)) await local.request(reason).catch(() => {});
        attemptMs = core.now() - began;
        // If the newest snapshot has all that is applied, no other one can make space for the log.
        const isStuck = wasLogFull && store.snapshots.newest()?.index === this.#verified;
        if (isStuck && store.wal.isFull) store.snapshots.releaseGivenUp();
      }
    } catch (error) {
      core.broken(error);
    }
    store.wal.economize(undefined);
    this.#verified = 0;
    this.#recovering = undefined;
  }

  async #takeBeforeLog(): Promise<void> {
    const { core, local } = this.#options;
    const pause = (): Promise<void> =>
      this.#pauses.wait(core.raft.config.electionTimeoutMs, undefined);
    // An attempt that is under way may have failed before the space was there.
    while (!this.#isStopped && local.taking !== undefined) await pause();
    // Once the snapshot has begun, it holds the log itself. One that can't begin must not.
    if (this.#needsSnapshot(false))
      await Promise.race([local.request("space-retry").catch(() => {}), pause()]);
  }

  #needsSnapshot(wasLogFull: boolean): boolean {
    const { core, local } = this.#options;
    const { role } = core.raft;
    // The leader's snapshot will replace this state, and needs the space itself.
    if (this.#isStopped || ("incoming" in role && role.incoming !== undefined)) return false;
    return local.lacksSpace || (wasLogFull && local.mayTakeEarly);
  }

  /** From then on the newest snapshot is the only copy on this disk, so it is read first. */
  async #giveUpFallback(pause: Pauses): Promise<void> {
    const { store, local } = this.#options;
    const { snapshots, wal } = store;
    const index = this.#newest;
    this.#examined = index;
    if (index === this.#verified) return;
    const isSound = this.#isSound(index);
    // Under load, the log would grow by more than this frees, during the check or the pause.
    if (local.lacksSpace) wal.holdUntil(isSound);
    if (!(await isSound)) return;
    sometimes("space: the older snapshots and their log are given up");
    this.#verified = index;
    snapshots.giveUpBefore(index);
    this.#pruning ??= this.#prune();
    await this.#pruning;
    void wal.trim().then(() => {
      if (local.lacksSpace) pause.end();
    });
  }

  async #isSound(index: Index): Promise<boolean> {
    const { store, repair } = this.#options;
    try {
      for await (const _chunk of store.snapshots.stream(index, true)) {
        // A snapshot that was removed meanwhile takes its space for as long as it is open.
        if (this.#isStopped || !store.snapshots.has(index)) return false;
      }
      return !this.#isStopped && store.snapshots.has(index);
    } catch (error) {
      const isUnreadable = isContentError(error) || error instanceof DiskError;
      if (!isUnreadable && store.snapshots.has(index)) throw error;
      await repair.checkNow(index);
      return false;
    }
  }
}
