/**
 * Finds the revision at which a watch was called. That takes a read, as this process may be behind.
 * The watch must miss nothing that the process does or sees after the call:
 *
 * - Commands wait until the start is known, so the watch has their changes.
 * - A read doesn't wait. If its answer comes first, its revision becomes the start. If its answer
 *   turns out to be older than the start, the keys are read again.
 */

import { sometimes } from "@holdfast/raft";
import type { Clock, Signal } from "@holdfast/replica";
import type { KeysRequest, RangeAnswer, StorePort } from "../store-port.ts";
import { type CallOptions, Deadline, gaveUp } from "../waiting/deadline.ts";
import { retry } from "../waiting/retry.ts";
import { firesWithin, JoinedSignal } from "../waiting/signals.ts";

/** Where watches start. They share one if no read began between their calls. */
interface Start {
  readonly known: JoinedSignal;
  /** Until it is known, this is a lower bound. */
  revision: number;
  /** A command has been told to wait for it. */
  isAwaited?: boolean;
  /** The port has stopped. */
  failure?: unknown;
}

/** An answer from the local copy says nothing about the start of a watch. */
type Answer = RangeAnswer & { readonly isLocal?: boolean };

const ANY_KEY = { key: Uint8Array.of(0), countOnly: true } as const;
/** With this many unknown starts, as in an outage, reads wait like commands, and add no more. */
const STARTS_MAX = 1000;

export class WatchStarts {
  readonly #store: StorePort;
  readonly #clock: Clock;
  /** Never fires. A shared one would keep every simulated member that was killed amid a read. */
  readonly #never = new JoinedSignal();
  /** The oldest first. */
  readonly #unknown: Start[] = [];
  /** The start that new watches join. A read closes it, as its answer may be too old for them. */
  #open: Start | undefined;
  #isReading = false;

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

  /** Otherwise a command must wait: see `after`. */
  get areKnown(): boolean {
    return this.#unknown.length === 0;
  }

  /** Whether `after` is holding a command back. */
  get isHolding(): boolean {
    return this.#unknown.some(({ isAwaited }) => isAwaited);
  }

  /**
   * Sends a command once the watches before it have their start. Commands are sent in the order of
   * the calls. Rejects with `NotDone`.
   */
  after<T>(options: CallOptions, send: (limits: CallOptions) => Promise<T>): Promise<T> {
    const start = this.#unknown.at(-1);
    if (start === undefined) return send(options);
    start.isAwaited = true;
    const limits = new Deadline(this.#clock, options, this.#store.timeoutMs);
    const sendNow = async (): Promise<T> => await send(limits);
    return new Promise((resolve, reject) => {
      // A listener sends at once. After an `await`, a newer command could have been sent first.
      const onKnown = (): void => resolve(sendNow());
      start.known.addEventListener("abort", onKnown);
      void firesWithin(this.#clock, start.known, limits).then((isKnown) => {
        if (isKnown) return;
        start.known.removeEventListener("abort", onKnown);
        const remedy = "check that a majority of the members is running and can be reached";
        reject(gaveUp(limits, `The cluster hasn't answered in time: ${remedy}`));
      });
    });
  }

  /** Calls `send` for an answer to `request` that is not older than the watches before it. */
  read(request: KeysRequest, options: CallOptions, send: () => Promise<Answer>): Promise<Answer> {
    const start = this.#unknown.at(-1);
    if (start === undefined || !showsCurrentValues(request)) return send();
    const mustWait = this.#unknown.length >= STARTS_MAX && request.orLocal !== true;
    return mustWait ? this.after(options, send) : this.#readBeside(start, send);
  }

  async #readBeside(start: Start, send: () => Promise<Answer>): Promise<Answer> {
    this.#open = undefined;
    const answer = await send();
    if (answer.isLocal === true) return answer;
    this.#settle(start, { revision: answer.readRevision ?? answer.revision });
    if (answer.revision >= start.revision) return answer;
    sometimes("kv: a read is older than the start of an earlier watch");
    return await send();
  }

  #join(): Start {
    if (this.#open !== undefined) return this.#open;
    const start = { known: new JoinedSignal(), revision: 0 };
    this.#open = start;
    this.#unknown.push(start);
    // Not at once, so that watches which are called together share the read.
    if (!this.#isReading) void Promise.resolve().then(() => this.#readAll());
    this.#isReading = true;
    return start;
  }

  async #readAll(): Promise<void> {
    for (let start = this.#unknown.at(-1); start !== undefined; start = this.#unknown.at(-1)) {
      this.#open = undefined;
      try {
        const read = (options: CallOptions) => this.#store.range(ANY_KEY, options);
        const { revision, readRevision = revision } = await retry(this.#clock, this.#never, read);
        this.#settle(start, { revision: readRevision });
      } catch (failure) {
        this.#settle(start, { revision: 0, failure });
      }
    }
    this.#isReading = false;
  }

  /** Ends the wait for `last` and for the starts before it, unless they are known already. */
  #settle(last: Start, found: Omit<Start, "known">): void {
    const settled = this.#unknown.splice(0, this.#unknown.indexOf(last) + 1);
    const [[first], [next]] = [settled, this.#unknown];
    if (first === undefined) return;
    // A read is compared only with the newest start before it, so no earlier one may be higher.
    const revision = Math.max(first.revision, found.revision);
    if (next !== undefined) next.revision = revision;
    for (const start of settled) Object.assign(start, found, { revision }).known.fire();
  }
}

/** Whether it reads current values. Other reads fetch later pages, or serve the library. */
function showsCurrentValues({ revision = 0, keysOnly, countOnly }: KeysRequest): boolean {
  return revision === 0 && keysOnly !== true && countOnly !== true;
}
