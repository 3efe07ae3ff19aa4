/**
 * Keeps the writes of a process in the order of their calls, if their keys overlap.
 *
 * The port keeps commands in order. But a write is first sent with a guard, which turns it back if
 * a lock or a mark may be among its keys. It then needs a second try, and later writes must not
 * overtake that. There are three cases:
 *
 * - A write of several keys often needs a second try, so later writes wait until it has ended.
 * - A write of one key rarely does, so later writes follow it at once. If it is turned back, they
 *   meet the same guard, and all are tried again in order. Only if another process changes the key
 *   between two of them can a later write pass. The earlier one is then carried out after it. It
 *   must not fail, as the two may come from callers that know nothing of each other.
 * - A key that has looked like a mark is a suspect. Later writes wait for the first write of that
 *   key. Once it has found out what the key is, they are sent together, with a guard for that.
 *   If the key is hidden, a write with a put goes alone, as it would turn the later ones back.
 */

import type { KeyRange } from "@holdfast/kv";
import { keyText } from "@holdfast/kv";
import type { Clock } from "@holdfast/replica";
import { Chain, Link } from "@holdfast/replica";
import { type CallOptions, gaveUp } from "../waiting/deadline.ts";
import { firesWithin, JoinedSignal } from "../waiting/signals.ts";
import type { Turns } from "../waiting/turns.ts";
import type { Found } from "./survey.ts";
import { WriteQueues } from "./write-queues.ts";

/** Beyond this number, the oldest suspect is forgotten. */
const SUSPECTS_MAX = 1000;

/** One write, from its call to its end. Only `WriteOrder` changes it. */
export class PendingWrite {
  readonly nth: number;
  readonly touched: readonly KeyRange[];
  /** The key of a write that is one command about one key, unless it is turned back. */
  readonly onlyKey: KeyRange | undefined;
  readonly limits: CallOptions;
  readonly flight: Link<PendingWrite> = new Link(this);
  state: "waiting" | "sent" | "turned-back" | "done" | "failed" = "waiting";
  /** Later writes of its keys wait for it. */
  isQueued = false;
  /** Since its call, an earlier write has found out what the key is. Valid from its turn on. */
  isChecked = false;
  /** With `isChecked`: what that write has read, if the key was hidden. */
  hidden: Found | undefined;
  /** Fires when it leaves the queues or the flights. Undefined while no write waits for that. */
  left: JoinedSignal | undefined;

  constructor(nth: number, touched: readonly KeyRange[], isSimple: boolean, limits: CallOptions) {
    this.nth = nth;
    this.touched = touched;
    this.onlyKey = isSimple ? touched[0] : undefined;
    this.limits = limits;
  }
}

interface WriteTerms {
  readonly isSimple: boolean;
  readonly limits: CallOptions;
  /** Called when the write has ended, however it has. */
  readonly onEnd: () => void;
}

export class WriteOrder {
  readonly #clock: Clock;
  readonly #turns: Turns;
  readonly #pending = new Chain<Promise<unknown>>();
  readonly #queues = new WriteQueues<PendingWrite>();
  /**
   * The writes in the order in which they were sent. Answers that arrive together can reach this
   * class in any order, so a write that is done leaves only after those before it.
   */
  readonly #flights = new Chain<PendingWrite>();
  /** The oldest first. */
  readonly #suspects = new Set<string>();
  #count = 0;
  #onSuccess: (() => void) | undefined;

  constructor(turns: Turns) {
    this.#clock = turns.clock;
    this.#turns = turns;
  }

  /** Whether any write waits, or makes later ones wait. */
  get hasQueued(): boolean {
    return !this.#queues.isEmpty;
  }

  /** Calls `send` when no earlier write is in its way. Rejects with `NotDone` if that is late. */
  run<T>(
    touched: readonly KeyRange[],
    { isSimple, limits, onEnd }: WriteTerms,
    send: (write: PendingWrite) => Promise<T>,
  ): Promise<T> {
    const write = new PendingWrite(++this.#count, touched, isSimple, limits);
    const isNext = this.#queues.isEmpty || this.#queues.lastBefore(write) === undefined;
    const written = isNext ? this.#send(write, send) : this.#sendInTurn(write, send);
    const end = (outcome: unknown): void => {
      const isDone = !(outcome instanceof Error);
      onEnd();
      this.#pending.delete(link);
      this.#end(write, isDone);
      if (isDone) this.#onSuccess?.();
    };
    const link = new Link<Promise<unknown>>(written.then(end, end));
    this.#pending.add(link);
    return written;
  }

  /**
   * A write was turned back, by its guard or for lack of its lease. Calls `send` when no earlier
   * write is in its way, and no later one can still overtake it. Rejects with `NotDone` if that is
   * late.
   */
  async retry<T>(write: PendingWrite, send: () => Promise<T>): Promise<T> {
    // The call has ended with `Unknown`, so the write has no place in the order any more.
    if (write.state === "failed") {
      write.isChecked = false;
      return await send();
    }
    write.state = "turned-back";
    this.#enqueue(write);
    this.#setChecked(write, 0);
    if (write.onlyKey !== undefined) this.suspect(write.onlyKey.key);
    // An earlier write that is tried again meanwhile may be turned back once more.
    do await this.#awaitFlights(write);
    while ((await this.#awaitTurn(write)) && !this.#isChecked(write));
    this.#takeCheck(write);
    return await (write.isChecked ? this.#send(write, send) : send());
  }

  /** Notes that the key has looked like a mark, or soon will. */
  suspect(key: Uint8Array): void {
    const name = keyText(key);
    this.#suspects.delete(name);
    this.#suspects.add(name);
    const [oldest = ""] = this.#suspects;
    if (this.#suspects.size > SUSPECTS_MAX) this.#suspects.delete(oldest);
  }

  /** Notes whether the write has met a hidden key, so those that wait for it can go together. */
  noteChecked(write: PendingWrite, hidden: Found | undefined): void {
    if (!write.isQueued) return;
    if (hidden !== undefined && hasPut(write)) this.#setChecked(write, 0);
    else this.#setChecked(write, this.#count, hidden);
  }

  /**
   * Resolves when the pending writes have ended, and calls `onSuccess` for each that succeeds.
   * Returns undefined if there are none.
   */
  drained(onSuccess: () => void): Promise<unknown> | undefined {
    this.#onSuccess = onSuccess;
    return this.#pending.size > 0 ? Promise.all(this.#pending) : undefined;
  }

  #send<T>(write: PendingWrite, send: (write: PendingWrite) => Promise<T>): Promise<T> {
    const sent = send(write);
    const { onlyKey } = write;
    write.state = "sent";
    this.#flights.add(write.flight);
    const isPipelined = onlyKey !== undefined && (write.isChecked || !this.#isSuspect(onlyKey));
    if (!isPipelined) this.#enqueue(write);
    else if (write.isQueued) this.#dequeue(write);
    return sent;
  }

  async #sendInTurn<T>(write: PendingWrite, send: (write: PendingWrite) => Promise<T>): Promise<T> {
    this.#enqueue(write);
    await this.#awaitTurn(write);
    this.#takeCheck(write);
    return await this.#send(write, send);
  }

  /** Resolves with whether the write had to wait. */
  async #awaitTurn(write: PendingWrite): Promise<boolean> {
    for (let hasWaited = false; ; hasWaited = true) {
      const earlier = this.#queues.lastBefore(write);
      if (earlier === undefined) return hasWaited;
      await this.#awaitLeaving(earlier, write.limits);
      // Each write wakes the next one, so thousands would be sent in one turn.
      await this.#turns.pace();
    }
  }

  /** Resolves when all writes that have been sent so far have their answers. */
  async #awaitFlights(write: PendingWrite): Promise<void> {
    this.#flights.delete(write.flight);
    this.#flights.add(write.flight);
    this.#retire();
    while (write.flight.isLinked) await this.#awaitLeaving(write, write.limits);
  }

  async #awaitLeaving(write: PendingWrite, limits: CallOptions): Promise<void> {
    write.left ??= new JoinedSignal();
    if (await firesWithin(this.#clock, write.left, limits)) return;
    throw gaveUp(limits, "An earlier write of these keys has no answer yet: try again");
  }

  #end(write: PendingWrite, isDone: boolean): void {
    write.state = isDone ? "done" : "failed";
    if (!isDone) this.#flights.delete(write.flight);
    if (write.isQueued) this.#dequeue(write);
    this.#retire();
  }

  /** Takes the writes that have their answers from the start of the flights. */
  #retire(): void {
    for (let write = this.#flights.first; write !== undefined; write = this.#flights.first) {
      if (write.state === "sent") return;
      this.#flights.shift();
      if (write.state === "turned-back") wake(write);
    }
  }

  #enqueue(write: PendingWrite): void {
    write.isQueued = true;
    this.#queues.add(write);
  }

  #dequeue(write: PendingWrite): void {
    write.isQueued = false;
    this.#queues.delete(write);
    wake(write);
  }

  #isSuspect({ key }: KeyRange): boolean {
    return this.#suspects.size > 0 && this.#suspects.has(keyText(key));
  }

  #isChecked(write: PendingWrite): boolean {
    const queue = write.onlyKey && this.#queues.of(write.onlyKey);
    if (queue === undefined || write.nth > queue.checkedUpTo) return false;
    return queue.hidden === undefined || !hasPut(write);
  }

  #takeCheck(write: PendingWrite): void {
    write.isChecked = this.#isChecked(write);
    write.hidden = write.onlyKey && this.#queues.of(write.onlyKey)?.hidden;
    if (hasPut(write)) this.#forgetHidden(write);
  }

  /** A put may replace a hidden key, so the writes after it must find out again what the key is. */
  #forgetHidden({ touched }: PendingWrite): void {
    for (const keys of touched) {
      const queue = this.#queues.of(keys);
      if (queue?.hidden === undefined) continue;
      queue.checkedUpTo = 0;
      queue.hidden = undefined;
    }
  }

  #setChecked({ onlyKey }: PendingWrite, upTo: number, hidden?: Found): void {
    const queue = onlyKey && this.#queues.of(onlyKey);
    if (queue === undefined) return;
    queue.checkedUpTo = upTo;
    queue.hidden = hidden;
  }
}

function hasPut({ touched }: PendingWrite): boolean {
  return touched.some((one) => "kind" in one && one.kind === "put");
}

function wake(write: PendingWrite): void {
  const { left } = write;
  write.left = undefined;
  left?.fire();
}
