/**
 * Decides when the host leaves a run of one schedule to another worker (schedules-8). The workers
 * of `share` use one directory, and the host is the worker that runs its member. A task that blocks
 * the host's event loop would stop that member. So before an attempt of a run begins, the host
 * offers it to the other workers, and names the first that accepts as the runner in the schedule's
 * record. `coworkers/run-offers.ts` carries the offers. Safety doesn't depend on any of this.
 */

import type { Signal } from "@holdfast/replica";
import type { RunOffers } from "../coworkers/run-offers.ts";
import type { FollowedRecord } from "./followed-record.ts";
import { hasRetries, type ScheduleRecord } from "./record.ts";
import type { Runner } from "./runner.ts";

/**
 * How an offer has ended:
 *
 * - `accepted`: a worker is the runner now, so the host stands by.
 * - `declined`: no worker has accepted in time, so the host goes on with the attempt.
 * - `overtaken`: the record has changed meanwhile, so the host decides again.
 */
export type OfferOutcome = "accepted" | "declined" | "overtaken";

export interface DelegationParts {
  /** The name of the schedule. */
  readonly name: string;
  /** Fires when this process no longer has the schedule. */
  readonly unwanted: Signal;
  /** This worker. It has `offers` only while it is the host. */
  readonly coworker: { readonly offers: Pick<RunOffers, "hasTakers" | "offer"> | undefined };
  readonly copy: Pick<FollowedRecord, "record" | "swap">;
  readonly runner: Pick<Runner, "hasReturned">;
}

export class Delegation {
  readonly #parts: DelegationParts;
  /** The attempt that was last offered. */
  #offered: string | undefined;
  /** The attempt for which the host has last waited for the schedule's lock. */
  #offeredAgain: string | undefined;

  constructor(parts: DelegationParts) {
    this.#parts = parts;
  }

  /**
   * Whether to offer the next attempt. Each attempt is offered once, so a worker that accepts and
   * then doesn't act can't stall the schedule. The attempt after a failure isn't offered, as it
   * must be able to reach the host.
   */
  mayOffer(record: ScheduleRecord | undefined): boolean {
    const { name, coworker } = this.#parts;
    const { offers } = coworker;
    if (offers === undefined || record === undefined) return false;
    const { run, last } = record;
    const isRetry = run === undefined ? last?.hasFailed === true : run.retryAt !== undefined;
    if (isRetry || this.#parts.runner.hasReturned(record)) return false;
    return this.#offered !== nextAttemptIn(record) && offers.hasTakers(name);
  }

  /**
   * Like `mayOffer`, for a host that has had to wait for the schedule's lock. Other workers may
   * have started meanwhile, so this allows a second offer of the attempt, but no third.
   */
  offersAgain(): boolean {
    const { record } = this.#parts.copy;
    if (record === undefined || this.#offeredAgain === nextAttemptIn(record)) return false;
    [this.#offered, this.#offeredAgain] = [undefined, nextAttemptIn(record)];
    return this.mayOffer(record);
  }

  /** Offers the next attempt, and records the worker that accepts it. Rejects like the store. */
  async offer(record: ScheduleRecord): Promise<OfferOutcome> {
    const { name, unwanted, coworker, copy } = this.#parts;
    const isTimed = record.run === undefined && record.isRequested !== true && !hasRetries(record);
    const runner = await coworker.offers?.offer(name, isTimed);
    if (copy.record !== record) return "overtaken";
    if (runner !== undefined && runner !== record.runner) {
      // If another process has changed the record first, the attempt is offered again.
      if (!(await copy.swap({ record: { ...record, runner } }, unwanted))) return "overtaken";
    }
    this.#offered = nextAttemptIn(record);
    return runner === undefined ? "declined" : "accepted";
  }
}

/** Identifies the next attempt. The result changes whenever an attempt begins or a run ends. */
function nextAttemptIn({ createdAt, runs, run }: ScheduleRecord): string {
  return `${createdAt} ${runs} ${run?.token}`;
}
