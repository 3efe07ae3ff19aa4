/**
 * Finds the revision at which a watch was called. That takes a read, as this process may be behind.
 * Commands wait for the read, so that the watch has all that were sent after its call.
 */

import type { Clock, Signal } from "@holdfast/replica";
import type { StorePort } from "../store-port.ts";
import { type CallOptions, Deadline, gaveUp } from "../waiting/deadline.ts";
import { retry } from "../waiting/retry.ts";
import { firesWithin, JoinedSignal } from "../waiting/signals.ts";

/** One read, which all watches share that were called before it began. */
interface Start {
  readonly known: JoinedSignal;
  revision: number;
  /** The port has stopped. */
  failure?: unknown;
}

const ANY_KEY = { key: Uint8Array.of(0), countOnly: true } as const;

export class WatchStarts {
  readonly #store: StorePort;
  readonly #clock: Clock;
  /** Never fires. A shared one would keep every simulated member that was killed amid a read. */
  readonly #never = new JoinedSignal();
  #reading: Start | undefined;
  #next: Start | undefined;
  #hasRead = false;

  constructor(store: StorePort, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /**
   * Call it when the watch is called. The function that it returns resolves with the first revision
   * to report, or with undefined when the signal fires.
   */
  begin(startRevision: number | undefined, signal: Signal): () => Promise<number | undefined> {
    if (startRevision !== undefined && startRevision > 0) return async () => startRevision;
    const start = this.#join();
    return async () => {
      if (!(await firesWithin(this.#clock, start.known, { signal }))) return undefined;
      if ("failure" in start && !signal.aborted) throw start.failure;
      return start.revision + 1;
    };
  }

  /** Lets commands wait for a read, as after the call of a watch, unless there has been one. */
  readOnce(): void {
    if (!this.#hasRead) this.#join();
  }

  /** Sends a command once the watches before it have their start. Rejects with `NotDone`. */
  after<T>(options: CallOptions, send: (limits: CallOptions) => Promise<T>): Promise<T> {
    const start = this.#next ?? this.#reading;
    if (start === undefined) return send(options);
    const limits = new Deadline(this.#clock, options, this.#store.timeoutMs);
    return firesWithin(this.#clock, start.known, limits).then((isKnown) => {
      if (isKnown) return send(limits);
      const remedy = "check that a majority of the members is running and can be reached";
      throw gaveUp(limits, `The cluster hasn't answered in time: ${remedy}`);
    });
  }

  #join(): Start {
    if (this.#next !== undefined) return this.#next;
    const start = { known: new JoinedSignal(), revision: 0 };
    this.#next = start;
    this.#hasRead = true;
    // Not at once, so that watches which are called together share the read.
    if (this.#reading === undefined) void Promise.resolve().then(() => this.#readAll());
    return start;
  }

  async #readAll(): Promise<void> {
    for (let start = this.#next; start !== undefined; start = this.#next) {
      this.#reading = start;
      this.#next = undefined;
      try {
        const read = (options: CallOptions) => this.#store.range(ANY_KEY, options);
        const { revision, readRevision = revision } = await retry(this.#clock, this.#never, read);
        start.revision = readRevision;
      } catch (error) {
        start.failure = error;
      }
      this.#reading = undefined;
      start.known.fire();
    }
  }
}
