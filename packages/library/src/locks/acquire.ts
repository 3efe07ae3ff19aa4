/**
 * Waits for a name, first come, first served. A key holds the name once fewer keys are before it
 * than it and each of them permits (locks-8). A lock permits one.
 */

import type { Compare, KeyValue, Operation } from "@holdfast/kv";
import { keyText } from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import { NotDone } from "../errors.ts";
import { keysBelow, queueOf } from "../keyspace/keys.ts";
import { endBelow, permitsIn, type Queue, queueValue, readQueue } from "../keyspace/queue.ts";
import type { Read } from "../keyspace/read-keys.ts";
import { answerOf } from "../keyspace/store-answer.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { RangeAnswer } from "../store-port.ts";
import { type CallOptions, noTimeout } from "../waiting/deadline.ts";
import { JoinedSignal, pause, settles } from "../waiting/signals.ts";
import type { HeldLease } from "./lease.ts";
import { CHECK_MS } from "./lease-terms.ts";
import { LocalQueue } from "./local-queue.ts";
import type { QueueDeadline } from "./queue-deadline.ts";

/** Limits the answer that members keep for the command which enters a queue. */
const NEWEST_MAX = 100;

/**
 * - `alone`: no other key was below the name, so the key has held it from the start.
 * - `queued`: the key may have had to wait.
 * - `declined`: a condition was false, and no key was added.
 */
export type Arrival = "alone" | "queued" | "declined";

/** The waits of one process. */
export class Waiters {
  readonly #platform: Platform;
  /** By `queueId`, while calls wait. */
  readonly #queues = new Map<string, LocalQueue>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /**
   * Resolves when the lease holds its name, or is declined. Calls `onWait` before it waits for
   * others. The caller must release the lease in any case.
   */
  async acquire(
    lease: HeldLease,
    permits: number,
    deadline: QueueDeadline,
    onWait: () => void,
    conditions?: readonly Compare[],
  ): Promise<Arrival> {
    const { clock } = this.#platform;
    const { fired: signal, name } = lease;
    // Nothing relies on it yet, so a late answer doesn't end it (overload-3).
    lease.isWaiting = true;
    const limits = { signal, timeoutMs: deadline.timeoutMs };
    const newest = await this.enqueue(lease, permits, limits, conditions);
    if (newest === "declined") return newest;
    if (newest !== "alone") await this.#passQueue(lease, permits, newest, deadline, onWait);
    // After an outage or a late answer, the holder would lose the name as soon as it has it.
    while (lease.isStale) {
      if (signal.aborted) throw lease.signal.reason;
      if (deadline.timeoutMs === 0) throw noAnswer(name, undefined);
      await pause(clock, Math.min(CHECK_MS, deadline.timeoutMs), signal);
    }
    lease.isWaiting = false;
    if (deadline.hasWaited) deadline.restart();
    return newest === "alone" ? newest : "queued";
  }

  /** Adds the key. If there are others below the name, it returns the newest. One round trip. */
  async enqueue(
    lease: HeldLease,
    permits: number,
    options: CallOptions,
    compare?: readonly Compare[],
  ): Promise<RangeAnswer | "alone" | "declined"> {
    const { holder } = this.#platform;
    const value = queueValue(holder, permits);
    const put: Operation = { kind: "put", key: lease.key, value, lease: lease.id };
    const end = endBelow(lease.name, "newest", Math.min(permits, NEWEST_MAX) + 1);
    const read: Operation = { kind: "range", ...end, keysOnly: true };
    const { key, rangeEnd } = end;
    // Conditions see the state before the put.
    const isEmpty: Compare = { key, rangeEnd, target: "create", result: "equal", operand: 0 };
    const success: Operation[] = [put, { kind: "txn", compare: [isEmpty], failure: [read] }];
    // The transaction grants the lease that it uses (locks-15).
    const grant = { id: lease.id, ttl: lease.ttlS };
    const answer = this.#platform.store.execute({ kind: "txn", compare, success, grant }, options);
    lease.requested(answer);
    const { succeeded, responses, revision } = answerOf("txn", await answer);
    if (!succeeded) return "declined";
    lease.began(revision);
    const look = responses[1];
    assert(look?.kind === "txn", "acquire: the answer is to another transaction");
    if (look.succeeded) return "alone";
    const [newest] = look.responses;
    assert(newest?.kind === "range", "acquire: the queue is missing in the answer");
    return { ...newest, revision };
  }

  async #passQueue(
    lease: HeldLease,
    permits: number,
    newest: RangeAnswer,
    deadline: QueueDeadline,
    onWait: () => void,
  ): Promise<void> {
    const { store } = this.#platform;
    const { fired: signal, name } = lease;
    const read: Read = (request) => store.range(request, { signal, timeoutMs: deadline.timeoutMs });
    const local = this.#queues.get(queueId(name, permits));
    let blockers: Queue | undefined;
    if (deadline.waitMs === 0 || local?.hasBefore(lease.token, permits) !== true) {
      const queue = queueIn(newest, name, permits) ?? (await readUpTo(lease, permits, read, local));
      blockers = blockersOf(lease, permits, queue);
    }
    if (blockers?.kvs.length === 0) return;
    onWait();
    await this.#waitForTurn(lease, permits, blockers, deadline);
  }

  /** `first` is undefined if the queue wasn't looked at. */
  async #waitForTurn(
    lease: HeldLease,
    permits: number,
    first: Queue | undefined,
    deadline: QueueDeadline,
  ): Promise<void> {
    const { waitMs } = deadline;
    if (waitMs === 0) throw busy(lease.name);
    deadline.beginWait();
    const { store, clock } = this.#platform;
    const signal = new JoinedSignal(lease.fired);
    const timer = Number.isFinite(waitMs) ? clock.setTimer(waitMs, signal.fire) : undefined;
    const read: Read = (request) => store.range(request, noTimeout(signal));
    const id = queueId(lease.name, permits);
    const local = this.#queues.get(id) ?? new LocalQueue();
    this.#queues.set(id, local);
    const place = local.join(lease.token);
    try {
      let blockers = place.before === undefined ? first : undefined;
      if (blockers === undefined) await settles(clock, place.first.opened, { signal });
      do {
        if (blockers !== undefined) await this.#deletionIn(blockers, lease.name, signal);
        blockers = blockersOf(lease, permits, await readUpTo(lease, permits, read, local));
      } while (blockers.kvs.length > 0);
    } catch (error) {
      throw signal.aborted && !lease.fired.aborted ? busy(lease.name) : error;
    } finally {
      timer?.cancel();
      signal.fire();
      local.leave(place);
      if (local.size === 0) this.#queues.delete(id);
    }
  }

  /** May also return if all keys still exist. */
  async #deletionIn({ kvs, revision }: Queue, name: string, signal: JoinedSignal): Promise<void> {
    const [only] = kvs;
    const keys = only !== undefined && kvs.length === 1 ? { key: only.key } : keysBelow(name);
    const awaited = new Set(kvs.map(({ key }) => keyText(key)));
    const request = { ...keys, startRevision: revision + 1, noPut: true };
    for await (const { events } of this.#platform.store.watch(request, signal)) {
      if (events.some(({ kv }) => awaited.has(keyText(kv.key)))) return;
    }
  }
}

/** Whether a newcomer can hold the name after the keys `before`. */
export function hasPermit(before: readonly KeyValue[], permits: number): boolean {
  return before.length < permits && before.every((kv) => before.length < permitsIn(kv));
}

export function busy(name: string): NotDone {
  return new NotDone("busy", `The name ${shown(name)} is taken: try again later, or raise waitMs`);
}

export function noAnswer(name: string, cause: unknown): NotDone {
  return new NotDone("no-answer", `The cluster hasn't answered about ${shown(name)}`, { cause });
}

/**
 * Only calls with the same permits wait for each other. One with fewer may have lost its key,
 * and still watch holders that are not in the way of the next.
 */
function queueId(name: string, permits: number): string {
  return `${permits} ${name}`;
}

/** The end of the queue in the answer to `enqueue`; undefined if that doesn't decide the turn. */
function queueIn(newest: RangeAnswer, name: string, permits: number): Queue | undefined {
  const kvs = newest.kvs.filter((kv) => queueOf(kv) === name);
  // Otherwise other keys hide the queue, or it depends on what the holders permit.
  const isEnough = kvs.length > permits || (!newest.more && kvs.length <= 1);
  return isEnough ? { kvs, revision: newest.revision } : undefined;
}

/** The key of the lease, and as many before it as decide its turn. */
async function readUpTo(
  { name, token }: HeldLease,
  permits: number,
  read: Read,
  local: LocalQueue | undefined,
): Promise<Queue> {
  const filter = { minCreateRevision: local?.oldest ?? 0, maxCreateRevision: token };
  const part = { end: "newest", count: permits + 1, keysOnly: permits === 1 } as const;
  const queue = await readQueue(read, name, { ...part, ...filter });
  const oldest = queue.kvs.length < part.count ? queue.kvs.at(-1) : undefined;
  if (local !== undefined && oldest !== undefined) local.oldest = oldest.createRevision;
  return queue;
}

/** The keys of which one must go before the lease can hold its name. None if it does. */
function blockersOf(lease: HeldLease, permits: number, queue: Queue): Queue {
  const [own, ...before] = queue.kvs;
  // Operators may delete keys to free a name.
  lease.found(own);
  if (lease.fired.aborted) throw lease.signal.reason;
  return { ...queue, kvs: hasPermit(before, permits) ? [] : before.slice(0, permits) };
}
