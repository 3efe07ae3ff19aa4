/** Connects the schedules of a worker to those of the host. See `run-offers.ts`. */

import type { Clock } from "@holdfast/replica";
import {
  bucketOf,
  type RunOffer,
  type RunOffers,
  type Takers,
  type WorkerReply,
} from "./run-offers.ts";

export interface CoworkerParts {
  readonly clock: Clock;
  /** Identifies the entry file and the arguments of this process. */
  readonly command: string;
  /** Undefined if the workers keep no files in their directory. */
  readonly files?: WorkerFiles | undefined;
  /** Sends to the host. It may drop the message while there is none. */
  readonly send: (reply: WorkerReply) => void;
  /** Undefined unless this worker is the host. */
  readonly offers: () => RunOffers | undefined;
}

/** What workers with leases keep in the directory (locks-18). Any lease identifies its worker. */
export interface WorkerFiles {
  /** Whether the process of that worker still exists. False if nothing shows it. Never rejects. */
  isAlive(lease: bigint): Promise<boolean>;
  /** Removes the note that says when that worker has last renewed its leases. Never throws. */
  removeNote(lease: bigint): void;
}

/** The scheduler of a worker. */
interface Taker {
  readonly id: string;
  /** `isAlike`: this worker has the host's command. */
  accepts(offer: RunOffer, isAlike: boolean): boolean;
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

  /**
   * Whether this worker is the host, and `runner` is another worker that lives but doesn't answer.
   * A worker that was blocked when the host changed can't connect, so only its files show it.
   */
  async isBlocked(runner: string, lease: bigint): Promise<boolean> {
    const { offers } = this;
    if (offers === undefined || runner === this.#taker?.id || offers.hasLeft(runner)) return false;
    return (await offers.isBlocked(runner)) ?? (await this.#parts.files?.isAlive(lease)) === true;
  }

  /** See `WorkerFiles.removeNote`. */
  removeNote(lease: bigint): void {
    this.#parts.files?.removeNote(lease);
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
   * `hosts` says whose runs this worker takes: those of any host, of a host with its own command,
   * or none. It answers in any case, to show that it is responsive.
   */
  hear(offer: RunOffer, hosts: Takers | "none"): void {
    if (this.#taker === undefined) return;
    const isAlike = offer.command === this.#parts.command;
    const isWilling = hosts === "all" || (hosts === "alike" && isAlike);
    const answer = { id: offer.id, isAccepted: isWilling && this.#taker.accepts(offer, isAlike) };
    this.#parts.send({ runner: this.#taker.id, answer });
  }

  #report(buckets: readonly number[]): void {
    this.#unreported = [];
    const { command, send } = this.#parts;
    if (this.#taker && buckets.length > 0) send({ runner: this.#taker.id, command, buckets });
  }
}
