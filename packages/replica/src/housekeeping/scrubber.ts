/**
 * Reads the files of a running replica slowly, again and again. So damage is found while the state
 * in memory can still make up for it, not at the next start (fault:bit-rot).
 */

import { sometimes } from "@holdfast/raft";
import { type Clock, type Disk, isFull } from "../ports.ts";
import { IDENTITY_NAME } from "../store/identity.ts";
import { decodeIdentity } from "../store/identity-bytes.ts";
import type { OpenStore } from "../store/open-store.ts";
import type { Segment } from "../store/wal/segments.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";
import { damageIn, type Pace } from "./paced-file.ts";
import type { SnapshotRepair } from "./snapshot-repair.ts";
import { verifySegment } from "./verify-segment.ts";

/** About 1 MiB per second, with one read in flight. */
const BYTES_PER_MS = 1024;

export interface ScrubOptions {
  readonly core: Pick<Core, "diskFailed">;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly store: OpenStore;
  readonly repair: Pick<SnapshotRepair, "start" | "check" | "checkPack" | "renew">;
  /** Pause before each pass over the files, in ms; 0 for no passes. */
  readonly scrubEveryMs: number;
}

export class Scrubber {
  /** The last damage that was found in the log or the identity, at the start or since. */
  damage: Error | undefined;
  readonly #options: ScrubOptions;
  readonly #pauses: Pauses;
  #running: Promise<void> | undefined;
  #isStopped = false;

  readonly #pace: Pace = async (bytes) => {
    await this.#pauses.wait(Math.ceil(bytes / BYTES_PER_MS), undefined);
    return !this.#isStopped;
  };

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#pauses = new Pauses(options.clock);
    this.damage = options.store.covered;
  }

  start(): void {
    this.#options.repair.start();
    if (this.#options.scrubEveryMs > 0) this.#running = this.#run();
  }

  /**
   * After a new segment, which has the hard state, and a snapshot of all entries before it, a start
   * no longer needs the damaged one: see `salvageLog`. Rejects like `Wal.append`.
   */
  async replace(segment: Segment, damage: Error): Promise<void> {
    const { store, repair } = this.#options;
    this.damage = damage;
    await store.wal.markDamaged(segment);
    repair.renew(store.wal.lastIndex);
  }

  /** Resolves when the disk is idle. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pauses.end();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { core, scrubEveryMs } = this.#options;
    while (!this.#isStopped) {
      // The start has just read everything.
      await this.#pauses.wait(scrubEveryMs, undefined);
      try {
        await this.#pass();
      } catch (error) {
        // On a full disk the next pass tries again.
        if (!isFull(error)) return core.diskFailed("replacing a damaged file", error);
      }
    }
  }

  async #pass(): Promise<void> {
    const { store, repair } = this.#options;
    for (const stored of store.snapshots.stored.toReversed()) {
      if (!this.#isStopped) await repair.check(stored, this.#pace);
    }
    for (const pack of store.snapshots.packs.all) await repair.checkPack(pack, this.#pace);
    for (const segment of [...store.wal.segments]) {
      if (!this.#isStopped && !segment.isDamaged) await this.#checkSegment(segment);
    }
    if (!this.#isStopped) await this.#checkIdentity();
  }

  async #checkSegment(segment: Segment): Promise<void> {
    const { disk, store } = this.#options;
    const { wal, identity } = store;
    const { name, usedBytes } = segment;
    const error = await damageIn(disk, name, this.#pace, (file) =>
      verifySegment(file, identity.directory, usedBytes),
    );
    // An obsolete segment may have been removed or reused meanwhile.
    if (error === undefined || this.#isStopped || !wal.segments.includes(segment)) return;
    sometimes("scrub: a damaged segment is found");
    await this.replace(segment, error);
  }

  async #checkIdentity(): Promise<void> {
    const { disk, store } = this.#options;
    // Until the node has a cluster, the file may be being written.
    if (store.identity.founding === undefined) return;
    const error = await damageIn(disk, IDENTITY_NAME, this.#pace, async (file) =>
      decodeIdentity(file.name, await file.read(0, file.size)),
    );
    if (error === undefined || this.#isStopped) return;
    sometimes("scrub: a damaged identity is found");
    this.damage = error;
    await store.identity.rewrite();
  }
}
