/** Renews many leases with one command (locks-9), for the event loop and for its lease thread. */

import type { CommandResponse, KeyValue } from "@holdfast/kv";
import { type PartialRenewal, RENEWED_MAX } from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import { answerOf } from "../keyspace/store-answer.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import type { Renewed } from "./lease.ts";
import { Throttle, UPKEEP_MAX } from "./throttle.ts";

/** What a renewal needs of a lease. `HeldLease` explains each field. */
export interface Renewable {
  readonly id: bigint;
  readonly key: Uint8Array;
  readonly isHolding: boolean;
  readonly hedgeMs: number;
  readonly over: Signal;
  readonly periodsWaited: number;
  owns(kv: KeyValue | undefined): boolean;
  renewing(answer: Promise<Renewed>): Promise<void>;
}

/** Whether a batch has renewed a lease. Undefined if its response leaves that open. */
type Verdict = (id: bigint) => Renewed | undefined;

export class Renewals {
  readonly #store: StorePort;
  readonly #onAnswer: () => void;
  readonly #requests = new Throttle(UPKEEP_MAX);

  /** `onAnswer` is called with each answer, before a lease learns of it (locks-18). */
  constructor(store: StorePort, onAnswer: () => void) {
    this.#store = store;
    this.#onAnswer = onAnswer;
  }

  /** Renews the leases that are due. `unwanted` ends the commands that are in flight. */
  sendDue(leases: readonly Renewable[], unwanted: Signal): void {
    if (!leases.some(({ periodsWaited }) => periodsWaited >= 1)) return;
    // Leases that are half due are renewed early, so that later renewals share a command.
    const due = leases.filter(({ periodsWaited }) => periodsWaited >= 0.5);
    for (let at = 0; at < due.length; at += RENEWED_MAX) {
      this.#renew(due.slice(at, at + RENEWED_MAX), unwanted);
    }
  }

  #renew(leases: readonly Renewable[], unwanted: Signal): void {
    const hedgeMs = leases.reduce((ms, one) => Math.min(ms, one.hedgeMs), Number.POSITIVE_INFINITY);
    const verdict = this.#store
      .execute({ kind: "lease-renew", runs: runsOf(leases) }, hedged(unwanted, hedgeMs))
      .then((response) => {
        this.#onAnswer();
        return verdictOf(response);
      })
      .catch(() => undefined);
    for (const lease of leases) void lease.renewing(this.#isAlive(lease, verdict));
  }

  /** If the batch fails or has no verdict for the lease, renews the lease alone. */
  async #isAlive(lease: Renewable, batch: Promise<Verdict | undefined>): Promise<Renewed> {
    const store = this.#store;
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
    this.#onAnswer();
    return isOwn && renewed.kind === "lease-keep-alive" && renewed.ttl > 0;
  }

  async #hasKey(lease: Renewable): Promise<boolean> {
    const store = this.#store;
    const request = { key: lease.key, keysOnly: true };
    const { kvs } = await this.#send(lease, (options) => store.range(request, options));
    return lease.owns(kvs[0]);
  }

  #send<T>(lease: Renewable, request: (options: CallOptions) => Promise<T>): Promise<T> {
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

function runsOf(leases: readonly Renewable[]): { id: bigint; count: number }[] {
  const runs: { id: bigint; count: number }[] = [];
  for (const { id } of leases) {
    const last = runs.at(-1);
    if (last !== undefined && last.id + BigInt(last.count) === id) last.count++;
    else runs.push({ id, count: 1 });
  }
  return runs;
}
