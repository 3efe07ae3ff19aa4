/** Answers questions about the leases of a store, as of its last complete command. */

import { compareBytes } from "../key-range.ts";
import type { LeaseStatus } from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import type { Commands } from "./commands.ts";
import { type ComingCommand, LeaseForecast } from "./lease-forecast.ts";
import type { Leases } from "./leases.ts";

interface Complete {
  readonly keys: KeySpace;
  readonly revision: number;
}

export class LeaseReads {
  readonly #content: Complete;
  readonly #commands: () => Commands;
  readonly #leases: () => Leases;
  readonly #timeMs: () => number;

  /** It takes functions, because a restore replaces the parts of the store. */
  constructor(
    content: Complete,
    commands: () => Commands,
    leases: () => Leases,
    timeMs: () => number,
  ) {
    this.#content = content;
    this.#commands = commands;
    this.#leases = leases;
    this.#timeMs = timeMs;
  }

  /** Undefined if there is no such lease. This doesn't check callers. */
  lease(id: bigint): LeaseStatus | undefined {
    const lease = this.#leases().find(id);
    if (lease === undefined) return undefined;
    const keys = this.keysOnLease(id);
    const ttl = Math.floor((lease.deadlineMs - this.#timeMs()) / 1000);
    const { deadlineMs, ttlS: grantedTtl } = lease;
    return { id, ttl, grantedTtl, deadlineMs, keys: keys.sort(compareBytes) };
  }

  /** What is certain about the leases after these further commands. */
  forecast(coming: readonly ComingCommand[]): LeaseForecast {
    return new LeaseForecast(this.#leases(), this.#commands(), coming);
  }

  get leaseCount(): number {
    return this.#leases().size;
  }

  /** The ids of all leases, first those that end first. */
  leaseIds(): readonly bigint[] {
    const terms = this.#leases()
      .terms()
      .toSorted((a, b) => a.deadlineMs - b.deadlineMs);
    return terms.map(({ id }) => id);
  }

  /** Like `leaseIds`, in no order and without a copy. The store may change meanwhile. */
  eachLeaseId(): Iterable<bigint> {
    return this.#leases().ids();
  }

  /** At most `limit` keys, in no order. */
  keysOnLease(id: bigint, limit: number = Number.POSITIVE_INFINITY): Uint8Array[] {
    const { versions } = this.#content.keys;
    const keys: Uint8Array[] = [];
    for (const keyNumber of this.#leases().keysOf(id)) {
      // A command that isn't complete may have changed the key.
      const version = versions.asOf(this.#content.keys.newest(keyNumber), this.#content.revision);
      if (version === NONE || versions.lease(version) !== id) continue;
      if (keys.push(versions.key(version).slice()) >= limit) break;
    }
    return keys;
  }
}
