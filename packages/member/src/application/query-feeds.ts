/**
 * Evaluates the queries that are watched (watches-2). A feed is one query with one input, and its
 * watches share its encoded answer. Any command may change that answer, so the query runs again.
 *
 * While readers wait, only the newest answer matters, so their feed is evaluated when there is
 * time. Feeds that have changed lately have their own share of it, so idle ones don't delay them.
 *
 * While a reader is busy, the answer may change and change back, as when a worker takes the only
 * job and the next one arrives. So its feed is also evaluated between any two commands, until the
 * answer differs. That has a share of the time too, beyond which the feed only notes a gap.
 */

import { areEqual, encodeInput, latin1Text } from "@holdfast/library";
import { stopIfBug } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { Sweep } from "./sweep.ts";
import { TimeShare } from "./time-share.ts";

/** An encoded answer, or what the query has thrown. */
type Outcome = Uint8Array | { readonly error: unknown };

export interface Feed {
  readonly key: string | symbol;
  readonly name: string;
  readonly input: unknown;
  /** Wakes each reader that waits. */
  readonly waiting: Set<() => void>;
  outcome: Outcome;
  /** `QueryFeeds.changes` at the time of the outcome; -1 before the first one. */
  seen: number;
  /** How often the answer was found to differ. */
  flips: number;
  /** How often a state has passed unseen while a reader was busy. */
  gaps: number;
  watches: number;
  busyReaders: number;
  /** A reader waits for the next evaluation, even if the answer stays the same. */
  isAwaited: boolean;
  activeUntil: number;
}

/** A feed counts as active for this long after a change of its answer. */
const ACTIVE_MS = 10_000;
const BURST_MS = 50;
const IDLE_BURST_MS = 20;
/** Readers decode or send an answer after its evaluation has ended, so that time is estimated. */
const DELIVERY_MS = 0.005;
const DELIVERY_MS_PER_BYTE = 0.000_01;

export class QueryFeeds {
  /** Grows with whatever may change the state, while there are feeds. */
  changes = 0;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #feeds = new Map<Feed["key"], Feed>();
  /** Each feed with a waiting reader is in one of these two. */
  readonly #active: Sweep<Feed>;
  readonly #idle: Sweep<Feed>;
  /** The feeds with a busy reader that has missed nothing so far. */
  readonly #tracked = new Set<Feed>();
  readonly #trackingShare: TimeShare;

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#machine = machine;
    this.#active = new Sweep(calls.clock, BURST_MS, (feed) => this.#visitActive(feed));
    this.#idle = new Sweep(calls.clock, IDLE_BURST_MS, (feed) => this.#visit(feed));
    this.#trackingShare = new TimeShare(calls.clock, BURST_MS);
  }

  /** Returns the feed for one more watch, which must call `leave` at its end. */
  join(name: string, input: unknown): Feed {
    const key = keyOf(name, input);
    const feed = this.#feeds.get(key) ?? newFeed(key, name, input);
    feed.watches++;
    this.#feeds.set(key, feed);
    this.#machine.watcher ??= (isReplaced) => this.#onChange(isReplaced);
    return feed;
  }

  leave(feed: Feed): void {
    if (--feed.watches > 0) return;
    this.#feeds.delete(feed.key);
    this.#tracked.delete(feed);
    this.#wake(feed);
    if (this.#feeds.size === 0) this.#machine.watcher = undefined;
  }

  /**
   * Brings the outcome up to date, and returns the ms that its delivery will take. The state must
   * not be in quarantine.
   */
  refresh(feed: Feed): number | "free" {
    if (feed.seen === this.changes) return 0;
    const outcome = this.#evaluate(feed);
    const hasChanged = !isSame(outcome, feed.outcome);
    if (hasChanged) {
      if (feed.seen >= 0) feed.activeUntil = this.#calls.clock.now() + ACTIVE_MS;
      feed.outcome = outcome;
      feed.flips++;
      this.#tracked.delete(feed);
    }
    feed.seen = this.changes;
    const woken = hasChanged || feed.isAwaited ? this.#wake(feed) : 0;
    // The changes of a lone watch are never held back, however slow its query is.
    if (hasChanged && this.#feeds.size === 1 && feed.watches === 1) return "free";
    const bytes = outcome instanceof Uint8Array ? outcome.length : 0;
    return woken * (DELIVERY_MS + bytes * DELIVERY_MS_PER_BYTE);
  }

  /** Calls `wake` once, when the outcome changes or a quarantine is in the way. */
  wait(feed: Feed, wake: () => void): void {
    feed.waiting.add(wake);
    if (feed.waiting.size > 1) return;
    const sweep = this.#calls.clock.now() < feed.activeUntil ? this.#active : this.#idle;
    sweep.add(feed);
    if (feed.seen !== this.changes) sweep.request();
  }

  /** A reader has taken the outcome. */
  beginBusy(feed: Feed): void {
    feed.busyReaders++;
    this.#tracked.add(feed);
  }

  /** The reader is back. If the state has changed meanwhile, the last state must be seen too. */
  endBusy(feed: Feed, hasChanges: boolean): void {
    if (--feed.busyReaders === 0) this.#tracked.delete(feed);
    if (!hasChanges || feed.seen === this.changes) return;
    if (!this.#mayTrack) {
      feed.gaps++;
      return;
    }
    const beganAt = this.#calls.clock.now();
    const laterMs = this.refresh(feed);
    if (laterMs !== "free") this.#trackingShare.charge(beganAt, laterMs);
  }

  get #mayTrack(): boolean {
    return this.#calls.barrier.isOpen && this.#trackingShare.waitMs === 0;
  }

  #onChange(isReplaced: boolean): void {
    for (const feed of this.#tracked) {
      if (!isReplaced && feed.seen === this.changes) continue;
      if (isReplaced || !this.#mayTrack) feed.gaps++;
      else if (this.#differs(feed)) feed.flips++;
      else continue;
      this.#tracked.delete(feed);
    }
    this.changes++;
    this.#active.request();
    this.#idle.request();
  }

  /** The next command is about to run, so no reader gets this answer. */
  #differs(feed: Feed): boolean {
    const beganAt = this.#calls.clock.now();
    const differs = !isSame(this.#evaluate(feed), feed.outcome);
    this.#trackingShare.charge(beganAt);
    return differs;
  }

  #visit(feed: Feed): number | "free" {
    const isWanted = this.#calls.barrier.isOpen && feed.waiting.size > 0;
    return isWanted ? this.refresh(feed) : this.#wake(feed) * DELIVERY_MS;
  }

  #visitActive(feed: Feed): number | "free" {
    if (this.#calls.clock.now() >= feed.activeUntil) {
      this.#active.delete(feed);
      this.#idle.add(feed);
    }
    return this.#visit(feed);
  }

  /** Returns the number of readers that were waiting. */
  #wake(feed: Feed): number {
    const { size } = feed.waiting;
    for (const wake of feed.waiting) wake();
    feed.waiting.clear();
    feed.isAwaited = false;
    this.#active.delete(feed);
    this.#idle.delete(feed);
    return size;
  }

  #evaluate({ name, input }: Feed): Outcome {
    try {
      return this.#machine.ask(name, input);
    } catch (error) {
      stopIfBug(this.#calls.replica, error);
      return { error };
    }
  }
}

/** An error differs from every outcome. */
export function isSame(one: Outcome, other: Outcome): boolean {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array)) return false;
  return one === other || areEqual(one, other);
}

function keyOf(name: string, input: unknown): Feed["key"] {
  try {
    const bytes = encodeInput([name, input]);
    return latin1Text(bytes, 0, bytes.length);
  } catch {
    // On a member, an input may be something that can't be compared, such as a function.
    return Symbol(name);
  }
}

function newFeed(key: Feed["key"], name: string, input: unknown): Feed {
  return {
    key,
    name,
    input,
    waiting: new Set(),
    outcome: { error: undefined },
    seen: -1,
    flips: 0,
    gaps: 0,
    watches: 0,
    busyReaders: 0,
    isAwaited: false,
    activeUntil: Number.NEGATIVE_INFINITY,
  };
}
