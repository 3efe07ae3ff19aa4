/**
 * Keeps the log in proportion to the data, by asking for snapshots between those of the replica.
 * The log since the older snapshot is in memory, and the replica's interval suits large states.
 */

import type { Store } from "@holdfast/kv";
import type { ReplicaStatus } from "@holdfast/replica";
import type { MemberReplica } from "../member-calls.ts";

/** Less log than this isn't worth a snapshot. */
export const LOG_BYTES_MIN: number = 2 << 20;
/**
 * A snapshot has the history too, but up to this size that doesn't put it off: it is saved quickly,
 * and with the garbage that V8 allows, the log takes several times its size in memory.
 */
const SMALL_STORE_BYTES = 8 << 20;
/** What an unpacked entry takes in memory besides its command. After a start, none is packed. */
const ENTRY_BYTES = 128;
/** Commands wait while the application's state is saved, but not for the store. So it is rarer. */
const STATE_WEIGHT = 4;
/** After this time a follower counts as down, not as busy or paused. */
const SILENT_MS = 5000;

export class LogLimit {
  /** Undefined while the log is replayed. */
  replica: Pick<MemberReplica, "status" | "snapshot"> | undefined;
  readonly #store: Store;
  readonly #commandsMax: number;
  readonly #needsLog: () => boolean;
  /** Number and size of the commands since the last snapshot. */
  #commands = 0;
  #bytes = 0;
  /** No snapshot is due below this size. */
  #dueBytes = LOG_BYTES_MIN;
  /** About the store's part of the last snapshot. */
  #storeBytes = 0;

  /** A snapshot is due after `commandsMax` commands, whatever the data's size and `needsLog`. */
  constructor(
    store: Store,
    commandsMax: number = Number.POSITIVE_INFINITY,
    needsLog: () => boolean = () => false,
  ) {
    this.#needsLog = needsLog;
    this.#store = store;
    this.#commandsMax = commandsMax;
  }

  /** Call this for each command. */
  count(command: Uint8Array): void {
    const { replica } = this;
    this.#commands++;
    this.#bytes += command.length + ENTRY_BYTES;
    if (replica === undefined || !this.#isDue(replica)) return;
    // Also if the snapshot fails, so that the next attempt is an interval away.
    this.#commands = 0;
    this.#bytes = 0;
    // The replica reports a failure itself.
    replica.snapshot().catch(() => {});
  }

  /** A snapshot is being taken, for whatever reason, or one was restored. */
  restart(): void {
    this.#commands = 0;
    this.#bytes = 0;
    this.#dueBytes = LOG_BYTES_MIN;
    this.#storeBytes = this.#store.snapshotBytes;
  }

  #isDue(replica: Pick<MemberReplica, "status">): boolean {
    if (this.#commands >= this.#commandsMax) return true;
    if (this.#bytes < this.#dueBytes || this.#needsLog()) return false;
    const status = replica.status();
    const stateBytes = Math.max(0, status.snapshotBytes - this.#storeBytes);
    const { dataBytes, snapshotBytes } = this.#store;
    const storeBytes = snapshotBytes > SMALL_STORE_BYTES ? snapshotBytes : dataBytes;
    this.#dueBytes = Math.max(storeBytes + STATE_WEIGHT * stateBytes, LOG_BYTES_MIN);
    if (this.#bytes >= this.#dueBytes && hasLateFollower(status)) {
      this.#dueBytes = this.#bytes + LOG_BYTES_MIN;
    }
    return this.#bytes >= this.#dueBytes;
  }
}

/**
 * The next snapshot drops the log up to the last one. A follower that needs that part would get a
 * snapshot instead, whose short history ends its watches. The replica's interval limits the wait.
 */
function hasLateFollower({ peers = [], snapshotIndex }: ReplicaStatus): boolean {
  return peers.some(({ match, heardMsAgo }) => match < snapshotIndex && heardMsAgo < SILENT_MS);
}
