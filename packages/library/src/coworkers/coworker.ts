/** Connects the schedules of a worker to those of the host. See `run-offers.ts`. */

import type { Clock } from "@holdfast/replica";
import { bucketOf, type RunOffer, type RunOffers, type WorkerReply } from "./run-offers.ts";

export interface CoworkerParts {
  readonly clock: Clock;
  /** Identifies the entry file and the arguments of this process. */
  readonly command: string;
  /** Sends to the host. It may drop the message while there is none. */
  readonly send: (reply: WorkerReply) => void;
  /** Undefined unless this worker is the host. */
  readonly offers: () => RunOffers | undefined;
}

/** The scheduler of a worker. */
interface Taker {
  readonly id: string;
  accepts(offer: RunOffer): boolean;
}

export class Coworker {
  readonly #parts: CoworkerParts;
  /** A schedule that has ended keeps its bucket, and its offers are declined. */
  readonly #buckets = new Set<number>();
  #unreported: number[] = [];
  #taker: Taker | undefined;

  constructor(parts: CoworkerParts) {
    this.#parts = parts;
  }

  get offers(): RunOffers | undefined {
    return this.#parts.offers();
  }

  declare(name: string, taker: Taker): void {
    const bucket = bucketOf(name);
    this.#taker = taker;
    if (this.#buckets.has(bucket)) return;
    this.#buckets.add(bucket);
    // Thousands of schedules that are declared at once share one message.
    if (this.#unreported.push(bucket) > 1) return;
    this.#parts.clock.soon(() => this.#report(this.#unreported));
  }

  /** Call it for each new connection to a host. */
  greet(): void {
    this.#report([...this.#buckets]);
  }

  /**
   * Unless it `takesRuns`, this worker declines. It also declines the runs of another program,
   * which a host of 0.11 may offer. It answers in any case, to show that it is responsive.
   */
  hear(offer: RunOffer, takesRuns: boolean): void {
    if (this.#taker === undefined) return;
    const isWilling = takesRuns && offer.command === this.#parts.command;
    const answer = { id: offer.id, isAccepted: isWilling && this.#taker.accepts(offer) };
    this.#parts.send({ runner: this.#taker.id, answer });
  }

  #report(buckets: readonly number[]): void {
    this.#unreported = [];
    const { command, send } = this.#parts;
    if (this.#taker && buckets.length > 0) send({ runner: this.#taker.id, command, buckets });
  }
}
