/**
 * Keeps scheduled tasks out of the worker that runs the member, which is the host (schedules-8). A
 * task that blocks the host's event loop would stop the member, and cost all workers their locks.
 *
 * Each worker tells the host which schedules it declares. When the host is about to begin a run, it
 * offers that run to those workers, and makes the first one that accepts the runner. An answer
 * proves that the worker is responsive right now. Safety doesn't depend on any of this.
 *
 * A script may import the service's schedules and end a moment later, which would cut a run short.
 * So both sides say which command has started them, and an offer needs the same command.
 */

import type { Clock } from "@holdfast/replica";
import { Hash } from "../values/hash.ts";

/** What the host sends. Two releases may meet here, so no field may change its meaning. */
export interface RunOffer {
  readonly id: number;
  readonly name: string;
  /** The run is for a time of the host's rule, which the worker's rule may lack. */
  readonly isTimed: boolean;
  /** Identifies the host's entry file and arguments. A host of 0.11 leaves it out of its pings. */
  readonly command?: string;
}

/** What a worker sends. */
export interface WorkerReply {
  /** Its name in `ScheduleRecord.runner`. */
  readonly runner: string;
  /** Comes with `buckets`. See `RunOffer.command`. */
  readonly command?: string;
  /** The buckets of schedules that it hasn't reported on this connection yet. */
  readonly buckets?: readonly number[];
  readonly answer?: { readonly id: number; readonly isAccepted: boolean };
}

/** The host's end of the connection to one worker. */
export interface OfferLine {
  hear(reply: WorkerReply): void;
  close(): void;
}

interface Peer {
  readonly send: (offer: RunOffer) => void;
  readonly buckets: Set<number>;
  /** The callbacks of the offers that it has yet to answer, by id. */
  readonly pending: Map<number, (isAccepted: boolean) => void>;
  runner: string | undefined;
  /** It has the host's command. */
  isAlike: boolean;
  /** It has missed an offer, and gets no other until it says something. */
  isSilent: boolean;
}

/** A worker that takes longer to answer isn't responsive. */
const ANSWER_MS = 200;
/** Names are reported as hashes, which bounds messages and memory. A collision costs one offer. */
const BUCKETS = 16_384;
const DEPARTED_MAX = 64;

export function bucketOf(name: string): number {
  return (new Hash().text(name).value >>> 0) % BUCKETS;
}

export class RunOffers {
  readonly #clock: Clock;
  readonly #command: string;
  readonly #peers = new Set<Peer>();
  #departed: readonly string[] = [];
  #lastId = 0;

  constructor(clock: Clock, command: string) {
    this.#clock = clock;
    this.#command = command;
  }

  /** `send` is called only after the worker has reported a schedule. */
  connect(send: (offer: RunOffer) => void): OfferLine {
    const [buckets, pending] = [new Set<number>(), new Map()];
    const peer: Peer = {
      send,
      buckets,
      pending,
      runner: undefined,
      isAlike: false,
      isSilent: false,
    };
    this.#peers.add(peer);
    return { hear: (reply) => this.#hear(peer, reply), close: () => this.#close(peer) };
  }

  /** Whether an offer of this schedule would go to any worker. */
  hasTakers(name: string): boolean {
    return this.#takers(name).length > 0;
  }

  /** Whether this runner was a worker whose connection has ended. */
  hasLeft(runner: string): boolean {
    return this.#departed.includes(runner);
  }

  /** Resolves with the first worker that accepts, or with undefined if none does in time. */
  offer(name: string, isTimed: boolean): Promise<string | undefined> {
    const offer = { id: ++this.#lastId, name, isTimed, command: this.#command };
    return this.#ask(this.#takers(name), offer);
  }

  #ask(peers: readonly Peer[], offer: RunOffer): Promise<string | undefined> {
    const waiting = new Set(peers);
    if (waiting.size === 0) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (runner?: string): void => {
        timer.cancel();
        for (const { pending } of waiting) pending.delete(offer.id);
        resolve(runner);
      };
      const giveUp = (): void => {
        for (const peer of waiting) peer.isSilent ||= peer.pending.has(offer.id);
        end();
      };
      // If the host itself was blocked, it first reads the answers that have arrived.
      const timer = this.#clock.setTimer(ANSWER_MS, () => this.#clock.soon(giveUp));
      for (const peer of waiting) {
        peer.pending.set(offer.id, (isAccepted) => {
          peer.pending.delete(offer.id);
          waiting.delete(peer);
          if (isAccepted) end(peer.runner);
          else if (waiting.size === 0) end();
        });
        peer.send(offer);
      }
    });
  }

  #takers(name: string): readonly Peer[] {
    const bucket = bucketOf(name);
    return [...this.#peers].filter(
      ({ buckets, isAlike, isSilent }) => isAlike && !isSilent && buckets.has(bucket),
    );
  }

  #hear(peer: Peer, { runner, command, buckets, answer }: WorkerReply): void {
    if (typeof runner !== "string") return;
    if (peer.runner === undefined) this.#departed = this.#departed.filter((one) => one !== runner);
    peer.runner = runner;
    peer.isAlike ||= command === this.#command;
    peer.isSilent = false;
    for (const bucket of Array.isArray(buckets) ? buckets : []) peer.buckets.add(bucket % BUCKETS);
    if (answer) peer.pending.get(answer.id)?.(answer.isAccepted);
  }

  #close(peer: Peer): void {
    this.#peers.delete(peer);
    if (peer.runner !== undefined)
      this.#departed = [...this.#departed, peer.runner].slice(-DEPARTED_MAX);
    for (const answer of [...peer.pending.values()]) answer(false);
  }
}
