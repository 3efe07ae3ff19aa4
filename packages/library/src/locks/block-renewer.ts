/**
 * What the lease thread does for one handle: it renews the held leases while the event loop is
 * blocked, through a client of its own (locks-19). It reports each renewal in the lease table, so
 * the holder doesn't take its lease for lost when it goes on.
 *
 * The clocks of two threads needn't have the same origin. So this one adds the time for which it
 * has seen the same heartbeat to that heartbeat. The sum is never ahead of the event loop's clock.
 */

import type { KeyValue } from "@holdfast/kv";
import type { Clock, Signal, Timer } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import { queueOf, textOf } from "../keyspace/keys.ts";
import { shown } from "../known-options.ts";
import type { StandIn } from "../platform.ts";
import { JoinedSignal } from "../waiting/signals.ts";
import type { Renewed } from "./lease.ts";
import { heartbeatIn, leasesIn, type SharedLease } from "./lease-table.ts";
import { BLOCKED_MS, CHECK_MS, RENEWALS_PER_HOLD, SPEED_RATIO } from "./lease-terms.ts";
import { type Renewable, Renewals } from "./renewals.ts";

/** What the thread gives the renewer. */
export interface RenewerParts {
  readonly clock: Clock;
  /** The buffers from `LeaseThread.share`. The list grows. */
  readonly buffers: readonly SharedArrayBuffer[];
  /** Opens a client. Resolves with undefined if there is no member to connect to. */
  readonly connect: () => Promise<Pick<StandIn, "store" | "close"> | undefined>;
  /** Like `Platform.onLeasesKept`, but the renewal doesn't count if it throws. */
  readonly onLeasesKept?: (() => void) | undefined;
  /** Gets the predicate of a sentence about the process. Never throws. */
  readonly warn: (text: string) => void;
}

/** A heartbeat, and when this thread has first seen it, by its own clock. */
export interface Sighting {
  readonly heartbeat: number;
  readonly at: number;
}

interface Link {
  /** Undefined until the client is open. */
  renewals: Renewals | undefined;
  readonly closed: JoinedSignal;
}

/** An endless loop must end like a frozen process, so one block is covered for only this long. */
const BLOCK_MS_MAX = 15 * 60_000;
const WARN_AFTER_MS = 60_000;
/** The client stays open for this long after a block, as another one often follows. */
const LINGER_MS = 30_000;
const NAMES_MAX = 10;

export class BlockRenewer {
  readonly #parts: RenewerParts;
  readonly #leases = new Map<bigint, BlockedLease>();
  readonly #backoff: Backoff;
  #seen: Sighting;
  #timer: Timer | undefined;
  #link: Link | undefined;
  #connectAt = 0;
  #neededAt = 0;
  #hasWarned = false;

  /** `seen` is what the thread has seen before it loaded this code. */
  constructor(parts: RenewerParts, seen: Sighting = { heartbeat: 0, at: 0 }) {
    this.#parts = parts;
    this.#seen = seen;
    this.#backoff = new Backoff(parts.clock, CHECK_MS, 4000);
    this.#look();
  }

  close(): void {
    this.#timer?.cancel();
    this.#disconnect();
  }

  #look(): void {
    const { clock, buffers } = this.#parts;
    this.#timer?.cancel();
    this.#timer = clock.setTimer(CHECK_MS, () => this.#look());
    const [heartbeat, now] = [heartbeatIn(buffers), clock.now()];
    if (heartbeat !== this.#seen.heartbeat) {
      this.#seen = { heartbeat, at: now };
      this.#hasWarned = false;
    }
    const blockedMs = heartbeat === 0 ? 0 : now - this.#seen.at;
    if (blockedMs >= BLOCKED_MS && blockedMs <= BLOCK_MS_MAX) {
      this.#neededAt = now;
      this.#renew(heartbeat + blockedMs);
      if (blockedMs >= WARN_AFTER_MS && !this.#hasWarned) this.#warn(heartbeat);
    } else if (now > this.#neededAt + LINGER_MS) this.#disconnect();
  }

  /** `loopMs` is the time by the clock of the event loop. */
  #renew(loopMs: number): void {
    this.#link ??= this.#connect();
    const { renewals, closed } = this.#link ?? {};
    if (renewals === undefined || closed === undefined) return;
    for (const shared of leasesIn(this.#parts.buffers, this.#leases))
      this.#leases.set(shared.id, new BlockedLease(shared, closed));
    for (const [id, lease] of this.#leases) if (!lease.tick(loopMs)) this.#leases.delete(id);
    renewals.sendDue([...this.#leases.values()], closed);
  }

  /** Undefined during the backoff after a client that couldn't be opened. */
  #connect(): Link | undefined {
    const { clock, connect, onLeasesKept = () => {} } = this.#parts;
    if (clock.now() < this.#connectAt) return undefined;
    const link: Link = { renewals: undefined, closed: new JoinedSignal() };
    const use = (client: Awaited<ReturnType<typeof connect>>): void => {
      const close = (): void => void client?.close().catch(() => {});
      if (link.closed.aborted) close();
      else if (client === undefined) {
        this.#connectAt = clock.now() + this.#backoff.next();
        this.#disconnect();
      } else {
        this.#backoff.reset();
        link.closed.addEventListener("abort", close);
        link.renewals = new Renewals(client.store, onLeasesKept);
        this.#look();
      }
    };
    connect().then(use, () => use(undefined));
    return link;
  }

  #disconnect(): void {
    this.#link?.closed.fire();
    this.#link = undefined;
    this.#leases.clear();
  }

  /** It says nothing until a renewal has succeeded, as the process keeps no name otherwise. */
  #warn(heartbeat: number): void {
    const kept = [...this.#leases.values()].filter((one) => one.isKeptSince(heartbeat));
    if (kept.length === 0) return;
    this.#hasWarned = true;
    const names = kept.slice(0, NAMES_MAX).map(({ title }) => title);
    const more = kept.length > NAMES_MAX ? ` and ${kept.length - NAMES_MAX} more` : "";
    this.#parts.warn(
      `has been blocked for over a minute, and keeps ${names.join(", ")}${more} ` +
        `until the block has lasted ${BLOCK_MS_MAX / 60_000} minutes: if it hangs, end it, or ` +
        "take a name away with holdfast del KEY, or a run with holdfast jobs cancel NAME",
    );
  }
}

/** A lease of the table, as this thread renews it. Its times are those of the event loop. */
class BlockedLease implements Renewable {
  readonly id: bigint;
  readonly key: Uint8Array;
  readonly hedgeMs: number;
  readonly isHolding = true;
  readonly over: Signal;
  readonly #shared: SharedLease;
  #nowMs = 0;
  #triedMs = Number.NEGATIVE_INFINITY;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  #renewals = 0;
  /** The last renewal has given less than the whole time, so the next ones come sooner. */
  #isShortened = false;
  /** The store no longer has the lease or its key, or the lease is past its limit. */
  #isOver = false;

  constructor(shared: SharedLease, over: Signal) {
    ({ id: this.id, key: this.key, hedgeMs: this.hedgeMs } = shared);
    this.#shared = shared;
    this.over = over;
  }

  /** Its name, and the key that an operator can delete. */
  get title(): string {
    const { key, id: lease } = this;
    return `${shown(queueOf({ key, lease }))} (key ${shown(textOf(key))})`;
  }

  get periodsWaited(): number {
    if (this.#isOver || this.#renewals >= RENEWALS_PER_HOLD) return 0;
    const { periodMs } = this.#shared;
    const waitedMs = this.#nowMs - this.#triedMs;
    return waitedMs / (this.#isShortened ? Math.min(periodMs, this.hedgeMs) : periodMs);
  }

  /** Returns false once the lease has left the table. */
  tick(nowMs: number): boolean {
    const { untilMs } = this.#shared;
    this.#nowMs = nowMs;
    this.#isOver ||= nowMs > untilMs;
    return untilMs > 0;
  }

  isKeptSince(heartbeat: number): boolean {
    return !this.#isOver && this.#confirmedMs > heartbeat;
  }

  owns(kv: KeyValue | undefined): boolean {
    return kv?.createRevision === this.#shared.token && kv.lease === this.id;
  }

  /** Like the event loop, it counts a renewal from the moment at which it was sent (locks-1). */
  async renewing(answer: Promise<Renewed>): Promise<void> {
    const sentMs = this.#nowMs;
    this.#triedMs = sentMs;
    this.#renewals++;
    const renewed = await answer.catch(() => undefined);
    this.#renewals--;
    if (renewed === false) this.#isOver = true;
    if (renewed === false || renewed === undefined) return;
    const lackingMs = renewed === true ? 0 : renewed / SPEED_RATIO;
    this.#isShortened = lackingMs > 0;
    this.#confirmedMs = Math.max(this.#confirmedMs, sentMs - lackingMs);
    this.#shared.confirm(this.#confirmedMs);
  }
}
