/** Sends random sequences of requests to an etcd and to Holdfast, and compares all answers. */

import { AUTH_ERRORS } from "./draw-auth.ts";
import { KEY_ERRORS } from "./draw-request.ts";
import { KNOWN_DIFFERENCES } from "./known-differences.ts";
import { type Answers, Pair } from "./pair.ts";
import type { Request } from "./request.ts";
import { runSequence } from "./sequences.ts";
import { type Endpoint, startHoldfast } from "./servers.ts";
import { UNARY_KINDS } from "./unary-calls.ts";

const DIFFERENCES_MAX = 5;

/** How many etcds run at the same time. Each waits most of the time, for its disk or a timer. */
const PAIRS = 4;

export interface Setup {
  readonly startEtcd: () => Promise<Endpoint>;
  /** It is older than 3.5.30, so it gets only requests that have meant the same since 3.4.23. */
  readonly isOld: boolean;
  readonly print: (text: string) => void;
  /** Ends the comparison early. */
  readonly signal: AbortSignal;
}

export class Comparison {
  /** The number of requests of each kind. */
  readonly requests: Record<string, number> = zeros([...UNARY_KINDS, "watch", "watch-cancel"]);
  /** The number of requests that were refused with each error. */
  readonly errors: Record<string, number> = zeros([...KEY_ERRORS, ...AUTH_ERRORS]);
  sequences = 0;
  differences = 0;
  readonly #setup: Setup;
  #nextSeed = 0;
  #endSeed = 0;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  /** Runs one sequence for each seed from `firstSeed` on. Stops after a few differences. */
  async run(firstSeed: number, sequences: number): Promise<void> {
    this.#nextSeed = firstSeed;
    this.#endSeed = firstSeed + sequences;
    const pairs = Math.min(PAIRS, sequences);
    await Promise.all(Array.from({ length: pairs }, () => this.#runSequences()));
    if (this.#setup.isOld || !this.#isGoingOn()) return;
    await this.#withPair((pair) => this.#checkKnownDifferences(pair));
  }

  #isGoingOn(): boolean {
    return this.differences < DIFFERENCES_MAX && !this.#setup.signal.aborted;
  }

  async #withPair(use: (pair: Pair) => Promise<void>): Promise<void> {
    const etcd = await this.#setup.startEtcd();
    let holdfast: Endpoint | undefined;
    let pair: Pair | undefined;
    try {
      holdfast = await startHoldfast();
      pair = new Pair(holdfast.url, etcd.url, this.#setup.isOld);
      await use(pair);
    } finally {
      pair?.close();
      await Promise.all([holdfast?.stop(), etcd.stop()]);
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
  async #runSequence(pair: Pair, seed: number): Promise<boolean> {
    const difference = await runSequence(pair, seed, (requests) => this.#ask(pair, requests));
    this.sequences++;
    if (difference === undefined || difference === "late") return difference === undefined;
    this.#report(`Seed ${seed}`, difference);
    return false;
  }

  /** Returns the first difference. */
  async #ask(pair: Pair, requests: readonly Request[]): Promise<Answers | undefined> {
    for (const request of requests) {
      const answers = await pair.ask(request);
      count(this.requests, request.kind);
      if (answers.error !== undefined) count(this.errors, answers.error);
      if (!answers.isEqual) return answers;
    }
    return undefined;
  }

  async #checkKnownDifferences(pair: Pair): Promise<void> {
    for (const { reason, requests, after = [] } of KNOWN_DIFFERENCES) {
      const answers: Answers[] = [];
      for (const request of requests) answers.push(await pair.ask(request));
      for (const request of after) await pair.ask(request);
      const last = answers.at(-1);
      const wrong = answers.find((one) => one.isEqual === (one === last));
      if (wrong === undefined) this.#setup.print(`Known difference: ${reason}`);
      else this.#report(`Known difference that has changed: ${reason}`, wrong);
    }
  }

  #report(title: string, { request, etcd, holdfast }: Answers): void {
    this.differences++;
    const answers = `  etcd:     ${textOf(etcd)}\n  Holdfast: ${textOf(holdfast)}`;
    this.#setup.print(`${title}:\n  ${textOf(request)}\n${answers}`);
  }
}

function zeros(names: readonly string[]): Record<string, number> {
  return Object.fromEntries(names.map((name) => [name, 0]));
}

function count(counts: Record<string, number>, name: string): void {
  counts[name] = (counts[name] ?? 0) + 1;
}

/** As JSON, without most of each long value. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_, item: unknown) => {
    const text = item instanceof Uint8Array ? Buffer.from(item).toString("latin1") : item;
    if (typeof text === "string" && text.length > 200)
      return `${text.slice(0, 4)}... (${text.length})`;
    return typeof text === "bigint" ? String(text) : text;
  });
}
