/** Sends random sequences of requests to an etcd and to Holdfast, and compares all answers. */

import type { StoreErrorCode } from "@holdfast/kv";

const DIFFERENCES_MAX = 5;

/** How many etcds run at the same time. Each waits most of the time, for its disk or a timer. */
const PAIRS = 4;

/** The answers to one request, as JSON. */
export interface Answers<R> {
  readonly request: R;
  readonly store: unknown;
  readonly etcd: unknown;
  readonly isEqual: boolean;
  /** Why the store refused the request, if it did. */
  readonly error: StoreErrorCode | undefined;
}

/** Sends requests to both, and returns the first difference. */
export type Ask<R> = (requests: readonly R[]) => Promise<Answers<R> | undefined>;

/**
 * The first difference of a sequence. `late` means that the machine was too busy for a comparison
 * that depends on time, and that the pair can't be used again.
 */
export type Outcome<R> = Answers<R> | "late" | undefined;

export interface KnownDifference<R> {
  readonly reason: string;
  /** Only the answers to the last one differ. */
  readonly requests: readonly R[];
  /** For what the requests would change for the next ones. */
  readonly after?: readonly R[];
}

/** An etcd and Holdfast, which were both empty and have had the same requests since. */
export interface RunningPair<R> {
  ask(request: R): Promise<Answers<R>>;
  /** Sends the sequence that `seed` determines through `ask`. */
  run(seed: number, ask: Ask<R>): Promise<Outcome<R>>;
  stop(): Promise<void>;
}

/** What is compared with etcd, and how both are reached. */
export interface Mode<R extends { readonly kind: string }> {
  /** The requests and the errors that a long run must have seen. */
  readonly kinds: readonly R["kind"][];
  readonly errors: readonly StoreErrorCode[];
  readonly knownDifferences: readonly KnownDifference<R>[];
  start(): Promise<RunningPair<R>>;
  describe(request: R): string;
}

export interface Setup {
  readonly print: (text: string) => void;
  /** Ends the comparison early. */
  readonly signal: AbortSignal;
}

export class Comparison<R extends { readonly kind: string }> {
  /** The number of requests of each kind. */
  readonly requests: Record<string, number>;
  /** The number of requests that were refused with each error. */
  readonly errors: Record<string, number>;
  sequences = 0;
  differences = 0;
  readonly #mode: Mode<R>;
  readonly #setup: Setup;
  #nextSeed = 0;
  #endSeed = 0;

  constructor(mode: Mode<R>, setup: Setup) {
    this.#mode = mode;
    this.#setup = setup;
    this.requests = Object.fromEntries(mode.kinds.map((kind) => [kind, 0]));
    this.errors = Object.fromEntries(mode.errors.map((error) => [error, 0]));
  }

  /** Runs one sequence for each seed from `firstSeed` on. Stops after a few differences. */
  async run(firstSeed: number, sequences: number): Promise<void> {
    this.#nextSeed = firstSeed;
    this.#endSeed = firstSeed + sequences;
    const pairs = Math.min(PAIRS, sequences);
    await Promise.all(Array.from({ length: pairs }, () => this.#runSequences()));
    if (this.#isGoingOn()) await this.#withPair((pair) => this.#checkKnownDifferences(pair));
  }

  #isGoingOn(): boolean {
    return this.differences < DIFFERENCES_MAX && !this.#setup.signal.aborted;
  }

  async #withPair<T>(use: (pair: RunningPair<R>) => Promise<T>): Promise<T> {
    const pair = await this.#mode.start();
    try {
      return await use(pair);
    } finally {
      await pair.stop();
    }
  }

  /** A difference would lead to others, so the next sequence then gets a new pair. */
  async #runSequences(): Promise<void> {
    while (this.#nextSeed < this.#endSeed && this.#isGoingOn()) {
      await this.#withPair(async (pair) => {
        let isEqual = true;
        while (isEqual && this.#nextSeed < this.#endSeed && this.#isGoingOn()) {
          isEqual = await this.#runSequence(pair, this.#nextSeed++);
        }
      });
    }
  }

  /** Returns whether the pair can be used again. */
  async #runSequence(pair: RunningPair<R>, seed: number): Promise<boolean> {
    const difference = await pair.run(seed, (requests) => this.#ask(pair, requests));
    this.sequences++;
    if (difference === undefined || difference === "late") return difference === undefined;
    this.differences++;
    const { request, etcd, store } = difference;
    const answers = `  etcd:  ${textOf(etcd)}\n  store: ${textOf(store)}`;
    this.#setup.print(`Seed ${seed}:\n  ${this.#mode.describe(request)}\n${answers}`);
    return false;
  }

  /** Returns the first difference. */
  async #ask(pair: RunningPair<R>, requests: readonly R[]): Promise<Answers<R> | undefined> {
    for (const request of requests) {
      const answers = await pair.ask(request);
      count(this.requests, request.kind);
      if (answers.error !== undefined) count(this.errors, answers.error);
      if (!answers.isEqual) return answers;
    }
    return undefined;
  }

  async #checkKnownDifferences(pair: RunningPair<R>): Promise<void> {
    for (const { reason, requests, after = [] } of this.#mode.knownDifferences) {
      const answers: Answers<R>[] = [];
      for (const request of requests) answers.push(await pair.ask(request));
      for (const request of after) await pair.ask(request);
      const last = answers.pop();
      const isAsKnown = last?.isEqual === false && answers.every(({ isEqual }) => isEqual);
      const title = isAsKnown ? "Known difference" : "Known difference that doesn't exist any more";
      this.#setup.print(`${title}: ${reason}`);
    }
  }
}

function count(counts: Record<string, number>, name: string): void {
  counts[name] = (counts[name] ?? 0) + 1;
}

/** As JSON, without most of each long value. */
export function textOf(value: unknown): string {
  return JSON.stringify(value, (_, item: unknown) => {
    const text = item instanceof Uint8Array ? Buffer.from(item).toString("latin1") : item;
    if (typeof text === "string" && text.length > 200)
      return `${text.slice(0, 4)}... (${text.length})`;
    return typeof text === "bigint" ? String(text) : text;
  });
}
