/**
 * Adaptive limit on the calls that a process has in flight. A cluster that gets more than it can do
 * works on each call so late that its caller has given up, and then completes nothing. So a process
 * keeps only as many calls in flight as the cluster answers within a target latency (Little's law).
 * The others wait here, in order and at no cost to the cluster. A call that has too little time
 * left at its turn fails without being sent (overload-1, overload-2).
 */

import { assert } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { Alarm, Chain, Link, withoutStack } from "@holdfast/replica";
import { NotDone, Unknown } from "../errors.ts";
import type { Deadline } from "./deadline.ts";
import { OVERLOADED } from "./retry.ts";

export interface CallWindowOptions {
  /**
   * The latency that the window aims at, in ms, unless single calls are slow. Default 250. More
   * calls in flight would add no throughput. They would cost the members more garbage collections,
   * each a long pause for a member with little CPU.
   */
  readonly targetMs?: number;
  /** An answer is late after this time, and the window is idle without one. Default 1000. */
  readonly lateMs?: number;
  /** The limit after an idle time. It grows with each fast round trip. Default 32. */
  readonly firstLimit?: number;
  /** Calls in flight, however fast the cluster is. Default: any number. */
  readonly inFlightMax?: number;
  /** No call is sent while those in flight have this many bytes. Default: any number. */
  readonly bytesMax?: number;
  /** The error for a call that can't be sent in time, if the cause is not the load. */
  readonly outage?: () => NotDone | undefined;
  /** Called for each answer that is late, with the time at which its call was sent. */
  readonly onLate?: (sentAt: number) => void;
}

/** `timeoutMs` is read again whenever it matters, so it may be extended. */
interface Limits extends Pick<Deadline, "signal" | "timeoutMs"> {
  /** The highest latency to aim at. Default: twice `lateMs`, and at most half of `timeoutMs`. */
  readonly latencyMaxMs?: number;
}

/** The place of a call in flight. */
export interface WindowSlot {
  /** The call goes on, but no longer waits for the cluster. Harmless a second time. */
  readonly free: () => void;
}

interface Waiter {
  readonly limits: Limits;
  /** Each of these takes the call out of the queue. */
  readonly start: () => void;
  readonly fail: () => void;
  /** The time limit that it had when it was made. */
  readonly timeoutMs: number;
}

interface Flight {
  readonly calledAt: number;
  readonly sentAt: number;
  readonly latencyMaxMs: number;
  readonly timeoutMs: number;
  readonly hasWaited: boolean;
  readonly bytes: number;
}

/** The latency of a call, and how many were in flight once it was sent. */
interface Sample {
  readonly tookMs: number;
  readonly inFlight: number;
}

/** The limit falls below this share of the first one only if calls are about to time out. */
const LEAST_SHARE = 1 / 4;
/** However short the time limit of a call is, the window aims at no lower latency. */
const TARGET_MS_MIN = 250;
/** However slow the last answers were, a call that still has this share of its time is sent. */
const FRESH_SHARE = 0.75;
/** A fast round trip doubles the limit. If the cluster is far away, it may multiply it by this. */
const GROWTH_MAX = 8;
/** What a slow answer adds to a limit that has fallen below `LEAST_SHARE`. */
const CROWDED_GROWTH = 1 / 16;
/** The next round trip to a cluster that is far away may risk this many times the target. */
const PROBE_RATIO = 4;
/** The network and the disk delay a call by at most this many times the lowest latency. */
const JITTER_RATIO = 3;
/** A call that takes this many times as long as the one before it has met a pause, not a queue. */
const PAUSE_RATIO = 4;
/** Minimum time between two looks at the deadlines of the calls that wait. */
const LOOK_MS = 10;
const TOO_SLOW =
  "The cluster is too slow to reach this call in time: call less often, allow more time, or give " +
  "the members more CPU";

export class CallWindow {
  /** When the cluster has last answered a call. */
  answeredAt: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #options: CallWindowOptions;
  readonly #targetMs: number;
  readonly #lateMs: number;
  readonly #firstLimit: number;
  readonly #queue = new Chain<Waiter>();
  /** Exists while calls wait. */
  #alarm: Alarm | undefined;
  #limit: number;
  #inFlight = 0;
  #bytesInFlight = 0;
  /** The latency when few calls are in flight. Fewer calls wouldn't make it shorter. */
  #baseMs = 0;
  /** The lowest latency since the window was idle. */
  #lowestMs = Number.POSITIVE_INFINITY;
  /** The recent peak of the latency of calls that had to wait; 0 while none waits. */
  #latencyMs = 0;
  /** Of the call that has ended last. */
  #last: Sample | undefined;
  /** No call has missed the target since the window was idle, so the cluster may take far more. */
  #isSlowStart = true;
  /** A call has run out of time in the queue since that was last empty. */
  #hasFailed = false;
  #isOpen = false;
  #isAdvancing = false;

  constructor(clock: Clock, options: CallWindowOptions = {}) {
    this.#clock = clock;
    this.#options = options;
    this.#targetMs = options.targetMs ?? TARGET_MS_MIN;
    this.#lateMs = options.lateMs ?? 1000;
    this.#firstLimit = options.firstLimit ?? 32;
    this.#limit = this.#firstLimit;
  }

  /** The calls in flight, and those that wait. */
  get size(): number {
    return this.#inFlight + this.#queue.size;
  }

  /**
   * Calls `send` after all earlier calls, at once if there is space, and ends like it. Rejects with
   * `NotDone` if the call gives up before. `send` must not throw.
   */
  run<T>(limits: Limits, send: (slot: WindowSlot) => Promise<T>, bytes = 0): Promise<T> {
    const calledAt = this.#clock.now();
    const { signal, timeoutMs } = limits;
    const { latencyMaxMs = Math.min(2 * this.#lateMs, timeoutMs / 2) } = limits;
    const isIdle = this.size === 0 && calledAt > this.answeredAt + this.#lateMs;
    if (isIdle) this.#startSlowly();
    // A lower limit would outlast the overload, as it hardly grows while other processes are busy.
    if (this.size === 0) this.#limit = Math.max(this.#limit, LEAST_SHARE * this.#firstLimit);
    if ((this.#queue.size === 0 && this.#hasSpace) || signal?.aborted === true) {
      return this.#start(send, {
        calledAt,
        sentAt: calledAt,
        latencyMaxMs,
        timeoutMs,
        hasWaited: false,
        bytes,
      });
    }
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#leave(link);
        const sentAt = this.#clock.now();
        const flight = { calledAt, sentAt, latencyMaxMs, timeoutMs, hasWaited: true, bytes };
        this.#start(send, flight).then(resolve, reject);
      };
      const fail = (): void => {
        if (signal?.aborted !== true) this.#hasFailed = true;
        this.#leave(link);
        reject(withoutStack(() => this.#failure(limits, calledAt)));
      };
      const link: Link<Waiter> = new Link({ limits, start, fail, timeoutMs });
      this.#queue.add(link);
      signal?.addEventListener("abort", fail);
      this.#alarm ??= new Alarm(this.#clock, () => this.#expire());
      this.#alarm.by(calledAt + timeoutMs);
    });
  }

  /** Sends all calls from now on. For a port that closes, and ends them itself. */
  open(): void {
    this.#isOpen = true;
    this.#advance();
  }

  #startSlowly(): void {
    this.#limit = this.#firstLimit;
    this.#lowestMs = Number.POSITIVE_INFINITY;
    this.#isSlowStart = true;
  }

  get #hasSpace(): boolean {
    const { inFlightMax = Number.POSITIVE_INFINITY, bytesMax = Number.POSITIVE_INFINITY } =
      this.#options;
    if (this.#bytesInFlight >= bytesMax) return this.#isOpen;
    return this.#isOpen || this.#inFlight < Math.min(Math.floor(this.#limit), inFlightMax);
  }

  #start<T>(send: (slot: WindowSlot) => Promise<T>, flight: Flight): Promise<T> {
    const inFlight = ++this.#inFlight;
    this.#bytesInFlight += flight.bytes;
    const before = this.#last;
    let isFree = false;
    const end = (isAnswered: boolean): void => {
      if (isFree) return;
      isFree = true;
      const tookMs = this.#clock.now() - flight.sentAt;
      if (isAnswered) this.#noteAnswer(flight, tookMs, inFlight);
      this.#last = { tookMs, inFlight };
      this.#adapt(flight, this.#last, before, isAnswered);
      if (flight.hasWaited) this.#noteLatency(tookMs, before);
      this.#inFlight--;
      this.#bytesInFlight -= flight.bytes;
      this.#advance();
    };
    const free = (): void => end(true);
    const sent = send({ free });
    sent.then(free, (error: unknown) => {
      // The cluster still works on a command whose caller has given up.
      if (error instanceof Unknown) error.outcome().then(free, () => end(false));
      else end(!(error instanceof NotDone));
    });
    return sent;
  }

  #noteAnswer({ calledAt, sentAt }: Flight, tookMs: number, inFlight: number): void {
    this.answeredAt = sentAt + tookMs;
    this.#lowestMs = Math.min(this.#lowestMs, tookMs);
    if (inFlight <= LEAST_SHARE * this.#firstLimit) this.#baseMs = tookMs;
    else this.#baseMs = Math.min(this.#baseMs, smoothed(this.#baseMs, tookMs));
    const isLate = tookMs > this.#lateMs || this.answeredAt > calledAt + 2 * this.#lateMs;
    if (isLate) this.#options.onLate?.(sentAt);
  }

  /** `before` is the call that had ended last when this one was sent. */
  #adapt(flight: Flight, sample: Sample, before: Sample | undefined, isAnswered: boolean): void {
    const { tookMs } = sample;
    const inFlight = Math.max(sample.inFlight, this.#inFlight);
    // A slow disk or network makes each call late, but can do many at once.
    const wantedMs = Math.max(this.#targetMs, JITTER_RATIO * this.#baseMs);
    const targetMs = Math.max(Math.min(wantedMs, flight.latencyMaxMs), TARGET_MS_MIN);
    const fitting = (inFlight * targetMs) / tookMs;
    // The limit grows only while calls take half of the target, since latency rises faster than
    // the load once the members are saturated. Calls that time out in flight waste their work.
    const safeMs = Math.min(targetMs, Math.max(targetMs / 2, 2 * this.#baseMs));
    // A limit that was never used says nothing about the cluster.
    const tried = Math.max(2 * inFlight, this.#firstLimit);
    if (tookMs > targetMs) {
      this.#isSlowStart = false;
      // A few slow commands from each of many processes can already be too much. The latency of
      // single calls then includes the work of the others, so it justifies no higher target.
      const isCritical =
        this.#queue.size > 0 && tookMs > Math.max(this.#lateMs, flight.timeoutMs / 2);
      const lowered = isCritical
        ? Math.max(1, (inFlight * this.#targetMs) / tookMs)
        : Math.max(LEAST_SHARE * this.#firstLimit, Math.ceil(fitting));
      this.#limit = Math.min(this.#limit, lowered);
    } else if (isAnswered && this.#limit < Math.min((inFlight * safeMs) / tookMs, tried)) {
      const isFar = this.#isSlowStart && flight.hasWaited && this.#isFlat(before, sample);
      const riskedMs = PROBE_RATIO * Math.min(targetMs, this.#lateMs);
      const growth = isFar ? Math.min(riskedMs / tookMs, GROWTH_MAX) : 2;
      // If all those processes doubled their limits again, the calls in flight would time out.
      const isCrowded = this.#limit < LEAST_SHARE * this.#firstLimit && tookMs > this.#targetMs;
      this.#limit += isCrowded ? CROWDED_GROWTH : Math.max(growth - 1, 1);
    }
  }

  /**
   * Many more calls took hardly longer, so the latency is that of the network or the disk. A member
   * with a CPU quota looks the same, as it works in bursts, but it answers some calls much sooner.
   */
  #isFlat(before: Sample | undefined, { tookMs, inFlight }: Sample): boolean {
    if (before === undefined || tookMs > JITTER_RATIO * this.#lowestMs) return false;
    return inFlight >= 1.5 * before.inFlight && tookMs <= 1.2 * before.tookMs;
  }

  /** An election delays the calls in flight, but says nothing about those that still wait. */
  #noteLatency(tookMs: number, before: Sample | undefined): void {
    const lastingMs = Math.min(tookMs, PAUSE_RATIO * (before?.tookMs ?? tookMs));
    this.#latencyMs = Math.max(lastingMs, smoothed(this.#latencyMs, lastingMs));
  }

  #advance(): void {
    // A call may free its slot while it is started.
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    for (let next = this.#queue.first; next && this.#hasSpace; next = this.#queue.first) {
      // In a single burst no later call can use the place better, so a fair chance is enough.
      const isBurst = !this.#hasFailed && !this.#hasTime(this.#queue.last ?? next, 2);
      if (this.#hasTime(next, isBurst ? 0.5 : 2) || this.#isOpen) next.start();
      else next.fail();
    }
    if (this.#queue.size === 0) this.#latencyMs = 0;
    this.#isAdvancing = false;
  }

  /** Whether the call has this many times the recent latency left. */
  #hasTime({ limits, timeoutMs }: Waiter, margin: number): boolean {
    return limits.timeoutMs > Math.min(margin * this.#latencyMs, FRESH_SHARE * timeoutMs);
  }

  #leave(link: Link<Waiter>): void {
    assert(this.#queue.delete(link), "call window: a call leaves the queue twice");
    link.value.limits.signal?.removeEventListener("abort", link.value.fail);
    if (this.#queue.size > 0) return;
    this.#hasFailed = false;
    this.#alarm?.stop();
    this.#alarm = undefined;
  }

  #expire(): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { limits, fail } of this.#queue) {
      const { timeoutMs } = limits;
      if (timeoutMs === 0) fail();
      else nextMs = Math.min(nextMs, timeoutMs);
    }
    this.#alarm?.by(this.#clock.now() + Math.max(nextMs, LOOK_MS));
  }

  #failure({ signal }: Limits, calledAt: number): NotDone {
    if (signal?.aborted === true) return new NotDone("aborted", "Aborted before it began");
    const outage = this.#options.outage?.();
    if (outage !== undefined) return outage;
    if (this.answeredAt >= calledAt) return new NotDone(OVERLOADED, TOO_SLOW);
    return new NotDone(
      "no-answer",
      "The cluster hasn't answered the calls before this one in time",
    );
  }
}

function smoothed(averageMs: number, sampleMs: number): number {
  return (7 * averageMs + sampleMs) / 8;
}
