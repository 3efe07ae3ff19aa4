/**
 * The commands that a machine has scheduled, in the order in which they are due.
 *
 * A timer waits for a log time or for a date. The *offset* relates the two: it is the date at log
 * time 0, by the leader's last entry with its clock. It is undefined while the log has no date.
 */

import { Hash } from "../values/hash.ts";
import { treeOf } from "../values/value-tree.ts";
import { TimerHeap } from "./timer-heap.ts";

export interface Scheduled {
  readonly key: string;
  /** The timer doesn't fire before this log time, in ms. */
  readonly dueAt: number;
  /** The command with its input, from `encodeCall`. */
  readonly call: Uint8Array;
  /** The timer also waits for this date, in ms since 1970, unless it has fired already. */
  readonly date?: number | undefined;
  /** Only if its command has failed: how often, and with which message the last time. */
  readonly failure?: { readonly count: number; readonly message: string } | undefined;
  /** Only if the input has shared objects: the hash of the timer with an input that has none. */
  readonly digest?: number | undefined;
}

interface Queued extends Scheduled {
  /** Timers that are due together fire in the order in which they were set. */
  readonly nth: number;
}

const NEVER = Number.POSITIVE_INFINITY;
/** How far the clocks of members may differ. */
const SKEW_MS = 1000;
/** An input that would be larger without its shared objects is compared as it is. */
const TREE_BYTES_MAX = 4 << 20;

/**
 * `at.date` for a timer (application-18). `planned` is the date of the command that has set it plus
 * the delay. A timer for midnight mustn't see the day before because another clock lags a little.
 */
export function firingDate(planned: number, now: number = planned): number {
  return planned - now > SKEW_MS ? now : Math.max(planned, now);
}

/** The log time at which a timer fires, unless the offset changes. */
export function dueTimeOf(timer: Scheduled, offset: number | undefined): number {
  if (!awaitsDate(timer)) return timer.dueAt;
  return offset === undefined ? NEVER : Math.max(timer.dueAt, (timer.date as number) - offset);
}

/**
 * The timer as members compare it from format 8 on, whichever objects of its input are identical.
 */
export function comparable({ key, dueAt, call, date, failure }: Scheduled): Scheduled {
  const tree = treeOf(call, TREE_BYTES_MAX) ?? call;
  const digest = tree === call ? undefined : digestOf({ key, dueAt, call: tree, date, failure });
  return { key, dueAt, call, date, failure, digest };
}

export class Timers {
  /** A sum over all timers, for comparing members. */
  digest = 0;
  /** The timers whose command has failed, by key. The one that has failed last comes last. */
  readonly failing: Map<string, Scheduled> = new Map();
  /** In the order in which they were set. */
  readonly #byKey = new Map<string, Queued>();
  readonly #isLive = (timer: Queued): boolean => this.#byKey.get(timer.key) === timer;
  readonly #byTime = new TimerHeap(compareTimes, this.#isLive);
  readonly #byDate = new TimerHeap(compareDates, this.#isLive);
  #count = 0;

  constructor(all: readonly Scheduled[] = []) {
    for (const timer of all) this.set(timer);
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** Whether any timer waits for a date. */
  get hasDates(): boolean {
    return this.#byDate.size > 0;
  }

  /** The earliest date for which a timer waits. */
  get firstDate(): number {
    return this.#byDate.top?.date ?? NEVER;
  }

  /** When the first timer is due that doesn't wait for a date, in log time. */
  get countdown(): number {
    return this.#byTime.top?.dueAt ?? NEVER;
  }

  /** When the first timer is due, in log time. */
  deadline(offset: number | undefined): number {
    const { top } = this.#byDate;
    return top === undefined ? this.countdown : Math.min(this.countdown, dueTimeOf(top, offset));
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** The timers that are due first, in order: `count`, or fewer among very many canceled ones. */
  soonest(count: number, offset?: number): Scheduled[] {
    const both = [...this.#byTime.first(count), ...this.#byDate.first(count)];
    return both.sort(inOrderAt(offset)).slice(0, count);
  }

  /** In the order in which they were set. */
  values(): Iterable<Scheduled> {
    return this.#byKey.values();
  }

  /** What the constructor takes. */
  all(): Scheduled[] {
    return Array.from(this.#byKey.values(), savedOf);
  }

  /** In the order in which they fire. */
  sorted(offset?: number): Scheduled[] {
    return [...this.#byKey.values()].sort(inOrderAt(offset));
  }

  set({ key, dueAt, call, date, failure, digest }: Scheduled): void {
    this.cancel(key);
    const timer = { key, dueAt, call, date, failure, digest, nth: this.#count++ };
    this.#byKey.set(key, timer);
    if (failure !== undefined) this.failing.set(key, timer);
    this.digest ^= digestOf(timer);
    this.#heapOf(timer).add(timer);
  }

  cancel(key: string): boolean {
    const timer = this.#byKey.get(key);
    if (timer === undefined) return false;
    this.#byKey.delete(key);
    if (timer.failure !== undefined) this.failing.delete(key);
    this.digest ^= digestOf(timer);
    this.#heapOf(timer).noteCanceled();
    return true;
  }

  /** Removes and yields each timer that is due at this log time. The caller may set others. */
  *takeDue(time: number, offset: number | undefined): Generator<Scheduled, void> {
    const byDate = this.#byDate;
    const compare = inOrderAt(offset);
    // These have a past date, but this entry has set them. They must not hold up the others.
    const fresh: Queued[] = [];
    try {
      for (;;) {
        for (let { top } = byDate; top && top.dueAt > time && isPast(top); { top } = byDate) {
          fresh.push(top);
          byDate.setAside();
        }
        const tops = [this.#byTime.top, byDate.top].filter(isDue);
        const [first] = tops.sort(compare);
        if (first === undefined) return;
        this.cancel(first.key);
        yield first;
      }
    } finally {
      for (const timer of fresh) if (this.#isLive(timer)) byDate.putBack(timer);
    }
    function isPast({ date = NEVER }: Queued): boolean {
      return date <= time + (offset ?? -NEVER);
    }
    function isDue(timer: Queued | undefined): timer is Queued {
      return timer !== undefined && dueTimeOf(timer, offset) <= time;
    }
  }

  #heapOf(timer: Scheduled): TimerHeap<Queued> {
    return awaitsDate(timer) ? this.#byDate : this.#byTime;
  }
}

function awaitsDate({ date, failure }: Scheduled): boolean {
  return date !== undefined && failure === undefined;
}

function compareTimes(one: Queued, other: Queued): number {
  return one.dueAt - other.dueAt || one.nth - other.nth;
}

function compareDates(one: Queued, other: Queued): number {
  return (one.date as number) - (other.date as number) || one.nth - other.nth;
}

/** Orders timers of both kinds. Without an offset, those with a date come last. */
function inOrderAt(offset = -Number.MAX_SAFE_INTEGER): (one: Queued, other: Queued) => number {
  const timeOf = (timer: Queued): number =>
    awaitsDate(timer) ? (timer.date as number) - offset : timer.dueAt;
  return (one, other) => timeOf(one) - timeOf(other) || one.nth - other.nth;
}

/** Leaves out the fields that a timer doesn't have, which 0.11 doesn't know. */
function savedOf({ key, dueAt, call, date, failure, digest }: Scheduled): Scheduled {
  const isPlain = date === undefined && failure === undefined && digest === undefined;
  return isPlain ? { key, dueAt, call } : { key, dueAt, call, date, failure, digest };
}

/** The message of a failure may differ between members, so it isn't hashed. */
function digestOf({ key, dueAt, call, date, failure, digest }: Scheduled): number {
  if (digest !== undefined) return digest;
  const hash = new Hash().text(key).number(dueAt).bytes(call);
  if (date !== undefined) hash.number(date);
  return (failure === undefined ? hash : hash.word(failure.count)).value;
}
