/**
 * Warns of a call that waits long for a lock while its task may hold another. If two tasks do that
 * in opposite order, both leases are renewed forever, and nothing else would show the deadlock.
 *
 * A call is known to come from a task only if the task makes it before its first `await`. Following
 * a task any further needs an `AsyncLocalStorage`, which slows down every promise of the process
 * before Node 24. For other calls, the warning names the locks that the process has held throughout
 * the wait.
 */

import type { Timer } from "@holdfast/replica";
import { isPlainLease, isTermLease } from "../keyspace/keys.ts";
import { readHolder } from "../keyspace/queue.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { HeldLease } from "./lease.ts";

interface Wait {
  readonly name: string;
  readonly since: number;
  /** The lease of the task that has made the call, if that is known. */
  readonly outer: HeldLease | undefined;
}

const LONG_MS = 30_000;
/** Waits that become long within this time share one look at the leases. */
const PAUSE_MS = 1000;
/** Thousands of calls may queue behind one deadlock, so a minute has only a few warnings. */
const REPEAT_MS = 60_000;
const WARNINGS_MAX = 10;
const NAMES_MAX = 10;
const ORDER = "if a task takes several locks, sort their names or pass waitMs, to avoid a deadlock";
const REENTRY = "locks aren't reentrant, so a task that awaits this call waits for itself";

export class LongWaits {
  readonly #platform: Platform;
  readonly #leases: ReadonlySet<HeldLease>;
  /** The waits that aren't long yet, the oldest first. */
  readonly #waits = new Set<Wait>();
  readonly #warnedNames = new Set<string>();
  #forgetAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  /** `leases` always has the current leases of the handle. */
  constructor(platform: Platform, leases: ReadonlySet<HeldLease>) {
    this.#platform = platform;
    this.#leases = leases;
  }

  /** Notes that a call has begun to wait for a holder. Returns a function that notes the end. */
  begin(name: string, outer: HeldLease | undefined): () => void {
    const { clock } = this.#platform;
    const wait = { name, outer, since: clock.now() };
    this.#waits.add(wait);
    if (this.#waits.size === 1) this.#timer = clock.setTimer(LONG_MS, () => this.#check());
    return () => {
      if (this.#waits.delete(wait) && this.#waits.size === 0) this.#timer?.cancel();
    };
  }

  #check(): void {
    const { clock } = this.#platform;
    const now = clock.now();
    if (now >= this.#forgetAt) {
      this.#warnedNames.clear();
      this.#forgetAt = now + REPEAT_MS;
    }
    const locks = [...this.#leases].filter(isHeldLock);
    for (const wait of this.#waits) {
      const restMs = wait.since + LONG_MS - now;
      if (restMs > 0) {
        this.#timer = clock.setTimer(Math.max(restMs, PAUSE_MS), () => this.#check());
        return;
      }
      this.#waits.delete(wait);
      if (this.#warnedNames.size === WARNINGS_MAX || this.#warnedNames.has(wait.name)) continue;
      const held = heldDuring(wait, locks);
      if (held.length > 0) void this.#warn(wait.name, held);
    }
  }

  async #warn(name: string, held: readonly string[]): Promise<void> {
    const { store, observe } = this.#platform;
    this.#warnedNames.add(name);
    const found = await readHolder((request) => store.range(request), name).catch(() => undefined);
    const holder = found === undefined ? "another caller" : shown(found.holder);
    const rest = held.length > NAMES_MAX ? ` and ${held.length - NAMES_MAX} more` : "";
    const names = held.slice(-NAMES_MAX).map((one) => shown(one));
    const wait = `has waited ${LONG_MS / 1000} s for ${shown(name)}, which ${holder} holds`;
    const remedy = held.includes(name) ? REENTRY : ORDER;
    const text = `holds ${names.join(", ")}${rest}, and ${wait}: ${remedy}`;
    observe?.({ kind: "task", subject: name, text });
  }
}

/** A process keeps leaderships and plain leases for a long time, whatever else it does. */
function isHeldLock({ isHolding, over, id, name }: HeldLease): boolean {
  return isHolding && !over.aborted && !isTermLease(id) && !isPlainLease(name);
}

function heldDuring({ name, since, outer }: Wait, locks: readonly HeldLease[]): readonly string[] {
  if (outer !== undefined && isHeldLock(outer)) return [outer.name];
  const earlier = locks.filter((lock) => lock.name !== name && (lock.heldAt ?? since) <= since);
  return [...new Set(earlier.map((lock) => lock.name))];
}
