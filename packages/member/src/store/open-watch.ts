/** A watch that a caller has open on this member. It checks the permission for each read. */

import type {
  Refusal,
  Store,
  StoreErrorCode,
  Watch,
  WatchBatch,
  WatchEvent,
  WatchRequest,
} from "@holdfast/kv";
import type { Turns } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import type { Identity } from "../calls/call-context.ts";
import type { AuthChanges } from "../state/auth-changes.ts";
import { rejectUnreadable } from "../state/disk-values.ts";

/** The history that the watch needs is compacted, or was lost in a restore or an adoption. */
export interface Overtaken {
  readonly compactedRevision: number;
}

interface WatchParts {
  readonly store: Store;
  readonly turns: Turns;
  readonly authChanges: AuthChanges;
}

export class OpenWatch {
  readonly request: WatchRequest;
  /** Events that it has been given. */
  events = 0;
  readonly #store: Store;
  readonly #turns: Turns;
  readonly #watch: Watch;
  readonly #identity: Identity;
  readonly #authChanges: AuthChanges;
  /** Everything up to this revision has been looked at. */
  #revision: number;
  /** All changes have been read. The store says when there are more. */
  isWaiting = false;
  /** Set while its next events wait for the disk: see `WatchBatch`. */
  arrival: Promise<void> | undefined;
  /** Called when there may be something to read. It may only schedule that. */
  onWake: () => void = () => {};

  constructor(
    { store, turns, authChanges }: WatchParts,
    request: WatchRequest,
    identity: Identity,
  ) {
    const { startRevision = 0 } = request;
    this.request = request;
    this.#store = store;
    this.#turns = turns;
    this.#revision = startRevision > 0 ? startRevision - 1 : store.revision;
    this.#watch = store.watch(request, this.wake);
    this.#identity = identity;
    this.#authChanges = authChanges;
    authChanges.listeners.add(this.wake);
  }

  /** Ends the wait for a change, or the next one. */
  readonly wake = (): void => {
    this.isWaiting = false;
    this.onWake();
  };

  /** Why the caller may not read these keys now. */
  get refusal(): StoreErrorCode | undefined {
    const { auth } = this.#store;
    return auth.isEnabled
      ? auth.whyNoAccess(this.#identity.caller, "read", this.request)
      : undefined;
  }

  /** The number of revisions that it hasn't looked at yet. */
  get behind(): number {
    return this.isWaiting ? 0 : Math.max(0, this.#store.revision - this.#revision);
  }

  /**
   * Reads the next events. There may be none. Other watches get the same objects. Rejects with
   * `NotDone` if a value can't be read.
   */
  read(): Promise<WatchBatch | Overtaken | Refusal> {
    const read = (): Promise<WatchBatch | Overtaken | Refusal> =>
      this.#turns.run(() => this.readNow());
    return this.arrival?.then(read, rejectUnreadable) ?? read();
  }

  /** Like `read`, for a caller that takes turns and waits for `arrival` itself. */
  readNow(): WatchBatch | Overtaken | Refusal {
    const error = this.refusal;
    if (error !== undefined) return { kind: "refused", error };
    const batch = this.#watch.readShared();
    this.isWaiting = "events" in batch && !batch.hasMore;
    this.arrival = "events" in batch ? batch.arrival : undefined;
    if ("error" in batch) {
      // A client of etcd must not take the watch up again within the history that was undone.
      const from = this.#watch.isUndone ? this.#store.revision : (this.request.startRevision ?? 0);
      return { compactedRevision: this.#store.watchableFrom(from) };
    }
    this.events += batch.events.length;
    this.#revision = batch.revision;
    return batch;
  }

  /** See `Watch.preview`. */
  preview(revision: number): Iterable<readonly WatchEvent[]> {
    return this.#watch.preview(revision);
  }

  /** The revision of the next change to read; Infinity if there is none. */
  get nextChange(): number {
    return this.#watch.nextChange;
  }

  /** While it is muted, changes don't wake it. Unread ones do so afterwards. */
  mute(isMuted: boolean): void {
    this.#watch.isMuted = isMuted;
    if (!isMuted && Number.isFinite(this.nextChange)) this.wake();
  }

  /** Counts as read what a watch with the same request and `nextChange` has just read, in full. */
  share({ events, revision, hasMore }: WatchBatch): void {
    assert(!hasMore, "watch: shares a read that has left changes unread");
    this.#watch.skipAll(events);
    this.events += events.length;
    this.#revision = revision;
  }

  /**
   * Resolves with true once there may be something to read, and with false after `ms` or when
   * `signal` fires.
   */
  async waitForChange(signal: Signal, ms?: number): Promise<boolean> {
    if (!this.isWaiting) return true;
    return await new Promise((resolve) => {
      const end = (hasChanged: boolean): void => {
        timer?.cancel();
        signal.removeEventListener("abort", stop);
        this.onWake = () => {};
        resolve(hasChanged);
      };
      const stop = (): void => end(false);
      const timer = ms === undefined ? undefined : this.#turns.clock.setTimer(ms, stop);
      signal.addEventListener("abort", stop);
      this.onWake = () => end(true);
      if (signal.aborted) stop();
    });
  }

  close(): void {
    this.#authChanges.listeners.delete(this.wake);
    this.#watch.close();
  }
}
