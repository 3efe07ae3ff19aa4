/**
 * A lease of the store that this process keeps alive. Its holder knows in time that it may end: the
 * rules are `locks-1` to `locks-20` in docs/internals/protocol.md.
 */

import type { CommandResponse, Compare, KeyValue } from "@holdfast/kv";
import { shareClasses } from "@holdfast/raft";
import type { Signal, Timer } from "@holdfast/replica";
import type { LeaseSignal } from "../abort-signal.ts";
import { NotDone, Unknown } from "../errors.ts";
import { bytesOf, queueKey } from "../keyspace/keys.ts";
import { shown } from "../known-options.ts";
import { detached, type Platform } from "../platform.ts";
import { showAs } from "../show-as.ts";
import { retry } from "../waiting/retry.ts";
import { JoinedSignal, latch, settles } from "../waiting/signals.ts";
import { LeaseEnded } from "./lease-ended.ts";
import type { Protection } from "./lease-table.ts";
import {
  BLOCKED_MS,
  CHECK_MS,
  FAILOVER_MS,
  JUMP_MS,
  type LeaseTerms,
  type Look,
  OVERDUE_RATIO,
  PERIOD_MS_MIN,
  RENEWALS_PER_HOLD,
  SPEED_RATIO,
} from "./lease-terms.ts";

/**
 * The hold on a name. `await using` releases it at the end of the block.
 *
 * @example
 * ```ts
 * await cluster.lock("order:42", async ({ token }) => {
 *   await database.query("update orders set fence = $2 where id = $1 and fence < $2", [42, token]);
 * });
 * ```
 */
export interface Lease extends AsyncDisposable {
  /** Higher for each holder. A database that compares it can refuse writes of earlier holders. */
  readonly token: number;
  /**
   * Fires before another can hold it, also when it is released. If the process stood still for too
   * long, it fires when the process goes on. Its reason is a {@link LeaseEnded}.
   */
  readonly signal: LeaseSignal;
  /**
   * Frees the name; harmless a second time. Never rejects: if the cluster hasn't confirmed it after
   * 5 s, it resolves, and the release is repeated in the background.
   *
   * @example
   * ```ts
   * const lock = await cluster.lock("order:42");
   * await charge(order).finally(() => lock.release());
   * ```
   */
  release(): Promise<void>;
}

/** Options of all calls that give a lease. */
export interface LeaseOptions {
  /**
   * How long the name stays taken after its holder has died, in ms, from 5000 to 86,400,000.
   * Default 10,000. The holder itself stops earlier: after 7.2 s without the cluster. A member that
   * restarts in the same directory on the same machine frees its former names at once.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Ends the wait, and fires the signal of the lease afterwards. A task keeps the name until it
   * ends. A lease without a task is no longer renewed. To limit the wait alone, use `waitMs`.
   */
  readonly signal?: LeaseSignal | undefined;
}

const RELEASED = "was released";

export const TTL_MS = 10_000;

/** Long enough for an election. A caller of `release` doesn't wait longer for the cluster. */
export const RELEASE_MS = 5000;

/**
 * Whether a lease was renewed. A number means that the renewal isn't committed yet, and that the
 * lease may lack this many ms of its time to live (links-6).
 */
export type Renewed = boolean | number;

export class HeldLease implements Lease {
  readonly id: bigint;
  readonly name: string;
  /** The key in the store, the same as that of etcd's locks and elections. */
  readonly key: Uint8Array;
  readonly ttlS: number;
  /** The time between two renewals. */
  readonly periodMs: number;
  /** The revision that has created the key of this lease; 0 before. */
  token = 0;
  /** When its turn has come, by the steady clock; undefined before. */
  heldAt: number | undefined;
  /** It waits for its name. Nothing relies on it, so only the store ends it (locks-11). */
  isWaiting = false;
  /** It has ended for lack of renewals, not by the will of its caller or an operator. */
  hasLapsed = false;
  /** It has ended while its holder relied on it, and that was reported. */
  isLost = false;
  /** See `LeaseTerms`. */
  keepMs: number;
  /** A write that needs the lease, so the store must not end it before. */
  lastWrite: Promise<unknown> | undefined;
  /** Resolves when the puts have ended that were given to `outlast`. */
  puts: Promise<void> | undefined;
  /** Resolves when `release` is called. */
  readonly released: Promise<void>;
  /** Resolves when the store has confirmed the end, or can't be asked any more. */
  readonly ended: Promise<void>;
  readonly #platform: Platform;
  readonly #terms: LeaseTerms<HeldLease>;
  readonly #holdMs: number;
  /** Many holders never read their signal, so it and its error are made on demand. */
  #controller: ReturnType<Platform["createController"]> | undefined;
  readonly #fired = new JoinedSignal();
  /** Why the signal has fired; undefined before. */
  #why: string | undefined;
  #detail: string | undefined;
  readonly #aborted = (): void => this.fire("was given up by the signal in the options");
  readonly #releasing = latch();
  /** Fires when the lease is released, or has ended in the store. */
  readonly #over = new JoinedSignal();
  /** False if it is certain that the store doesn't have the lease, and won't get it. */
  #mayExist = Promise.resolve(false);
  /** The age at which the last command was sent that has certainly renewed the lease. */
  #confirmedMs = 0;
  /** The age at which the last command was sent that may have done so. */
  #triedMs = 0;
  /** The age at which the signal has fired. */
  #firedMs = Number.POSITIVE_INFINITY;
  #renewals = 0;
  /** The last renewal has given less than the whole time, so the next ones come sooner. */
  #isShortened = false;
  #look: Look;
  /** Set if the time runs out between two ticks. */
  #timer: Timer | undefined;
  #release: Promise<void> | undefined;
  /** The age at which the last long pause of this process has ended. */
  #resumedMs = Number.NEGATIVE_INFINITY;
  /** How long the event loop was blocked between the last renewal and the last look. */
  #blockedMs = 0;
  #hasLapsedInBlock = false;
  #onLastWrite: (() => void) | undefined;
  /** Set while the lease thread would renew the lease during a block (locks-19). */
  #protection: Protection | undefined;
  /** When the protection should end; 0 if none is wanted. A lone member can't give any yet. */
  #protectedUntilMs = 0;

  /** The caller must now send the command that grants the lease. */
  constructor(platform: Platform, name: string, terms: LeaseTerms<HeldLease>) {
    const { ttlMs = TTL_MS, signal, keepMs } = terms;
    this.id = terms.keeper.nextId(terms.isTerm);
    this.name = name;
    this.key = bytesOf(queueKey(name, this.id));
    this.ttlS = Math.ceil(ttlMs / 1000);
    this.keepMs = keepMs;
    this.released = this.#releasing.opened;
    this.ended = this.released.then(() => this.#revoke());
    this.#platform = platform;
    this.#terms = terms;
    this.#holdMs = (ttlMs - JUMP_MS) / SPEED_RATIO;
    const spareMs = Math.max(PERIOD_MS_MIN, this.#holdMs - FAILOVER_MS);
    this.periodMs = Math.min(this.#holdMs / RENEWALS_PER_HOLD, spareMs);
    this.#look = { ageMs: 0, steadyMs: platform.clock.now(), dateMs: platform.date() };
    signal?.addEventListener("abort", this.#aborted);
    terms.keeper.add(this);
  }

  /** True in the store for as long as no other can hold the name. */
  get guard(): Compare {
    return { key: this.key, target: "create", result: "equal", operand: this.token };
  }

  /** Looks at the clocks first: after a pause, its owner may run before the timers do. */
  get signal(): LeaseSignal {
    this.#check();
    if (this.#controller === undefined) {
      this.#controller = this.#platform.createController();
      if (this.#why !== undefined) this.#abort();
    }
    return this.#controller.signal;
  }

  get isHolding(): boolean {
    return this.heldAt !== undefined;
  }

  get isProtected(): boolean {
    return this.#protection !== undefined;
  }

  /** Whether `signal` has been read and has fired, so that work may have stopped because of it. */
  get isSignaled(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  /**
   * Whether a task that returns now may have left work undone because of its signal (locks-20). A
   * signal that the task has caused doesn't count, or a task that blocks would never be done.
   */
  get interruptsTask(): boolean {
    return this.isSignaled && this.#why !== RELEASED && !this.#hasLapsedInBlock;
  }

  /** Like `signal`, without a reason. */
  get fired(): Signal {
    this.#check();
    return this.#fired;
  }

  /** How long the holder can still rely on the lease, in ms; also while its work winds down. */
  get restMs(): number {
    const restMs = this.#check();
    return this.#isKept(this.#ageMs()) ? Math.max(0, restMs) : 0;
  }

  /** Too little is left of it to begin work before it is renewed. */
  get isStale(): boolean {
    return this.#check() < this.#holdMs / RENEWALS_PER_HOLD;
  }

  /** Fires when nothing renews the lease any more. */
  get over(): Signal {
    return this.#over;
  }

  /** From the last renewal to the last tick, in periods of renewal. 0 if it must not get one. */
  get periodsWaited(): number {
    const { ageMs } = this.#look;
    const mayRenew = this.token > 0 && this.#renewals < RENEWALS_PER_HOLD && this.#isKept(ageMs);
    const periodMs = this.#isShortened ? Math.min(this.periodMs, this.hedgeMs) : this.periodMs;
    return mayRenew ? (ageMs - this.#triedMs) / periodMs : 0;
  }

  /** After this time without an answer, a client sends a renewal to other members, too. */
  get hedgeMs(): number {
    return this.#holdMs * OVERDUE_RATIO;
  }

  /** Called regularly with the times of both clocks (locks-3). */
  tick(steadyMs: number, dateMs: number): void {
    if (this.#protection === undefined && this.#protectedUntilMs > 0) this.protect();
    const ageMs = this.#ageAt(steadyMs, dateMs);
    this.#takeRenewalOfThread(ageMs);
    this.#notePause(ageMs);
    this.#blockedMs = this.#blockedMsAt(ageMs);
    this.#look = { ageMs, steadyMs, dateMs };
    if (this.#confirmedMs + this.#holdMs - ageMs <= CHECK_MS) this.#checkInTime();
    // A task releases it at its end, which `close` waits for.
    if (this.keepMs === Number.POSITIVE_INFINITY) return;
    // The store may still have it, as log time stands still without a leader.
    if (!this.#isKept(ageMs) && ageMs - this.#triedMs >= this.ttlS * 1000) this.drop();
  }

  /** A renewal was sent after the last tick, so it counts from that (locks-1). */
  async renewing(answer: Promise<Renewed>): Promise<void> {
    const sentMs = this.#look.ageMs;
    this.#triedMs = sentMs;
    this.#renewals++;
    try {
      const renewed = await answer;
      if (renewed === false) this.found(undefined);
      const lackingMs = typeof renewed === "number" ? renewed / SPEED_RATIO : 0;
      this.#isShortened = lackingMs > 0;
      this.#confirmedMs = Math.max(this.#confirmedMs, sentMs - lackingMs);
    } catch {
      // The next try may succeed. If none does, the time runs out.
    }
    this.#renewals--;
  }

  /** A revoke must not overtake a grant that is still on its way (locks-5). */
  requested(grant: Promise<CommandResponse>): void {
    this.#mayExist = grant.then((response) => {
      this.#terms.keeper.answered();
      return response.kind !== "txn" || response.succeeded;
    }, mayHaveRun);
  }

  /** The task has ended, and this write stores its outcome. */
  writesLast(write: Promise<unknown>): void {
    if (this.#restMs() <= 0) this.#noteLoss();
    this.lastWrite = write;
    this.#onLastWrite?.();
  }

  /** Resolves when the task has ended. It has only one caller, which is `close`. */
  untilTaskEnds(): Promise<void> {
    return new Promise((resolve) => {
      this.#onLastWrite = resolve;
      if (this.lastWrite !== undefined) resolve();
      else void this.released.then(resolve);
    });
  }

  /** The last write has also revoked the lease. */
  revoked(): void {
    this.#mayExist = Promise.resolve(false);
  }

  /** The key is in the store. From now on the lease is kept alive. */
  began(token: number): void {
    this.token = token;
    this.#check();
  }

  /** From now on the lease outlasts blocks of the event loop, if the process has a thread. */
  protect(): void {
    this.#protectedUntilMs ||= Number.POSITIVE_INFINITY;
    this.#protection = this.#terms.keeper.protect(this);
    this.#protection?.limit(this.#protectedUntilMs);
  }

  /** The protection ends at this time of the steady clock. */
  limitProtection(untilMs: number): void {
    if (this.#protectedUntilMs > 0) this.#protectedUntilMs = untilMs;
    this.#protection?.limit(untilMs);
  }

  owns(kv: KeyValue | undefined): boolean {
    return kv?.createRevision === this.token && kv.lease === this.id;
  }

  /** Takes note of what the store has under the key. */
  found(kv: KeyValue | undefined): void {
    if (this.owns(kv)) return;
    this.#noteLoss();
    this.#over.fire();
    this.#endProtection();
    // The store ends no lease by itself before its time has run out here (locks-2).
    if (this.#check() <= 0) this.#lapse();
    this.fire("was ended in the store");
  }

  /** Asks the holder to stop. The name stays taken. */
  fire(why: string, detail?: string): void {
    if (this.#why !== undefined) return;
    this.#why = why;
    this.#detail = detail;
    this.#firedMs = this.#ageMs();
    if (this.keepMs === 0) this.#endProtection();
    this.#timer?.cancel();
    this.#terms.signal?.removeEventListener("abort", this.#aborted);
    // Any caller can end a lease, and the listeners must not see that caller's context.
    detached(this.#platform, () => {
      this.#abort();
      this.#fired.fire();
    });
  }

  /** Like `release`, for callers that don't wait. */
  drop(): void {
    // A task that has blocked the event loop ends before any timer has seen its lease run out.
    if (this.#restMs() <= 0) this.#noteLoss();
    this.#terms.keeper.delete(this);
    this.#endProtection();
    this.#over.fire();
    this.#releasing.open();
    this.fire(RELEASED);
  }

  /** The lease isn't revoked before this write or command, which needs it, has ended. */
  outlast(put: Promise<unknown>): void {
    this.puts = Promise.allSettled([this.puts, put]).then(() => {});
  }

  release(): Promise<void> {
    this.drop();
    this.#release ??= settles(this.#platform.clock, this.ended, { timeoutMs: RELEASE_MS }).then(
      () => {},
    );
    return this.#release;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  #abort(): void {
    const message = `The lease on ${shown(this.name)} ${this.#why}`;
    this.#controller?.abort(new LeaseEnded(message, { detail: this.#detail }));
  }

  #isKept(ageMs: number): boolean {
    return !this.#over.aborted && ageMs < this.#firedMs + this.keepMs;
  }

  async #revoke(): Promise<void> {
    const { clock, store } = this.#platform;
    const { stopped, revokes } = this.#terms;
    const puts = this.puts === undefined ? [] : [this.puts];
    const isWritten = Promise.allSettled([this.#mayExist, this.lastWrite, ...puts]);
    if (!(await settles(clock, isWritten, { signal: stopped })) || !(await this.#mayExist)) return;
    const revoke = { kind: "lease-revoke", id: this.id } as const;
    try {
      await revokes.run(() => retry(clock, stopped, (options) => store.execute(revoke, options)));
    } catch {
      // The port has stopped. Nothing keeps the lease alive any more.
    }
  }

  #checkInTime(): void {
    const restMs = this.#check();
    this.#timer?.cancel();
    if (restMs > CHECK_MS || this.isWaiting || this.#why !== undefined) return;
    this.#timer = this.#platform.clock.setTimer(restMs, () => this.#checkInTime());
  }

  /** Returns the time that is left, in ms. */
  #check(): number {
    const restMs = this.#restMs();
    if (restMs <= 0 && !this.isWaiting) this.#lapse();
    return restMs;
  }

  #restMs(): number {
    const ageMs = this.#ageMs();
    this.#takeRenewalOfThread(ageMs);
    return this.#confirmedMs + this.#holdMs - ageMs;
  }

  /** The age at a time before the last look is unknown, as the machine may have slept since. */
  #takeRenewalOfThread(ageMs: number): void {
    const look = this.#look;
    if (this.#protection === undefined || ageMs - look.ageMs < BLOCKED_MS) return;
    const laterMs = this.#protection.renewedAt - look.steadyMs;
    if (laterMs >= 0) this.#confirmedMs = Math.max(this.#confirmedMs, look.ageMs + laterMs);
  }

  #endProtection(): void {
    this.#protectedUntilMs = 0;
    if (this.#protection === undefined) return;
    this.#takeRenewalOfThread(this.#ageMs());
    this.#protection.end();
    this.#protection = undefined;
  }

  #notePause(ageMs: number): void {
    if (ageMs - this.#look.ageMs > this.#holdMs / RENEWALS_PER_HOLD) this.#resumedMs = ageMs;
  }

  #blockedMsAt(ageMs: number): number {
    const gapMs = ageMs - this.#look.ageMs;
    return Math.min(this.#blockedMs + (gapMs < BLOCKED_MS ? 0 : gapMs), ageMs - this.#confirmedMs);
  }

  #noteLoss(): void {
    const ageMs = this.#ageMs();
    if (this.isLost || !this.isHolding || this.lastWrite || !this.#isKept(ageMs)) return;
    this.isLost = true;
    this.#notePause(ageMs);
    const lapse = this.#resumedMs > this.#confirmedMs ? "paused" : "unconfirmed";
    this.#terms.onLost(this, this.#restMs() > 0 ? "deleted" : lapse);
  }

  #lapse(): void {
    this.#noteLoss();
    if (this.#why !== undefined) return;
    this.hasLapsed = true;
    this.#hasLapsedInBlock = this.#blockedMsAt(this.#ageMs()) > this.#holdMs / 2;
    this.fire("may have ended: the cluster hasn't confirmed it in time");
  }

  #ageMs(): number {
    return this.#ageAt(this.#platform.clock.now(), this.#platform.date());
  }

  /** Believes the clock that has gone further since the last look (locks-3). */
  #ageAt(steadyMs: number, dateMs: number): number {
    const look = this.#look;
    return look.ageMs + Math.max(steadyMs - look.steadyMs, dateMs - look.dateMs);
  }
}

/** Resolves once a command that has failed with `error` can no longer be on its way. */
async function mayHaveRun(error: unknown): Promise<boolean> {
  const outcome = error instanceof Unknown ? await error.outcome().catch((why) => why) : error;
  return !(outcome instanceof NotDone);
}

shareClasses({ HeldLease });
// The run of a schedule is a lease with two more fields.
showAs(HeldLease, "Lease", (lease: HeldLease & { dueAt?: object; attempt?: number }) => {
  const { name, token, dueAt, attempt } = lease;
  return { name, token, ...(dueAt && { dueAt, attempt }) };
});
