/**
 * Keeps the disk space that the next snapshot needs (space-8).
 *
 * Only a snapshot lets the log shrink, so a log that has taken that space leaves the node stuck
 * until an operator helps. That can happen on a disk of any size, if snapshots are slow or crashes
 * keep cutting them off. So when the log comes near the reserve, a snapshot begins early. When the
 * log reaches the reserve, it waits for that snapshot.
 *
 * The log waits only while a snapshot is being saved. If none can be, the entries that would shrink
 * the state must still get through.
 */

import type { LocalSnapshots } from "../machine/local-snapshots.ts";
import type { Disk } from "../ports.ts";
import type { OpenStore } from "../store/open-store.ts";
import type { Core } from "../turn/core.ts";

/** Other programs write to the volume too, so a measurement of its free space expires. */
const MEASUREMENT_MS = 1000;
const MEASUREMENTS_PER_SEGMENT = 8;

export interface ReserveOptions {
  readonly core: Pick<Core, "raft">;
  readonly disk: Pick<Disk, "freeBytes">;
  readonly store: Pick<OpenStore, "wal" | "snapshots">;
  readonly local: Pick<
    LocalSnapshots<unknown>,
    "unsavedBytes" | "lacksSpace" | "taking" | "mayTakeEarly" | "pending" | "request"
  >;
  readonly segmentBytes: number;
}

export class SnapshotReserve {
  readonly #options: ReserveOptions;
  #spareBytes = Number.POSITIVE_INFINITY;
  #expiresAt = 0;
  /** The value of `unsavedBytes` at the last measurement, and at the last failed early snapshot. */
  #measuredBytes = 0;
  #failedBytes = 0;
  /** The end of the last save for which the log has waited. */
  #heldUntil: Promise<void> | undefined;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  get local(): Pick<LocalSnapshots<unknown>, "lacksSpace" | "taking"> {
    return this.#options.local;
  }

  /** Whether the disk has an older snapshot beside the newest one. */
  get hasFallback(): boolean {
    return this.#options.store.snapshots.stored.length > 1;
  }

  /** The free space beyond the reserve. It may be negative, and is infinite if it is unknown. */
  get spareBytes(): number {
    const { core, local, segmentBytes } = this.#options;
    const grownBytes = Math.abs(local.unsavedBytes - this.#measuredBytes);
    const hasGrown = grownBytes * MEASUREMENTS_PER_SEGMENT > segmentBytes;
    if (hasGrown || core.raft.now >= this.#expiresAt) this.measure();
    return this.#spareBytes;
  }

  /**
   * No machine can say in advance how large its snapshot will be. The estimate is what the last one
   * has outside its packs, plus the entries since. The log also needs space for its next segment.
   */
  measure(): void {
    const { core, disk, store, local, segmentBytes } = this.#options;
    const { bytes = 0, table } = store.snapshots.stored.at(-1) ?? {};
    const packedBytes = table?.packs.reduce((sum, pack) => sum + pack.length, 0) ?? 0;
    const writtenBytes = store.snapshots.saving?.bytes ?? 0;
    const neededBytes = Math.max(0, bytes - packedBytes + local.unsavedBytes - writtenBytes);
    const freeBytes = disk.freeBytes?.() ?? Number.POSITIVE_INFINITY;
    this.#spareBytes = freeBytes - neededBytes - segmentBytes;
    this.#measuredBytes = local.unsavedBytes;
    this.#expiresAt = core.raft.now + MEASUREMENT_MS;
  }

  /** Called in each upkeep of the driver, and before each write to the log begins. */
  check(): void {
    const { store, local, segmentBytes } = this.#options;
    const { unsavedBytes } = local;
    if (unsavedBytes < this.#failedBytes) this.#failedBytes = 0;
    // A snapshot would free nothing of such a short log.
    if (unsavedBytes < segmentBytes / 2) return;
    const { spareBytes } = this;
    if (spareBytes > unsavedBytes / 2) return;
    const ended = store.snapshots.saving?.ended;
    if (ended === undefined) {
      const isWorthTrying = unsavedBytes >= this.#failedBytes + segmentBytes / 2;
      if (isWorthTrying && local.pending === 0) void this.takeEarly();
    } else if (spareBytes <= 0 && ended !== this.#heldUntil) {
      this.#heldUntil = ended;
      store.wal.holdUntil(ended);
    }
  }

  /** Takes a snapshot before it is due, if that is allowed. The status reports a failure. */
  async takeEarly(): Promise<void> {
    const { core, local } = this.#options;
    const { role } = core.raft;
    // The leader's snapshot will replace this state, and needs the space itself.
    const isReceiving = "incoming" in role && role.incoming !== undefined;
    if (isReceiving || !local.mayTakeEarly) return;
    await local.request("space").catch(() => {
      this.#failedBytes = local.unsavedBytes;
    });
  }
}
