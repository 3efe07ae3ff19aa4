/** Keeps all leases of a process alive with one timer, and one command for many (locks-9). */

import type { CommandResponse } from "@holdfast/kv";
import { type PartialRenewal, RENEWED_MAX } from "@holdfast/kv";
import type { Signal, Timer } from "@holdfast/replica";
import { answerOf } from "../keyspace/store-answer.ts";
import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { JoinedSignal } from "../waiting/signals.ts";
import { CHECK_MS, type HeldLease, type Renewed } from "./lease.ts";
import { LeaseIds } from "./lease-ids.ts";
import { Throttle, UPKEEP_MAX } from "./throttle.ts";

/** Whether a batch has renewed a lease. Undefined if its response leaves that open. */
type Verdict = (id: bigint) => Renewed | undefined;

export class LeaseKeeper {
  readonly #platform: Platform;
  readonly #leases = new Set<HeldLease>();
  readonly #requests = new Throttle(UPKEEP_MAX);
  readonly #ids: LeaseIds;
  #timer: Timer | undefined;
  /** Fires when no lease is left. */
  #idle = new JoinedSignal();
  #hasHadLease = false;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#ids = new LeaseIds(platform.firstLeaseId ?? platform.drawLeaseId());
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

  /** Call it with the answer to a grant or a renewal, before the lease learns of it (locks-18). */
  answered(): void {
    this.#platform.onLeasesKept?.();
  }

  #tick(): void {
    const { clock, date } = this.#platform;
    // First, as listeners of a signal may release leases.
    this.#timer = clock.setTimer(CHECK_MS, () => this.#tick());
    const [steadyMs, dateMs] = [clock.now(), date()];
    const leases = [...this.#leases];
    for (const lease of leases) lease.tick(steadyMs, dateMs);
    if (!leases.some(({ periodsWaited }) => periodsWaited >= 1)) return;
    // Leases that are half due are renewed early, so that later renewals share a command.
    const due = leases.filter(({ periodsWaited }) => periodsWaited >= 0.5);
    for (let at = 0; at < due.length; at += RENEWED_MAX) {
      this.#renew(due.slice(at, at + RENEWED_MAX));
    }
  }

  #renew(leases: readonly HeldLease[]): void {
    const hedgeMs = leases.reduce((ms, one) => Math.min(ms, one.hedgeMs), Number.POSITIVE_INFINITY);
    const options = hedged(this.#idle, hedgeMs);
    const verdict = this.#platform.store
      .execute({ kind: "lease-renew", runs: runsOf(leases) }, options)
      .then((response) => {
        this.answered();
        return verdictOf(response);
      })
      .catch(() => undefined);
    for (const lease of leases) void lease.renewing(this.#isAlive(lease, verdict));
  }

  /** If the batch fails, as it may at a member of 0.10 in a new cluster, renews the lease alone. */
  async #isAlive(lease: HeldLease, batch: Promise<Verdict | undefined>): Promise<Renewed> {
    const { store } = this.#platform;
    const { id } = lease;
    // A holder may have attached other keys, so the batch says nothing about its own (locks-7).
    const hasKey = lease.isHolding ? this.#hasKey(lease) : undefined;
    const [verdict, isThere = true] =
      hasKey === undefined ? [await batch] : await Promise.all([batch, hasKey]);
    const isRenewed = verdict?.(id);
    if (isRenewed !== undefined) return isThere && isRenewed;
    const [renewed, isOwn] = await Promise.all([
      this.#send(lease, (options) => store.execute({ kind: "lease-keep-alive", id }, options)),
      hasKey ?? this.#hasKey(lease),
    ]);
    this.answered();
    return isOwn && renewed.kind === "lease-keep-alive" && renewed.ttl > 0;
  }

  async #hasKey(lease: HeldLease): Promise<boolean> {
    const { store } = this.#platform;
    const request = { key: lease.key, keysOnly: true };
    const { kvs } = await this.#send(lease, (options) => store.range(request, options));
    return lease.owns(kvs[0]);
  }

  #send<T>(lease: HeldLease, request: (options: CallOptions) => Promise<T>): Promise<T> {
    return this.#requests.run(() => request(hedged(lease.over, lease.hedgeMs)));
  }
}

function verdictOf(response: CommandResponse | PartialRenewal): Verdict {
  // The answer of a member that lags (overload-7). An entry for each lease would add to its lag.
  if ("renewed" in response && Array.isArray(response.renewed)) {
    const renewed = new Set(response.renewed);
    return (id) => renewed.has(id) || undefined;
  }
  if ("gapsMs" in response && Array.isArray(response.gapsMs)) {
    const gapsMs = new Map<bigint, number>(response.gapsMs);
    return (id) => gapsMs.get(id);
  }
  const ended = new Set(answerOf("lease-renew", response).ended);
  return (id) => !ended.has(id);
}

function hedged(signal: Signal, hedgeMs: number): CallOptions {
  return { signal, timeoutMs: Number.POSITIVE_INFINITY, hedgeMs };
}

function runsOf(leases: readonly HeldLease[]): { id: bigint; count: number }[] {
  const runs: { id: bigint; count: number }[] = [];
  for (const { id } of leases) {
    const last = runs.at(-1);
    if (last !== undefined && last.id + BigInt(last.count) === id) last.count++;
    else runs.push({ id, count: 1 });
  }
  return runs;
}
