/** Keeps all leases of a process alive with one timer, and one command for many (locks-9). */

import type { Signal, Timer } from "@holdfast/replica";
import type { Platform } from "../platform.ts";
import { JoinedSignal } from "../waiting/signals.ts";
import type { HeldLease } from "./lease.ts";
import { LeaseIds } from "./lease-ids.ts";
import { LeaseTable, type Protection } from "./lease-table.ts";
import { CHECK_MS } from "./lease-terms.ts";
import { Renewals } from "./renewals.ts";

export class LeaseKeeper {
  readonly #platform: Platform;
  readonly #leases = new Set<HeldLease>();
  readonly #renewals: Renewals;
  readonly #ids: LeaseIds;
  readonly #table: LeaseTable | undefined;
  #timer: Timer | undefined;
  /** Fires when no lease is left. */
  #idle = new JoinedSignal();
  #hasHadLease = false;

  /** `stopped` fires when the handle renews nothing any more. */
  constructor(platform: Platform, stopped: Signal) {
    const { leaseThread, clock } = platform;
    this.#platform = platform;
    this.#renewals = new Renewals(platform.store, () => this.answered());
    this.#ids = new LeaseIds(platform.firstLeaseId ?? platform.drawLeaseId());
    this.#table = leaseThread && new LeaseTable(leaseThread, clock);
    if (leaseThread !== undefined) stopped.addEventListener("abort", () => leaseThread.close());
  }

  nextId(isTerm: boolean): bigint {
    return this.#ids.next(isTerm);
  }

  add(lease: HeldLease): void {
    if (!this.#hasHadLease) this.#platform.onLeasesKept?.();
    this.#hasHadLease = true;
    this.#leases.add(lease);
    if (this.#leases.size > 1) return;
    this.#idle = new JoinedSignal();
    this.#timer = this.#platform.clock.setTimer(CHECK_MS, () => this.#tick());
  }

  delete(lease: HeldLease): void {
    if (!this.#leases.delete(lease) || this.#leases.size > 0) return;
    this.#timer?.cancel();
    this.#idle.fire();
  }

  /** Has the lease thread renew a held lease during blocks. Undefined if there is no thread. */
  protect(lease: HeldLease): Protection | undefined {
    return this.#table?.add(lease);
  }

  /** Call it with the answer to a grant or a renewal, before the lease learns of it (locks-18). */
  answered(): void {
    this.#platform.onLeasesKept?.();
  }

  #tick(): void {
    const { clock, date } = this.#platform;
    // First, as listeners of a signal may release leases.
    this.#timer = clock.setTimer(CHECK_MS, () => this.#tick());
    const [steadyMs, dateMs] = [clock.now(), date()];
    this.#table?.beat(steadyMs);
    const leases = [...this.#leases];
    for (const lease of leases) lease.tick(steadyMs, dateMs);
    this.#renewals.sendDue(leases, this.#idle);
  }
}
