/** Watches the locks of all processes from a member: which are blocked, and which were lost. */

import {
  LockCensus,
  type NameClaim,
  type Observe,
  type SeenName,
  type Turns,
  WorkLog,
  waitedMs,
} from "@holdfast/library";
import type { MemberStore } from "@holdfast/member";
import type { Clock } from "@holdfast/replica";
import { blockedProblem, lostProblem, type WorkProblem } from "./problems.ts";
import type { ListPage, LockPage } from "./store-page.ts";

export interface LockCounts {
  readonly held: number;
  readonly waiters: number;
  readonly longestWaitMs: number;
  readonly lostLeases: number;
}

/** The age of each holder and waiter, by its token. */
export type LockAges = readonly (readonly [token: number, holds: boolean, ageMs: number])[];

/** A lock counts as blocked once a call has waited this long behind the same holder. */
const BLOCKED_MS = 60_000;
/** The log waits as long as the alert, because a healthy migration can take minutes. */
const WARN_MS = 300_000;
/** A scan runs in slices of this length. */
const SCAN_MS = 10;
const PAUSE_MS_MIN = 1000;
const PAUSE_MS_PER_SLICE = 200;
const TURNS_MAX = 20;
/** A lost lease is shown for a little longer than its alert fires. */
const LOST_MS = 20 * 60_000;
const LOSSES_MAX = 10_000;
const AGES_MAX = 20_000;
const ROWS_MAX = 100;
/** Of the holders and of the waiters of a name. */
const CLAIMS_MAX = 10;
/** A client of etcd may have any value in its key. */
const HOLDER_LENGTH_MAX = 100;

export class LockMonitor {
  readonly #clock: Clock;
  readonly #census: LockCensus;
  readonly #log: WorkLog;
  /** By lease, the oldest first. Both its holder and the store may report the same loss. */
  readonly #losses = new Map<bigint, { name: string; holder: string; at: number }>();
  #lostLeases = 0;
  #scanAt = 0;
  #slices = 0;
  /** The blocked locks that have had their warning, by `holdOf`. */
  #warned: ReadonlySet<number> = new Set();

  constructor(store: MemberStore["local"], clock: Clock, observe: Observe) {
    this.#clock = clock;
    this.#census = new LockCensus(store, () => clock.now());
    this.#log = new WorkLog({ clock, observe });
    store.onExpire = (id) => {
      const found = this.#census.last.holders.get(id.toString(16));
      if (found !== undefined) this.noteLoss(id, found.name, found.holder);
    };
  }

  /** Call it ten times a second. A long scan is followed by a pause of twice its length. */
  scan(): void {
    const now = this.#clock.now();
    if (now < this.#scanAt) return;
    this.#slices++;
    if (!this.#census.advance(SCAN_MS)) return;
    this.#scanAt = now + Math.max(PAUSE_MS_MIN, this.#slices * PAUSE_MS_PER_SLICE);
    this.#slices = 0;
  }

  /** Call it once a second. The store of a member that isn't ready may be old. */
  check(isReady: boolean): void {
    const now = this.#clock.now();
    for (const [id, { at }] of this.#losses) {
      if (now - at < LOST_MS && this.#losses.size <= LOSSES_MAX) break;
      this.#losses.delete(id);
    }
    if (!isReady) return;
    const blocked = this.#blocked(WARN_MS);
    for (const one of blocked.filter((name) => !this.#warned.has(holdOf(name)))) {
      const { text } = blockedProblem(one, now);
      this.#log.warn("blocked", one.name, `sees a blocked lock. ${text.slice(0, -1)}`);
    }
    this.#warned = new Set(blocked.map(holdOf));
    this.#log.flush();
  }

  noteLoss(id: bigint, name: string, holder: string): void {
    if (this.#losses.has(id)) return;
    this.#lostLeases++;
    this.#losses.set(id, { name, holder, at: this.#clock.now() });
  }

  counts(): LockCounts {
    this.#census.advance(SCAN_MS);
    const { names, heldLocks: held } = this.#census.last;
    const now = this.#clock.now();
    const waiters = names.reduce((sum, { calls }) => sum + calls, 0);
    const longestMs = names.reduce((ms, one) => Math.max(ms, waitedMs(one, now)), 0);
    return { held, waiters, longestWaitMs: Math.round(longestMs), lostLeases: this.#lostLeases };
  }

  /** The longest waits, and then the newest losses. */
  problems(): readonly WorkProblem[] {
    this.#census.advance(SCAN_MS);
    const now = this.#clock.now();
    const losses = [...this.#losses.values()].slice(-ROWS_MAX).reverse();
    return [
      ...this.#blocked()
        .slice(0, ROWS_MAX)
        .map((one) => blockedProblem(one, now)),
      ...losses.map(({ name, holder, at }) => lostProblem(name, holder, now - at)),
    ];
  }

  /** Of the names that begin with `prefix`. */
  ages(prefix: string): LockAges {
    const now = this.#clock.now();
    const ages: LockAges[number][] = [];
    for (const { name, holders, waiters } of this.#census.last.names) {
      if (!name.startsWith(prefix)) continue;
      for (const [nth, { token, since }] of holders.concat(waiters).entries()) {
        if (ages.push([token, nth < holders.length, Math.floor(now - since)]) === AGES_MAX)
          return ages;
      }
    }
    return ages;
  }

  /** If there are too many names, those that are blocked are among the ones that it shows. */
  async page(turns: Turns): Promise<ListPage<LockPage>> {
    let isWhole = false;
    for (let turn = 0; turn < TURNS_MAX && !isWhole; turn++) {
      isWhole = await turns.run(() => this.#census.advance(SCAN_MS));
    }
    const { names } = this.#census.last;
    const first = [...new Set(this.#blocked().concat(names.slice(0, ROWS_MAX)))]
      .slice(0, ROWS_MAX)
      .sort((one, other) => (one.name < other.name ? -1 : 1))
      .map((one) => lockPage(one, this.#clock.now()));
    return { first, count: names.length, isWhole };
  }

  #blocked(forMs = BLOCKED_MS): readonly SeenName[] {
    const now = this.#clock.now();
    return this.#census.last.names
      .filter((one) => waitedMs(one, now) >= forMs)
      .sort((one, other) => waitedMs(other, now) - waitedMs(one, now));
  }
}

/** The token of the newest holder, which changes whenever the queue moves. */
function holdOf({ holders }: SeenName): number {
  return holders.at(-1)?.token ?? 0;
}

function lockPage({ name, kind, permits, holders, waiters }: SeenName, now: number): LockPage {
  const first = (claims: SeenName["holders"]): readonly NameClaim[] =>
    claims.slice(0, CLAIMS_MAX).map(({ holder, token, lease, since }) => ({
      holder: holder.slice(0, HOLDER_LENGTH_MAX),
      token,
      lease,
      ageMs: Math.floor(now - since),
    }));
  const queued = holders.length + waiters.length;
  return { name, kind, permits, holders: first(holders), waiters: first(waiters), queued };
}
