/**
 * Finds damaged snapshots while the replica runs, and replaces them by a new one from the state
 * machine (fault:bit-rot, E16).
 */

import type { Index } from "@holdfast/raft";
import { sometimes } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import type { Clock, Disk } from "../ports.ts";
import { verifyPack } from "../store/packs/checkpoint.ts";
import { type Pack, packName } from "../store/packs/pack.ts";
import { type ClusterIdentity, SLICE_BYTES, verifyImage } from "../store/snapshots/image.ts";
import type { SnapshotStore } from "../store/snapshots/snapshot-store.ts";
import type { Stored } from "../store/snapshots/stored.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";
import { damageIn, type Pace } from "./paced-file.ts";

/** The longest pause between two new snapshots, in election timeouts. */
const BACKOFF_MAX = 256;

export interface RepairOptions {
  readonly core: Pick<Core, "raft" | "broken">;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly identity: ClusterIdentity;
  readonly store: SnapshotStore;
  /** Takes a snapshot of everything applied, unless the store has one. */
  readonly take: () => Promise<unknown>;
}

export class SnapshotRepair {
  readonly #options: RepairOptions;
  readonly #pauses: Pauses;
  /** A disk that damages every file must not be filled with them. */
  readonly #backoff: Backoff;
  readonly #checks = new Map<Index, Promise<void>>();
  /** A sound snapshot must reach this index; 0 if none is needed. */
  #needed: Index = 0;
  #isRenewing = false;
  #isStopped = false;

  constructor(options: RepairOptions) {
    const { electionTimeoutMs } = options.core.raft.config;
    this.#options = options;
    this.#pauses = new Pauses(options.clock);
    this.#backoff = new Backoff(options.clock, electionTimeoutMs, BACKOFF_MAX * electionTimeoutMs);
  }

  /** The state machine has its state. A snapshot that it got with patches is replaced (packs-6). */
  start(): void {
    const { store, core } = this.#options;
    const stored = store.stored.at(-1);
    store.reader.onDamage((pack, error) => {
      if (this.#isStopped) return;
      this.#packDamaged(pack, error);
    });
    if (stored?.patched === undefined) return;
    const { packs, error } = stored.patched;
    store.markDamaged(stored, error);
    for (const pack of packs) store.markPackDamaged(pack, error);
    this.renew(core.raft.applied);
  }

  /** Checks a snapshot at full speed, because it is needed now. Never rejects. */
  checkNow(index: Index): Promise<void> {
    const { store, core } = this.#options;
    const stored = store.stored.find(({ meta }) => meta.index === index);
    if (stored === undefined || this.#isStopped) return Promise.resolve();
    const check =
      this.#checks.get(index) ??
      this.#checkWhole(stored)
        .catch((error: unknown) => core.broken(error))
        .finally(() => this.#checks.delete(index));
    this.#checks.set(index, check);
    return check;
  }

  async #checkWhole(stored: Stored): Promise<void> {
    const { core, store } = this.#options;
    // It lists a pack with a lost value, which the next checkpoint may no longer need (cache-7).
    if (!store.packs.areSoundIn(stored)) return this.renew(core.raft.applied);
    const pace: Pace = async () => !this.#isStopped;
    await this.check(stored, pace);
    for (const pack of stored.table?.packs ?? []) await this.checkPack(pack, pace);
  }

  /** Reads every byte of a pack. The next checkpoint saves the rows of a damaged one again. */
  async checkPack(pack: Pack, pace: Pace): Promise<void> {
    const { disk, store } = this.#options;
    const isUsed = (): boolean => !this.#isStopped && store.packs.isSound(pack);
    if (!isUsed()) return;
    const error = await damageIn(
      disk,
      packName(pack.id),
      async (bytes) => (await pace(bytes)) && isUsed(),
      (file) => verifyPack(file, pack),
    );
    if (error !== undefined && isUsed()) this.#packDamaged(pack, error);
  }

  /** The pack may be one of the leader's snapshot, which the state machine is still reading. */
  #packDamaged(pack: Pack, error: Error): void {
    const { applied, snapshot } = this.#options.core.raft;
    this.#options.store.markPackDamaged(pack, error);
    this.renew(Math.max(applied, snapshot?.index ?? 0));
  }

  /** Reads a snapshot's own file. A damaged one is no longer used, and is replaced. */
  async check(stored: Stored, pace: Pace): Promise<void> {
    const { core, disk, store, identity } = this.#options;
    const isStored = (): boolean => !this.#isStopped && store.stored.includes(stored);
    // It can't be replaced before the state machine has it. Restoring it checks it anyway.
    if (stored.meta.index > core.raft.applied || !isStored()) return;
    const error = await damageIn(
      disk,
      stored.name,
      async (bytes) => (await pace(bytes)) && isStored(),
      (file) => verifyImage(file, identity, SLICE_BYTES),
    );
    if (!isStored()) return;
    if (error === undefined) {
      if (this.#needed === 0 && stored === store.stored.at(-1)) this.#backoff.reset();
      return;
    }
    sometimes("snapshots: a damaged one is found while the node runs");
    store.markDamaged(stored, error);
    this.renew(core.raft.applied);
  }

  /** Saves a snapshot once `index` is applied, unless a sound one covers it. */
  renew(index: Index): void {
    this.#needed = Math.max(this.#needed, index);
    if (!this.#isRenewing) void this.#renew();
  }

  /** Resolves when the disk is idle. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pauses.end();
    await Promise.all(this.#checks.values());
  }

  async #renew(): Promise<void> {
    const { core, store, take } = this.#options;
    const { raft } = core;
    const newest = (): Index => store.newest()?.index ?? 0;
    // Entries that were not committed may have been removed since.
    const goal = (): Index => Math.min(this.#needed, raft.log.lastIndex);
    const isNeeded = (): boolean => goal() > newest();
    this.#isRenewing = true;
    while (!this.#isStopped && isNeeded()) {
      // A snapshot for peers can't wait: without them the goal may never be committed.
      const peersNeed = Math.max(raft.snapshot?.index ?? 0, raft.log.unreadable);
      if (raft.applied < goal() && newest() >= peersNeed) {
        await this.#pauses.wait(raft.config.electionTimeoutMs, undefined);
        continue;
      }
      // `status().snapshotFailure` reports why it failed.
      await take().catch(() => {});
      if (!isNeeded()) this.#needed = 0;
      await this.#pauses.wait(this.#backoff.next(), undefined);
    }
    this.#needed = 0;
    this.#isRenewing = false;
  }
}
