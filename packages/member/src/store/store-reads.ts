/**
 * Reads the store on a member: ranges, transactions that only read, hashes and watches. None of
 * them writes to the log. Long reads take turns, so that they neither block the event loop nor
 * fill the memory together.
 */

import type {
  CommandResponse,
  HistoryHash,
  RangeRequest,
  Refusal,
  Store,
  TxnRequest,
  WatchRequest,
} from "@holdfast/kv";
import { JOB_PREFIX, memoryOfPairs, memoryOfResponse, type Waiter } from "@holdfast/kv";
import {
  type CallOptions,
  type Deadline,
  gaveUp,
  type KeysRequest,
  NotDone,
  type RangeAnswer,
  type RangeOptions,
  type StoreEvents,
  settles,
  type Turns,
  type WatchStarts,
} from "@holdfast/library";
import type { Signal } from "@holdfast/replica";
import type { CallContext, Identity } from "../calls/call-context.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import { DIFFERS } from "../consistency/quarantine.ts";
import { rejectUnreadable } from "../state/disk-values.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { OpenWatch } from "./open-watch.ts";
import { Progress } from "./progress.ts";
import { LargeReads, SMALL_READ_BYTES } from "./ranges/large-reads.ts";
import { LocalFallback } from "./ranges/local-fallback.ts";
import { beginRange, checkWaiter, NEEDS_TURN } from "./ranges/range-parts.ts";
import { BURST_BYTES_MAX, ReadBurst } from "./ranges/read-burst.ts";
import { type SizeLimit, type StreamedRange, streamRange } from "./ranges/streamed-range.ts";
import { readRange } from "./ranges/whole-range.ts";
import { StoreRefused } from "./store-refused.ts";
import { itemsOf } from "./watch-reader.ts";

/** The size of a page of a list. While many pages are read, they share `BURST_BYTES_MAX`. */
const PAGE_BYTES_MAX = 2 << 20;

export class StoreReads {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #turns: Turns;
  readonly #starts: WatchStarts;
  readonly #large: LargeReads;
  /** A hash reads the whole store, so it must not take the turn of a range. */
  readonly #hashes: LargeReads;
  readonly #watchesAhead = new Map<OpenWatch, number>();
  readonly #progress: Progress;
  readonly #fallback: LocalFallback;
  readonly #burst: ReadBurst;
  /** The calls of `range` that have begun to read, and wait for a turn or for the disk. */
  #reading = 0;

  constructor(calls: MemberCalls, machine: MemberMachine, turns: Turns, starts: WatchStarts) {
    this.#calls = calls;
    this.#machine = machine;
    this.#turns = turns;
    this.#starts = starts;
    this.#large = new LargeReads(calls.clock, () => this.#local.reads.responseBytesMax / 4);
    this.#burst = new ReadBurst(calls.clock);
    this.#hashes = new LargeReads(calls.clock);
    this.#progress = new Progress(machine.store.store, calls.clock);
    this.#fallback = new LocalFallback(calls, () => this.hasState);
  }

  get #local(): Store {
    return this.#machine.store.store;
  }

  /**
   * False while this member catches up after its start. It must serve no watch then: what it
   * replays may be the part of a recovered log that is about to be declared lost (recovery-6).
   */
  get hasState(): boolean {
    try {
      this.checkState();
      return true;
    } catch {
      return false;
    }
  }

  /** Throws `NotDone` unless `hasState`. */
  checkState(): void {
    this.#calls.peek(() => {});
  }

  /** Of the local copy: see `Store.hash`. */
  hash(revision: number, signal: Signal): Promise<HistoryHash | Refusal> {
    const hash = () => this.#machine.store.hashFor(signal, revision);
    return this.#hashes.run({ signal }, hash).catch(rejectUnreadable);
  }

  /** See `StorePort.range`. */
  range(request: KeysRequest, options: RangeOptions): Promise<RangeAnswer> {
    const limits = this.#calls.deadlineOf(options);
    return this.#starts.read(request, limits, () => this.#range(request, options.bytesMax, limits));
  }

  async #range(
    request: KeysRequest,
    bytesMax: number | undefined,
    limits: Deadline,
  ): Promise<RangeAnswer & { readonly isLocal?: boolean }> {
    const waiter = { aborted: false };
    const read = () => this.#read(request, bytesMax, waiter);
    const look = (readIndex: number) => {
      const answer = this.#burst.isFull ? this.#turns.run(read) : read();
      // The call may end before it looks at the answer.
      if (answer instanceof Promise) answer.catch(() => {});
      const readRevision = this.#machine.store.revisionAt(readIndex);
      const { format } = this.#calls.replica;
      // A job that finds no mark needs to know whether the marks of 0.2 have been copied.
      const hasFormat = request.key[0] === JOB_PREFIX[0];
      return { answer, origin: hasFormat ? { readRevision, format } : { readRevision } };
    };
    const peek = () => {
      const { answer, origin } = this.peek(() => look(this.#calls.replica.status().applied));
      return { answer, origin: { ...origin, isLocal: true } };
    };
    do {
      const reader = request.orLocal === true ? this.#fallback : this.#calls;
      const { answer, origin } = (await reader.read(look, limits)) ?? peek();
      const mayBeLate = answer instanceof Promise && this.#local.sizes.onDiskBytes > 0;
      waiter.aborted = mayBeLate && !(await settles(this.#turns.clock, answer, limits));
      if (waiter.aborted) throw gaveUp(limits, "The disk hasn't delivered its values in time");
      try {
        return { ...(await answer), ...origin };
      } catch (error) {
        // The rest was compacted meanwhile.
        if (!isCompacted(error) || (request.revision ?? 0) > 0) throw error;
      }
    } while (limits.timeoutMs !== 0);
    throw new NotDone("compacted", "The keys were compacted while they were read: try again");
  }

  #read(
    request: KeysRequest,
    bytesMax: number | undefined,
    waiter: Waiter,
  ): RangeAnswer | Promise<RangeAnswer> {
    const share = Math.min(PAGE_BYTES_MAX, BURST_BYTES_MAX / (this.#reading + 1));
    const pageBytes = request.isPage === true ? share : undefined;
    const answer = readRange(this.#local, request, this.#turns, { bytesMax, pageBytes, waiter });
    if (answer instanceof Promise) {
      this.#reading++;
      return answer.finally(() => this.#reading--);
    }
    this.#burst.add(memoryOfPairs(answer.kvs));
    return answer;
  }

  /**
   * Like `range`, but the keys are read while they are sent, and a serializable request is answered
   * from the local copy. Also rejects with `StoreRefused`. `context` limits the waits before the
   * read, which goes on until `waiter` fires. That must also fire once the response is sent.
   */
  async stream(
    request: RangeRequest,
    context: CallContext,
    limit: SizeLimit,
    waiter: Signal | undefined = context.signal,
  ): Promise<StreamedRange> {
    const { identity } = context;
    const beginWithin = (diskBytesMax?: number) => (store: Store) => {
      const begun = beginRange(store, request, identity.caller, diskBytesMax, waiter);
      // The rest is read while it is sent, so a compaction must not free it before then.
      const hasRest = begun.first instanceof Promise || begun.first.next !== undefined;
      if (hasRest && waiter?.aborted === false)
        waiter.addEventListener("abort", store.reads.keep(begun.request.revision));
      return begun;
    };
    const begin = beginWithin(SMALL_READ_BYTES);
    const beginNow = (store: Store) => {
      if (this.#burst.isFull) return undefined;
      const begun = begin(store);
      if (!(begun.first instanceof Promise)) this.#burst.add(memoryOfPairs(begun.first.kvs));
      return begun;
    };
    try {
      const begun =
        (request.serializable ? this.peek(beginNow) : await this.look(beginNow, context)) ??
        (await this.#turns.run(() => this.peek(begin)));
      return await streamRange(this.#local, begun, limit, this.#turns, waiter);
    } catch (error) {
      if (error !== NEEDS_TURN) throw error;
    }
    // The store has only become newer since the first attempt, so the read is still linearizable.
    return await this.#large.run(context, async () => {
      checkWaiter(waiter);
      const again = this.peek(beginWithin());
      const range = await streamRange(this.#local, again, limit, this.#turns, waiter);
      this.#large.noteUnsent(range.heldBytes, waiter);
      return range;
    });
  }

  /**
   * Answers a transaction that only reads, like `look` or like `peek`. Rejects with `NotDone`. For
   * `waiter`, see `stream`.
   */
  async query(
    txn: TxnRequest,
    context: CallContext,
    isLocal: boolean,
    waiter: Signal | undefined = context.signal,
  ): Promise<CommandResponse> {
    const read = (diskBytesMax?: number) => {
      checkWaiter(waiter);
      const answer = this.#local.reads.query(txn, context.identity.caller, diskBytesMax, waiter);
      if (!(answer instanceof Promise)) this.#burst.add(memoryOfResponse(answer));
      return answer;
    };
    // In an object, so that `look` doesn't wait for the disk.
    const begin = () => ({ answer: read(SMALL_READ_BYTES) });
    const beginNow = () => (this.#burst.isFull ? undefined : begin());
    const { answer } =
      (isLocal ? this.peek(beginNow) : await this.look(beginNow, context)) ??
      (await this.#turns.run(() => this.peek(begin)));
    const response = answer instanceof Promise ? await answer.catch(rejectUnreadable) : answer;
    if (response.kind !== "oversized" || response.bytesMax !== SMALL_READ_BYTES) return response;
    const again = async () => {
      const whole = await this.peek(() => read());
      this.#large.noteUnsent(memoryOfResponse(whole), waiter);
      return whole;
    };
    return await this.#large.run(context, again).catch(rejectUnreadable);
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  look<T>(look: (store: Store) => T, options: CallOptions): Promise<T> {
    const { why } = this.#calls.barrier;
    if (why !== undefined) return Promise.reject(new NotDone(DIFFERS, why));
    return this.#calls.read(() => look(this.#local), options);
  }

  /** Calls `look` at once. Throws `NotDone` while this member has no state to show. */
  peek<T>(look: (store: Store) => T): T {
    this.#calls.barrier.check();
    this.#machine.localReads.note();
    return this.#calls.peek(() => look(this.#local));
  }

  /** A watch on the local copy, as etcd has it. Close it at the end. */
  openWatch(request: WatchRequest, identity: Identity): OpenWatch {
    const parts = {
      store: this.#local,
      turns: this.#turns,
      authChanges: this.#machine.authChanges,
    };
    return new OpenWatch(parts, request, identity);
  }

  /** Also rejects with `StoreRefused`, once `identity` may not read the keys. */
  watch(request: WatchRequest, signal: Signal, identity: Identity): AsyncIterable<StoreEvents> {
    const start = this.#starts.begin(request.startRevision, signal);
    return this.#events(request, identity, start, signal);
  }

  async *#events(
    request: WatchRequest,
    identity: Identity,
    start: () => Promise<number | undefined>,
    signal: Signal,
  ): AsyncGenerator<StoreEvents, void> {
    const startRevision = await start();
    if (startRevision === undefined) return;
    // An empty member may not know yet that it is about to join.
    const mustWait =
      !this.hasState || (this.#local.revision === 1 && (request.startRevision ?? 0) > 1);
    if (mustWait && (await this.#starts.begin(undefined, signal)()) === undefined) return;
    // The library doesn't need old values, and they would double what is sent to a client.
    const watch = this.openWatch({ ...request, startRevision, lacksOldValues: true }, identity);
    const stopProgress = this.#progress.listen(watch.wake);
    const close = (): void => {
      signal.removeEventListener("abort", close);
      stopProgress();
      this.#watchesAhead.delete(watch);
      watch.close();
    };
    // The reader may never ask for the next events.
    signal.addEventListener("abort", close);
    try {
      const parts = { turns: this.#turns, barrier: this.#calls.barrier };
      yield* itemsOf(watch, parts, this.#watchesAhead, signal);
    } finally {
      close();
    }
  }
}

function isCompacted(error: unknown): boolean {
  return error instanceof StoreRefused && error.storeError === "compacted";
}
