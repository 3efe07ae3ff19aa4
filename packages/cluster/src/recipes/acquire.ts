/**
 * Waits for a name, first come, first served. A key holds the name once fewer keys are before it
 * than it and each of them permits (locks-8). A lock permits one.
 */

import type { KeyValue, Operation } from "@holdfast/kv";
import { assert } from "@holdfast/raft/internal";
import { NotDone, Refused } from "../errors.ts";
import type { RangeAnswer } from "../store-port.ts";
import { keysBelow, queueOf, textOf } from "./keys.ts";
import type { HeldLease, Platform } from "./lease.ts";
import { newestBelow, permitsIn, type Queue, queueValue, type Read, readQueue } from "./queue.ts";
import { grantFor } from "./store-answer.ts";
import { type Deadline, JoinedSignal, settles } from "./waiting.ts";

/** Limits the answer that members keep for the command which enters a queue. */
const NEWEST_MAX = 100;

/** The waits of one process. */
export class Waiters {
  readonly #platform: Platform;
  /** Those that wait for a semaphore. */
  readonly #turns = new Map<HeldLease, Promise<void>>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Resolves when the lease holds its name. After a rejection, the caller must release it. */
  async acquire(lease: HeldLease, permits: number, deadline: Deadline): Promise<void> {
    const { store } = this.#platform;
    const { signal } = lease;
    const read: Read = (request) => store.range(request, { signal, timeoutMs: deadline.timeoutMs });
    const newest = await this.#enqueue(lease, permits, deadline);
    const blockers = await blockersOf(lease, permits, newest, read);
    if (blockers.kvs.length === 0) return;
    const turn = this.#waitForTurn(lease, permits, blockers, deadline);
    if (permits > 1) this.#turns.set(lease, turn);
    await turn.finally(() => this.#turns.delete(lease));
    deadline.restart();
  }

  /** Adds the key, and returns the newest keys below the name. One round trip. */
  async #enqueue(lease: HeldLease, permits: number, { timeoutMs }: Deadline): Promise<RangeAnswer> {
    const { store, holder } = this.#platform;
    const value = queueValue(holder, permits);
    const put: Operation = { kind: "put", key: lease.key, value, lease: lease.id };
    const read: Operation = { kind: "range", ...newestFor(lease, permits) };
    const options = { signal: lease.signal, timeoutMs };
    const { responses, revision } = await grantFor({ success: [put, read] }, lease, store, options);
    lease.began(revision);
    const newest = responses[1];
    assert(newest?.kind === "range", "acquire: the queue is missing in the answer");
    return { ...newest, revision };
  }

  async #waitForTurn(
    lease: HeldLease,
    permits: number,
    first: Queue,
    { waitMs }: Deadline,
  ): Promise<void> {
    if (waitMs === 0) throw busy(lease.name);
    const { store, clock } = this.#platform;
    const signal = new JoinedSignal(lease.signal);
    const timer = Number.isFinite(waitMs) ? clock.setTimer(waitMs, signal.fire) : undefined;
    const read: Read = (request) =>
      store.range(request, { signal, timeoutMs: Number.POSITIVE_INFINITY });
    try {
      for (let blockers = first; blockers.kvs.length > 0; ) {
        // Otherwise each release would wake all that wait for a semaphore.
        const earlier = this.#turnBefore(lease);
        if (earlier !== undefined) await settles(clock, earlier, { signal });
        else await this.#deletionIn(blockers, lease.name, signal);
        const newest = await read(newestFor(lease, permits)).catch(tooManyToSort);
        blockers = await blockersOf(lease, permits, newest, read);
      }
    } catch (error) {
      throw signal.aborted && !lease.signal.aborted ? busy(lease.name) : error;
    } finally {
      timer?.cancel();
      signal.fire();
    }
  }

  /** The wait in this process that is next before the lease in its queue. */
  #turnBefore({ name, token }: HeldLease): Promise<void> | undefined {
    let nearest: HeldLease | undefined;
    for (const other of this.#turns.keys()) {
      const isBetween = other.token < token && other.token > (nearest?.token ?? 0);
      if (isBetween && other.name === name) nearest = other;
    }
    return nearest && this.#turns.get(nearest);
  }

  /** May also return if all keys still exist. */
  async #deletionIn({ kvs, revision }: Queue, name: string, signal: JoinedSignal): Promise<void> {
    const [only] = kvs;
    const keys = only !== undefined && kvs.length === 1 ? { key: only.key } : keysBelow(name);
    const awaited = new Set(kvs.map(({ key }) => textOf(key)));
    const request = { ...keys, startRevision: revision + 1, noPut: true };
    for await (const { events } of this.#platform.store.watch(request, signal)) {
      if (events.some(({ kv }) => awaited.has(textOf(kv.key)))) return;
    }
  }
}

/** Whether a newcomer can hold the name after the keys `before`. */
export function hasPermit(before: readonly KeyValue[], permits: number): boolean {
  return before.length < permits && before.every((kv) => before.length < permitsIn(kv));
}

export function busy(name: string): NotDone {
  return new NotDone("busy", `${name} is taken: try again later, or raise waitMs`);
}

/** The keys of which one must go before the lease can hold its name. None if it does. */
async function blockersOf(
  lease: HeldLease,
  permits: number,
  newest: RangeAnswer,
  read: Read,
): Promise<Queue> {
  const { name, token } = lease;
  const kvs = newest.kvs.filter((kv) => queueOf(kv) === name);
  // Otherwise other keys hide the queue, or it depends on what the holders permit.
  const isEnough = kvs.length > permits || (!newest.more && kvs.length <= 1);
  const queue = isEnough
    ? { kvs, revision: newest.revision }
    : await readQueue(read, name, { keysOnly: permits === 1, maxCreateRevision: token });
  const [own, ...before] = queue.kvs;
  // Operators may delete keys to free a name.
  lease.found(own);
  const { signal } = lease;
  if (signal.aborted) throw signal.reason;
  return { ...queue, kvs: hasPermit(before, permits) ? [] : before.slice(0, permits) };
}

/** Other keys below the name hide the queue. Then all of it is read. */
function tooManyToSort(error: unknown): RangeAnswer {
  if (error instanceof Refused) return { kvs: [], more: true, count: 0, revision: 0 };
  throw error;
}

function newestFor({ name, token }: HeldLease, permits: number): ReturnType<typeof newestBelow> {
  return { ...newestBelow(name, Math.min(permits, NEWEST_MAX) + 1), maxCreateRevision: token };
}
