/** The store for programs: keys and values as text or bytes. */

import {
  checkRequest,
  type KeyRange,
  type KeyValue,
  keyText,
  type Operation,
  type OperationResponse,
  storeErrorText,
  type WatchEvent,
} from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import type { LeaseSignal } from "../abort-signal.ts";
import { NotDone, Refused, readFrom } from "../errors.ts";
import { checkCallOptions } from "../keyspace/call-options.ts";
import { isHidden, NO_KEY } from "../keyspace/hidden-keys.ts";
import {
  deletedBy,
  type KeySpace,
  keySpaceOf,
  type Write,
  type Written,
} from "../keyspace/key-space.ts";
import { textOf } from "../keyspace/keys.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import { SMALL_BYTES } from "../keyspace/read-memory.ts";
import { answerOf, isRefusal } from "../keyspace/store-answer.ts";
import { checkNames, checkSignal, knownArguments } from "../known-options.ts";
import type { Lease, LeaseOptions } from "../locks/lease.ts";
import type { Platform } from "../platform.ts";
import { HISTORY_KEYS } from "../schedules/record-keys.ts";
import type { StoreEvents, StorePort } from "../store-port.ts";
import { OVERLOADED } from "../waiting/retry.ts";
import { countOf, putWriteOf, rangeAfter, rangeOf, writeOf } from "./kv-requests.ts";
import {
  type Keys,
  type KvCallOptions,
  type KvChange,
  KvItem,
  type KvOutcome,
  type KvPutOptions,
  type KvTransaction,
  sharedItemOf,
  type Text,
} from "./kv-types.ts";
import type { Publisher } from "./publisher.ts";
import type { Recipes } from "./recipes.ts";

/** Watches leave the rest of the memory for reads to maps that grow, and to lists. */
const WATCHES_SHARE = 3 / 4;

/**
 * Keys and values with etcd's guarantees. Reads return everything that was written before. Calls
 * reject like commands: with `Refused`, `NotDone` or `Unknown`. They leave the keys of locks,
 * `once` and jobs alone.
 */
export interface Kv {
  /** Resolves with the item of this key, or with undefined if the key doesn't exist. */
  get(key: Text, options?: KvCallOptions): Promise<KvItem | undefined>;
  /**
   * The items in the order of their keys; at most `limit`, unless that is 0. With `after`, only
   * those after that key: pass the last `keyBytes` of one page to get the next. Rejects with
   * `NotDone` if the items don't fit the memory of this process.
   *
   * @example
   * ```ts
   * const users = await cluster.kv.list({ prefix: "users/" });
   * for (const { key, value } of users) console.log(key, value);
   * ```
   */
  list(
    keys: Keys,
    options?: {
      readonly limit?: number | undefined;
      readonly after?: Text | undefined;
    } & KvCallOptions,
  ): Promise<KvItem[]>;
  /** Resolves with the revision of the change. */
  put(key: Text, value: Text, options?: KvPutOptions & KvCallOptions): Promise<number>;
  /** Resolves with the number of keys that were deleted. */
  delete(keys: Keys, options?: KvCallOptions): Promise<number>;
  /**
   * Checks conditions and carries out operations, with no change in between.
   *
   * @example
   * ```ts
   * const { succeeded } = await cluster.kv.txn({
   *   if: [{ key: "owner", revision: 0 }],
   *   do: [{ put: "owner", value: "ann" }],
   * });
   * ```
   */
  txn(transaction: KvTransaction, options?: KvCallOptions): Promise<KvOutcome>;
  /**
   * Forgets the history before `revision`, by default the current one, and resolves with that
   * revision. Keys keep their values and running watches go on, but none can start or resume before
   * it. The leader also does this by itself: see `historyBytesMax`. Rejects with `Refused` for a
   * future revision.
   *
   * @example
   * ```ts
   * await cluster.kv.delete({ prefix: "imports/" });
   * await cluster.kv.compact();
   * ```
   */
  compact(revision?: number, options?: KvCallOptions): Promise<number>;
  /**
   * Grants a lease, for keys that must not outlive this process. It is kept alive until you dispose
   * of it, or the process dies or loses the cluster: then its keys are deleted. Rejects with
   * `NotDone`.
   *
   * @example
   * ```ts
   * const lease = await cluster.kv.lease({ ttlMs: 5000 });
   * await cluster.kv.put("workers/7", "10.0.0.7", { lease });
   * ```
   */
  lease(options?: LeaseOptions): Promise<Lease>;
  /**
   * Yields each change in order, from `revision` on; default: from this call on. Ends when the
   * signal fires. Rejects with `NotDone` if the store has forgotten what is next: then `list`
   * again.
   */
  watch(
    keys: Keys,
    options?: { readonly revision?: number | undefined; readonly signal?: Signal | undefined },
  ): AsyncGenerator<KvChange, void>;
}

/** Checks the arguments of these calls, and turns the calls into requests to the store. */
export class KvHandle implements Kv {
  readonly #store: StorePort;
  readonly #space: KeySpace;
  readonly #memory: Platform["callMemory"];
  readonly #closed: LeaseSignal;
  readonly #recipes: Pick<Recipes, "lease" | "log">;
  readonly #publisher: Publisher;

  constructor(
    platform: Platform,
    closed: LeaseSignal,
    recipes: Pick<Recipes, "lease" | "log">,
    publisher: Publisher,
  ) {
    this.#store = platform.store;
    this.#space = keySpaceOf(platform);
    this.#memory = platform.callMemory;
    this.#closed = closed;
    this.#recipes = recipes;
    this.#publisher = publisher;
  }

  get(...args: [key: Text, options?: KvCallOptions]): Promise<KvItem | undefined> {
    const read = (): Promise<KvItem[]> => {
      const [key, options = {}] = knownArguments("get", args, 2);
      checkCallOptions(options);
      return this.#read(rangeOf(key), 1, options);
    };
    return this.#publisher.call("kv.get", args[0], read, (items) => items[0]);
  }

  list(
    ...args: [
      keys: Keys,
      options?: {
        readonly limit?: number | undefined;
        readonly after?: Text | undefined;
      } & KvCallOptions,
    ]
  ): Promise<KvItem[]> {
    return this.#publisher.call("kv.list", args[0], () => {
      const [keys, options = {}] = knownArguments("list", args, 2);
      checkCallOptions(options, "limit", "after");
      const { limit = 0, after } = options;
      const count = limit === Number.POSITIVE_INFINITY ? 0 : countOf("limit", limit);
      return this.#read(rangeOf(keys), count, options, after);
    });
  }

  put(...args: [key: Text, value: Text, options?: KvPutOptions & KvCallOptions]): Promise<number> {
    return this.#publisher.call("kv.put", args[0], () => {
      const [key, value, options = {}] = knownArguments("put", args, 3);
      checkCallOptions(options, "lease", "ttlMs");
      this.#memory?.foresee(value);
      const write = checked(putWriteOf(key, value, options));
      const written = this.#space.write(write, this.#space.limits(options));
      return readFrom(written, revisionOf);
    });
  }

  delete(...args: [keys: Keys, options?: KvCallOptions]): Promise<number> {
    return this.#publisher.call("kv.delete", args[0], () => {
      const [keys, options = {}] = knownArguments("delete", args, 2);
      checkCallOptions(options);
      const write = checked(writeOf({ do: [{ delete: keys }] }));
      const written = this.#space.write(write, this.#space.limits(options));
      return readFrom(written, deletedBy);
    });
  }

  txn(...args: [transaction: KvTransaction, options?: KvCallOptions]): Promise<KvOutcome> {
    return this.#publisher.call("kv.txn", "", () => {
      const [transaction, options = {}] = knownArguments("txn", args, 2);
      checkCallOptions(options);
      const write = checked(writeOf(transaction));
      const written = this.#space.write(write, this.#space.limits(options));
      return outcomeOf(written, write);
    });
  }

  compact(...args: [revision?: number, options?: KvCallOptions]): Promise<number> {
    return this.#publisher.call("kv.compact", "", async () => {
      const [given, options = {}] = knownArguments("compact", args, 2);
      checkCallOptions(options);
      const limits = this.#space.limits(options);
      const revision =
        given === undefined
          ? (await this.#store.range({ key: NO_KEY, countOnly: true }, limits)).revision
          : countOf("revision", given);
      return readFrom(this.#store.execute({ kind: "compact", revision }, limits), (response) => {
        // The leader or another process may have been faster.
        if (!isRefusal(response, "compacted")) answerOf("compact", response);
        return revision;
      });
    });
  }

  lease(...args: [options?: LeaseOptions]): Promise<Lease> {
    return this.#publisher.call("kv.lease", "", () =>
      this.#recipes.lease(...knownArguments("lease", args, 1)),
    );
  }

  watch(
    ...args: [
      keys: Keys,
      options?: { readonly revision?: number | undefined; readonly signal?: Signal | undefined },
    ]
  ): AsyncGenerator<KvChange, void> {
    const [keys, options = {}] = knownArguments("watch", args, 2);
    checkNames(options, ["revision", "signal"]);
    const { revision = 0, signal } = options;
    checkSignal(signal);
    const range = rangeOf(keys);
    // Only the key as it was shows whether a deleted one was hidden.
    const startRevision = countOf("revision", revision);
    const request = { ...range, startRevision, prevKv: true, isOfProgram: true };
    const stop = eitherOf(signal ?? undefined, this.#closed);
    return this.#publisher.stream(() =>
      this.#changes(this.#store.watch(request, stop), range, stop),
    );
  }

  async *#changes(
    batches: AsyncIterable<StoreEvents>,
    range: KeyRange,
    stop: Signal,
  ): AsyncGenerator<KvChange, void> {
    let release: (() => void) | undefined;
    try {
      for await (const batch of batches) {
        const events = withDeletedKeys(batch.events);
        // At the compacted revision the deleted key is gone, and it may have been a hidden one.
        if (events.some(lacksDeletedKey)) break;
        release = this.#hold(events, stop, release);
        for (const event of events) {
          const pause = this.#space.turns.pace();
          if (pause !== undefined) await pause;
          if (!stop.aborted && isShown(event, range)) yield changeOf(event);
        }
      }
      throwEnd(this.#closed, stop);
    } catch (error) {
      this.#recipes.log.watchEnded(textOf(range.key), error);
      throw error;
    } finally {
      release?.();
    }
  }

  /** Counts the last revision, which may have any size. The member bounds the earlier ones. */
  #hold(events: readonly WatchEvent[], stop: Signal, release?: () => void) {
    const { memory } = this.#space;
    const last = events.at(-1)?.kv;
    // Even an idle loop still refers to its last change.
    if (last === undefined || stop.aborted) return release;
    release?.();
    let bytes = 0;
    for (const { kv } of events) if (kv.modRevision === last.modRevision) bytes += kv.value.length;
    if (bytes <= SMALL_BYTES) return undefined;
    if (memory.heldBytes < WATCHES_SHARE * memory.bytesMax)
      return memory.hold(last.value.length > 0 ? last.value : last, bytes, stop);
    throw new NotDone(OVERLOADED, "Watches and maps fill this process's memory: open fewer");
  }

  async #read(
    range: KeyRange,
    limit: number,
    options: KvCallOptions,
    after?: Text,
  ): Promise<KvItem[]> {
    const isWanted = (kv: KeyValue): boolean => !isHidden(kv, range);
    const limits = this.#space.limits(options);
    const rest = after === undefined ? range : rangeAfter(range, after);
    const memory = limit === 1 ? undefined : this.#space.memory;
    const selection = { limit, isWanted, memory, skip: HISTORY_KEYS };
    const { kvs } = await readKeys(this.#store, rest, limits, selection);
    return kvs.map((kv) => new KvItem(kv));
  }
}

/** A closure inside the call would keep the caller's arguments in memory until the write ends. */
function revisionOf({ revision }: Written): number {
  return revision;
}

function outcomeOf(written: Promise<Written>, { txn }: Write): Promise<KvOutcome> {
  return readFrom(written, ({ succeeded, responses, revision }) => {
    const operations = (succeeded ? txn.success : txn.failure) ?? [];
    const items = operations.map((operation, at) => itemsOf(responses[at], operation));
    return { succeeded, items, revision };
  });
}

/** In the log, the store would only call an invalid write malformed. */
function checked(write: Write): Write {
  const error = checkRequest({ kind: "txn", ...write.txn }, Number.POSITIVE_INFINITY);
  if (error !== undefined) throw new Refused(storeErrorText(error));
  return write;
}

/** Throws why the store has ended a watch, unless its signal has asked for that. */
function throwEnd(closed: LeaseSignal, stop: Signal): void {
  throwFailure(closed);
  if (!stop.aborted) throw new NotDone("compacted", "The store has forgotten these changes");
}

/** Throws the error that has stopped the cluster, if there is one. */
export function throwFailure({ aborted, reason }: LeaseSignal): void {
  if (aborted && reason instanceof Error) throw reason;
}

/** Fires with the first of two signals. It listens to them only while it has listeners itself. */
function eitherOf(one: Signal | undefined, other: Signal): Signal {
  if (one === undefined) return other;
  return {
    get aborted() {
      return one.aborted || other.aborted;
    },
    addEventListener(type, listener) {
      one.addEventListener(type, listener);
      other.addEventListener(type, listener);
    },
    removeEventListener(type, listener) {
      one.removeEventListener(type, listener);
      other.removeEventListener(type, listener);
    },
  };
}

function lacksDeletedKey({ type, prevKv }: WatchEvent): boolean {
  return type === "delete" && prevKv === undefined;
}

/** If one revision creates and deletes a key, the deletion has no `prevKv`. It gets the put's. */
function withDeletedKeys(events: readonly WatchEvent[]): readonly WatchEvent[] {
  if (!events.some(lacksDeletedKey)) return events;
  const puts = new Map<string, KeyValue>();
  return events.map((event) => {
    const name = keyText(event.kv.key);
    if (event.type === "put") puts.set(name, event.kv);
    return lacksDeletedKey(event) ? { ...event, prevKv: puts.get(name) } : event;
  });
}

function isShown({ type, kv, prevKv }: WatchEvent, range: KeyRange): boolean {
  return !isHidden(type === "put" ? kv : (prevKv ?? kv), range);
}

function changeOf({ type, kv }: WatchEvent): KvChange {
  const item = type === "put" ? sharedItemOf(kv) : undefined;
  const change = { key: textOf(kv.key), revision: kv.modRevision, item };
  // The program gets a copy of the key, because other watches have the same bytes.
  const value = item?.keyBytes ?? kv.key.slice();
  return Object.defineProperty(change, "keyBytes", { value }) as KvChange;
}

function itemsOf(response: OperationResponse | undefined, operation: Operation): KvItem[] {
  if (response?.kind !== "range" || operation.kind !== "range") return [];
  return response.kvs.filter((kv) => !isHidden(kv, operation)).map((kv) => new KvItem(kv));
}
