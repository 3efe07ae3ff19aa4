/**
 * Refuses writes that would grow the store beyond the quota. The member that takes a call decides
 * that before the log, so entries end alike everywhere, and data above the quota still opens.
 * etcd's alarm NOSPACE can't do this: it also refuses leases, and so locks.
 */

import { NotDone } from "@holdfast/cluster";
import type { Observe } from "@holdfast/cluster/internal";
import { isOfRecipe, quotaIn } from "@holdfast/cluster/internal";
import type { Command, Operation, PutRequest, Store } from "@holdfast/kv";
import { keyText, versionBytes } from "@holdfast/kv/internal";
import type { Clock } from "@holdfast/replica";
import type { MemberReplica } from "../member-calls.ts";

const WARNING_SHARE = 0.8;
/** Writes are refused before the data is exactly at the quota. */
const FULL_SHARE = 0.999;
/** The values of locks and marks name a process. Larger ones are data. */
const RECIPE_VALUE_BYTES_MAX = 1024;
/** Between two looks at the quotas of the other members. */
const REFRESH_MS = 1000;
const REMEDY = "delete keys, or give all members more memory or a higher quotaBytes";

export interface QuotaOptions {
  readonly ownBytes: number;
  readonly clock: Clock;
  readonly observe: Observe;
}

/** Space for the writes in flight that grow one key, or for a single write that grows several. */
export interface Reservation {
  readonly key: string | undefined;
  bytes: number;
  writes: number;
}

export class Quota {
  readonly #store: Store;
  readonly #options: QuotaOptions;
  /** Undefined while the log is replayed. */
  #replica: Pick<MemberReplica, "releases"> | undefined;
  #bytes: number;
  #refreshAt = 0;
  /** What the writes that were admitted and haven't ended may add. */
  #pendingBytes = 0;
  readonly #byKey = new Map<string, Reservation>();
  #hasWarned = false;
  /** Size of the last write that was refused near the quota, until there is space for it. */
  #refusedBytes = 0;

  constructor(store: Store, options: QuotaOptions) {
    this.#store = store;
    this.#options = options;
    this.#bytes = options.ownBytes;
  }

  /** The lowest quota of all members, because each of them has all data. */
  get bytes(): number {
    const { ownBytes, clock } = this.#options;
    if (this.#replica === undefined || clock.now() < this.#refreshAt) return this.#bytes;
    const others = [...this.#replica.releases.values()].map((release) => quotaIn(release));
    this.#bytes = Math.min(ownBytes, ...others);
    this.#refreshAt = clock.now() + REFRESH_MS;
    return this.#bytes;
  }

  /** The predicate of a sentence about this member; undefined while the quota is far away. */
  get warning(): string | undefined {
    if (!this.#isNear) return undefined;
    return `holds ${this.#usage}, and refuses writes beyond it: ${REMEDY}`;
  }

  /** Whether the data is at the quota, or so near that this member has had to refuse a write. */
  get isFull(): boolean {
    const { dataBytes } = this.#store;
    return dataBytes >= this.bytes * FULL_SHARE || dataBytes + this.#refusedBytes > this.bytes;
  }

  start(replica: Pick<MemberReplica, "releases">): void {
    this.#replica = replica;
    this.check();
  }

  /** Warns when the data comes near the quota. Call this for each command. */
  check(): void {
    if (this.#refusedBytes > 0 && !(this.#isNear && this.isFull)) this.#refusedBytes = 0;
    if (this.#replica === undefined || this.#isNear === this.#hasWarned) return;
    const text = this.warning;
    this.#hasWarned = text !== undefined;
    if (text !== undefined) this.#options.observe({ kind: "quota", subject: "near", text });
  }

  /** Reserves space for a command: pass the result to `release` at its end. Throws `NotDone`. */
  reserve(command: Command): Reservation | undefined {
    const grown: Uint8Array[] = [];
    const growth = this.#growthBy(command, grown);
    if (growth <= 0) return undefined;
    // Puts to one key replace each other, so only the largest counts.
    const key = grown.length === 1 && grown[0] !== undefined ? keyText(grown[0]) : undefined;
    const shared = key === undefined ? undefined : this.#byKey.get(key);
    const reservation = shared ?? { key, bytes: 0, writes: 0 };
    const bytes = Math.max(0, growth - reservation.bytes);
    if (this.#store.dataBytes + this.#pendingBytes + bytes > this.bytes) {
      if (this.#isNear) this.#refusedBytes = bytes;
      const text = `refuses writes that grow the store, which has ${this.#usage}: ${REMEDY}`;
      this.#options.observe({ kind: "quota", subject: "full", text });
      const pending =
        this.#pendingBytes > 0 ? ` and ${sizeText(this.#pendingBytes)} in flight` : "";
      const message = `No space for ${sizeText(growth)} more${pending}, the store has ${this.#usage}`;
      throw new NotDone("no-space", `${message}: ${REMEDY}`);
    }
    this.#pendingBytes += bytes;
    reservation.bytes += bytes;
    reservation.writes++;
    if (key !== undefined) this.#byKey.set(key, reservation);
    return reservation;
  }

  release(reservation: Reservation | undefined): void {
    if (reservation === undefined || --reservation.writes > 0) return;
    this.#pendingBytes -= reservation.bytes;
    if (reservation.key !== undefined) this.#byKey.delete(reservation.key);
  }

  get #isNear(): boolean {
    return this.#store.dataBytes >= this.bytes * WARNING_SHARE;
  }

  get #usage(): string {
    return `${sizeText(this.#store.dataBytes)} of its quota of ${sizeText(this.bytes)}`;
  }

  /**
   * Of a transaction, that of its larger branch. Deletions may find nothing, so they count 0. Adds
   * the keys that may grow to `grown`.
   */
  #growthBy(command: Command | Operation, grown: Uint8Array[]): number {
    if (command.kind === "txn") {
      const { success = [], failure = [] } = command;
      return Math.max(this.#growthByAll(success, grown), this.#growthByAll(failure, grown));
    }
    if (command.kind !== "put") return 0;
    const bytes = this.#growthByPut(command);
    if (bytes > 0) grown.push(command.key);
    return bytes;
  }

  #growthByAll(operations: readonly Operation[], grown: Uint8Array[]): number {
    let bytes = 0;
    for (const operation of operations) bytes += this.#growthBy(operation, grown);
    return bytes;
  }

  #growthByPut({ key, value, lease = 0n, ignoreValue }: PutRequest): number {
    const length = value?.length ?? 0;
    const isFree = length <= RECIPE_VALUE_BYTES_MAX && isOfRecipe({ key, lease });
    if (isFree || ignoreValue === true) return 0;
    return versionBytes(key.length, length) - this.#store.bytesOf(key);
  }
}

function sizeText(bytes: number): string {
  if (bytes < 1000) return `${bytes} bytes`;
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
