/**
 * Keeps the log in proportion to the data, by asking for snapshots between those of the replica.
 * The log since the older snapshot is in memory, and the replica's interval suits large states.
 */

import type { Store } from "@holdfast/kv";
import type { MemberReplica } from "./member-calls.ts";

/** Less log than this isn't worth a snapshot. */
export const LOG_BYTES_MIN: number = 3 << 20;
/** What an entry takes in memory besides its command. */
const ENTRY_BYTES = 128;
/** Commands wait while the application's state is saved, but not for the store. So it is rarer. */
const STATE_WEIGHT = 4;

export class LogLimit {
  /** Undefined while the log is replayed, and if the user has chosen an interval. */
  replica: Pick<MemberReplica, "status" | "snapshot"> | undefined;
  readonly #store: Store;
  /** Size of the commands since the last snapshot, and the size at which to look again. */
  #bytes = 0;
  #dueBytes = LOG_BYTES_MIN;
  /** About the store's part of the last snapshot. */
  #storeBytes = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Call this for each command. */
  count(command: Uint8Array): void {
    const { replica } = this;
    this.#bytes += command.length + ENTRY_BYTES;
    if (this.#bytes < this.#dueBytes || replica === undefined) return;
    const stateBytes = Math.max(0, replica.status().snapshotBytes - this.#storeBytes);
    this.#dueBytes = this.#store.dataBytes + STATE_WEIGHT * stateBytes;
    if (this.#bytes < this.#dueBytes) return;
    // Also if the snapshot fails, so that the next attempt is an interval away.
    this.#bytes = 0;
    this.#dueBytes = Math.max(this.#dueBytes, LOG_BYTES_MIN);
    // The replica reports a failure itself.
    replica.snapshot().catch(() => {});
  }

  /** A snapshot is being taken, for whatever reason, or one was restored. */
  restart(): void {
    this.#bytes = 0;
    this.#dueBytes = LOG_BYTES_MIN;
    this.#storeBytes = this.#store.liveBytes;
  }
}
