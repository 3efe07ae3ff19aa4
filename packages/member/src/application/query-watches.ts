/**
 * Decides when a watch of a query yields: if the answer differs from its last one, or if the answer
 * has changed and changed back while the reader was busy (watches-1).
 *
 * If states have passed unseen, the watch can't know that. It repeats its answer all the same,
 * because a worker must not sleep beside waiting work. The commands of a reader may cause its next
 * repeat, so repeats back off.
 */

import { noTimeout } from "@holdfast/library";
import type { Signal, Timer } from "@holdfast/replica";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { type Feed, isSame, QueryFeeds } from "./query-feeds.ts";

interface Watch {
  readonly feed: Feed;
  readonly signal: Signal | undefined;
  /** The repeats since the last new answer, and those in a row that only a gap has caused. */
  repeats: number;
  doubts: number;
  /** Ends the current wait. */
  wake: () => void;
}

const NEVER = Number.POSITIVE_INFINITY;
/** The longest time from an answer to its repeat, if the answer is known to have changed. */
const REPEAT_MS_MAX = 100;
/** The first and the longest wait before a repeat in doubt. */
const DOUBT_MS = 100;
const DOUBT_MS_MAX = 2000;
/** Many repeats at the same moment would use up the time for tracking again. */
const DOUBT_SPACING_MS = 5;

export class QueryWatches {
  readonly #calls: MemberCalls;
  readonly #feeds: QueryFeeds;
  /** The watches that wait for a repeat in doubt. */
  #doubting = 0;

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#feeds = new QueryFeeds(calls, machine);
  }

  /** See `MemberApplication.watch`. The input has been validated. */
  async *follow(
    name: string,
    input: unknown,
    signal: Signal | undefined,
    wasBusy: () => boolean,
  ): AsyncGenerator<Uint8Array, void> {
    const feeds = this.#feeds;
    const feed = feeds.join(name, input);
    const watch: Watch = { feed, signal, repeats: 0, doubts: 0, wake: () => {} };
    let isOpen = true;
    let isBusy = false;
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      signal?.removeEventListener("abort", close);
      if (isBusy) feeds.endBusy(feed, false);
      feeds.leave(feed);
      watch.wake();
    };
    // The reader may never ask for the next answer.
    signal?.addEventListener("abort", close);
    try {
      await this.#calls.read(() => feeds.refresh(feed), noTimeout(signal));
      while (!hasFired(signal)) {
        const { outcome, flips, gaps } = feed;
        if (!(outcome instanceof Uint8Array)) throw outcome.error;
        const { changes } = feeds;
        const yieldedAt = this.#calls.clock.now();
        isBusy = true;
        feeds.beginBusy(feed);
        yield outcome;
        if (!isOpen) return;
        isBusy = false;
        const mayHaveMissed = changes !== this.#feeds.changes && wasBusy();
        feeds.endBusy(feed, mayHaveMissed);
        const hasFlipped = mayHaveMissed && feed.flips !== flips;
        const isInDoubt = mayHaveMissed && !hasFlipped && feed.gaps !== gaps;
        watch.doubts = isInDoubt ? watch.doubts + 1 : 0;
        await this.#untilDue(watch, outcome, this.#repeatAt(watch, hasFlipped, yieldedAt));
      }
    } catch (error) {
      if (!hasFired(signal)) throw error;
    } finally {
      close();
    }
  }

  #repeatAt({ repeats, doubts }: Watch, hasFlipped: boolean, yieldedAt: number): number {
    if (hasFlipped) return yieldedAt + Math.min(2 ** repeats - 1, REPEAT_MS_MAX);
    if (doubts === 0) return NEVER;
    const backoffMs = Math.min(DOUBT_MS * 2 ** (doubts - 1), DOUBT_MS_MAX);
    return this.#calls.clock.now() + backoffMs + this.#doubting * DOUBT_SPACING_MS;
  }

  /** Resolves when the outcome of the feed is the next one to yield, or when the signal fires. */
  async #untilDue(watch: Watch, last: Uint8Array, repeatAt: number): Promise<void> {
    const { feed, signal } = watch;
    const { barrier, clock } = this.#calls;
    const doubting = Math.sign(watch.doubts);
    this.#doubting += doubting;
    // An older answer could show work that the reader has just done.
    let oldest = this.#feeds.changes;
    while (!hasFired(signal)) {
      if (!barrier.isOpen) {
        await barrier.wait(clock, signal);
        oldest = this.#feeds.changes;
        continue;
      }
      const waitMs = isSame(feed.outcome, last) ? repeatAt - clock.now() : 0;
      if (waitMs <= 0 && feed.seen >= oldest) break;
      feed.isAwaited ||= waitMs <= 0;
      await this.#sleep(watch, waitMs > 0 ? waitMs : NEVER);
    }
    this.#doubting -= doubting;
    watch.repeats = isSame(feed.outcome, last) ? watch.repeats + 1 : 0;
  }

  async #sleep(watch: Watch, limitMs: number): Promise<void> {
    let timer: Timer | undefined;
    await new Promise<void>((wake) => {
      watch.wake = wake;
      this.#feeds.wait(watch.feed, wake);
      if (limitMs < NEVER) timer = this.#calls.clock.setTimer(Math.ceil(limitMs), wake);
    });
    timer?.cancel();
    watch.feed.waiting.delete(watch.wake);
  }
}

export function hasFired(signal: Signal | undefined): boolean {
  return signal?.aborted === true;
}
