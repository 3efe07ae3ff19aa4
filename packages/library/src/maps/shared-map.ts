/** A map in the store with a live copy in this process. */

import { TTL_LEASE } from "@holdfast/kv";
import { ConfigError } from "@holdfast/raft";
import { NotDone, Refused, readFrom, Unknown } from "../errors.ts";
import type { KvCallOptions } from "../handle/kv-types.ts";
import { checkCallOptions, checkTtl } from "../keyspace/call-options.ts";
import { encodeJson } from "../keyspace/json-value.ts";
import {
  deletedBy,
  type KeySpace,
  keySpaceOf,
  type Write,
  type Written,
} from "../keyspace/key-space.ts";
import { isTooLarge, readKeys } from "../keyspace/read-keys.ts";
import { SMALL_BYTES } from "../keyspace/read-memory.ts";
import { knownArguments, shown } from "../known-options.ts";
import { errorText } from "../locks/task-errors.ts";
import type { WorkLog } from "../locks/work-log.ts";
import { detached, type Platform } from "../platform.ts";
import { showAs } from "../show-as.ts";
import { type CallOptions, noTimeout } from "../waiting/deadline.ts";
import { retryMs } from "../waiting/retry.ts";
import { firesWithin, JoinedSignal, pause } from "../waiting/signals.ts";
import { Meter, type Steps } from "../waiting/steps.ts";
import { AbsentKeys } from "./absent-keys.ts";
import { type Change, type MapChange, MapChanges } from "./map-changes.ts";
import { MapCopy } from "./map-copy.ts";
import { MapLayout } from "./map-layout.ts";

/**
 * A map that is the same in all processes, also in its order. Reading it costs nothing: each
 * process has a copy, which follows the store. The values are what JSON can hold, and frozen.
 * If the map outgrows the memory of this process, reading it throws `NotDone`.
 *
 * @example
 * ```ts
 * const flags = await cluster.map<string>("flags");
 * await flags.set("new-checkout", "on");
 * for await (const { key, value } of flags.changes()) console.log(key, value);
 * ```
 */
export interface SharedMap<V> extends ReadonlyMap<string, V> {
  /**
   * Resolves once the cluster has the value and this copy shows it. `ttlMs` and the errors are
   * those of `kv.put`.
   */
  set(
    key: string,
    value: V,
    options?: { readonly ttlMs?: number | undefined } & KvCallOptions,
  ): Promise<void>;
  /** Resolves with whether the key existed. */
  delete(key: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Reports each change from now on, in order; `value` is undefined for a deleted key. If the
   * cluster has forgotten the history during a lost connection, or if the reader is more than 8 MiB
   * behind, it reports the difference.
   */
  changes(): AsyncIterable<MapChange<V>>;
}

type SetArguments<V> = Parameters<SharedMap<V>["set"]>;

/** The size of the values is unknown yet, and even large ones should arrive in time. */
const FIRST_PAGE_KEYS = 100;

export class LiveMap<V> implements SharedMap<V> {
  readonly #platform: Platform;
  readonly #space: KeySpace;
  readonly #layout: MapLayout;
  #copy: MapCopy<V>;
  readonly #changes: MapChanges<V>;
  readonly #stop = new JoinedSignal();
  readonly #absent = new AbsentKeys();
  /** The copy has taken all changes up to this one. */
  #takenRevision = 0;
  /** The map shows all changes up to this one. */
  #revision = 0;
  /** Fires when the revision has grown, and at the end. */
  #advanced = new JoinedSignal();
  #release = (): void => {};
  #isDropped = false;
  /** Set if the copy may have data that a restore has undone. Reads then throw it. */
  #undoneBy: unknown;

  static {
    // A proxy around the map has no private fields.
    showAs(LiveMap, "Shared", (map) => (#copy in map ? map.#copy.values : new Map()));
  }

  private constructor(platform: Platform, name: string) {
    this.#platform = platform;
    this.#space = keySpaceOf(platform);
    this.#layout = new MapLayout(name);
    this.#copy = new MapCopy(this.#layout);
    this.#changes = new MapChanges(this.#space.turns);
  }

  /** Calls `onDrop` if the map later outgrows the memory. */
  static async open<V>(
    platform: Platform,
    log: WorkLog,
    name: string,
    onDrop: () => void,
  ): Promise<LiveMap<V>> {
    const map = new LiveMap<V>(platform, name);
    await map.#load({}, { isFirst: true });
    map
      .#follow(log.stallOf(name, `can't update the map ${shown(name)}`))
      .catch((error: unknown) => {
        const text = `has stopped updating the map ${shown(name)}: ${errorText(error)}`;
        if (!map.#stop.aborted) log.warn("map", name, text);
        map.close(error);
        if (!isTooLarge(error)) return;
        map.#isDropped = true;
        map.#copy = new MapCopy(map.#layout);
        onDrop();
      });
    return map;
  }

  get #values(): Map<string, V> {
    if (this.#undoneBy !== undefined) throw this.#undoneBy;
    if (this.#isDropped) throw this.#space.memory.refusal(true);
    return this.#copy.values;
  }

  get size(): number {
    return this.#values.size;
  }

  get(key: string): V | undefined {
    return this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  forEach(
    visit: (value: V, key: string, map: ReadonlyMap<string, V>) => void,
    thisArg?: unknown,
  ): void {
    for (const [key, value] of this.#values) visit.call(thisArg, value, key, this);
  }

  entries(): ReturnType<Map<string, V>["entries"]> {
    return this.#values.entries();
  }

  keys(): ReturnType<Map<string, V>["keys"]> {
    return this.#values.keys();
  }

  values(): ReturnType<Map<string, V>["values"]> {
    return this.#values.values();
  }

  [Symbol.iterator](): ReturnType<Map<string, V>["entries"]> {
    return this.entries();
  }

  async set(...args: SetArguments<V>): Promise<void> {
    const [key, value, options = {}] = knownArguments("set", args, 3);
    checkKey(key);
    checkCallOptions(options, "ttlMs");
    const { ttlMs } = options;
    if (ttlMs !== undefined) checkTtl(ttlMs);
    const json = encodeJson(value);
    const limits = this.#space.limits(options);
    const ttlsMs = ttlMs === undefined ? [] : [ttlMs];
    const put = this.#layout.put(key, json, ttlMs === undefined ? 0n : TTL_LEASE);
    const written = this.#write({ ...put, ttlsMs }, limits);
    const seen = this.#seen(written, limits, ({ revision }) => this.#revision >= revision);
    try {
      await readFrom(seen, () => undefined);
    } catch (error) {
      throw this.#platform.failures?.note(error) ?? error;
    }
  }

  async delete(...args: [key: string, options?: KvCallOptions]): Promise<boolean> {
    const [key, options = {}] = knownArguments("delete", args, 2);
    checkKey(key);
    checkCallOptions(options);
    const limits = this.#space.limits(options);
    const written = this.#write({ txn: this.#layout.delete(key) }, limits);
    // If nothing was deleted, the revision may belong to other keys and be reported much later.
    const isShown = (done: Written): boolean =>
      this.#revision >= done.revision ||
      (deletedBy(done) === 0 && this.#keepsAbsent(key, done.revision));
    try {
      return await readFrom(this.#seen(written, limits, isShown), (done) => deletedBy(done) > 0);
    } catch (error) {
      throw this.#platform.failures?.note(error) ?? error;
    }
  }

  changes(...args: []): AsyncIterable<MapChange<V>> {
    knownArguments("changes", args, 0);
    return this.#changes.read();
  }

  /** Ends all iterations over changes, with the error that has stopped the cluster, if any. */
  close(failure?: unknown, isReplaced = false): void {
    if (isReplaced) this.#undoneBy = failure;
    this.#stop.fire();
    this.#advanced.fire();
    this.#changes.end(failure);
  }

  /** Keeps the key out of the map until `revision`. Returns false if that isn't possible now. */
  #keepsAbsent(key: string, revision: number): boolean {
    // The map is already held back, and further keys could hold it back for ever.
    if (this.#absent.isAnyPresent) return false;
    if (this.#copy.values.has(key) || this.#copy.hasTaken(key)) return false;
    if (!this.#stop.aborted) this.#absent.add(key, revision);
    return true;
  }

  #write(write: Write, limits: CallOptions): Promise<Written> {
    return detached(this.#platform, () => this.#space.write(write, limits));
  }

  /** After a write, this process must see it. The outcome of `Unknown` waits for that, too. */
  async #seen(
    written: Promise<Written>,
    limits: CallOptions,
    isShown: (done: Written) => boolean,
  ): Promise<Written> {
    const done = await written.catch((error: unknown) => {
      if (!(error instanceof Unknown)) throw error;
      const outcome = () => this.#seen(error.outcome() as Promise<Written>, {}, isShown);
      throw new Unknown(error.message, { cause: error, outcome });
    });
    while (!isShown(done) && !this.#stop.aborted) {
      if (await firesWithin(this.#platform.clock, this.#advanced, limits)) continue;
      const outcome = () => this.#seen(Promise.resolve(done), {}, isShown);
      throw new Unknown("The cluster has the change, but this copy doesn't yet", { outcome });
    }
    return done;
  }

  async #follow(onFailure: (error: Error, failures: number) => void): Promise<void> {
    const signal = this.#stop;
    const { clock } = this.#platform;
    for (let failures = 0; !signal.aborted; ) {
      const revision = this.#takenRevision;
      try {
        await this.#watch();
        if (!signal.aborted) await this.#load(noTimeout(signal));
      } catch (error) {
        if (!(error instanceof NotDone || error instanceof Refused) || isTooLarge(error))
          throw error;
        failures = this.#takenRevision > revision ? 1 : failures + 1;
        onFailure(error, failures);
        await pause(clock, retryMs(clock, failures), signal);
      }
    }
  }

  /** Ends when the next change can't be had: it is compacted, undone, or too large for a client. */
  async #watch(): Promise<void> {
    const startRevision = this.#takenRevision + 1;
    const request = { ...this.#layout.keys, startRevision, isOfProgram: true };
    try {
      for await (const { events, revision } of this.#platform.store.watch(request, this.#stop)) {
        if (this.#stop.aborted) return;
        const reached = Math.max(this.#takenRevision, revision);
        await this.#advance((meter) => this.#copy.apply(events, meter), reached);
      }
    } catch (error) {
      if (!isTooLarge(error) || this.#isDropped) throw error;
    }
  }

  /** The time limit of `options` is for each page, so even a large map can be loaded. */
  async #load(options: CallOptions, { isFirst = false } = {}): Promise<void> {
    const keys = { ...this.#layout.keys, orLocal: isFirst };
    const selection = { firstPageKeys: FIRST_PAGE_KEYS, memory: this.#space.memory };
    // The new items replace the old ones, and a map that has fit must be able to load again.
    this.#release();
    const { kvs, revision } = await readKeys(this.#platform.store, keys, options, selection);
    await this.#advance((meter) => this.#copy.replace(kvs, meter), revision);
  }

  #advance(take: (meter: Meter) => Steps<Change<V>[]>, revision: number): Promise<void> {
    return this.#space.turns.finish(this.#steps(take, revision));
  }

  /** Programs see nothing before the last step. */
  *#steps(take: (meter: Meter) => Steps<Change<V>[]>, revision: number): Steps {
    const meter = new Meter();
    const { memory } = this.#space;
    const allowedBytes = Math.max(SMALL_BYTES, this.#copy.bytes);
    const changes = yield* take(meter);
    this.#release();
    this.#isDropped = this.#copy.bytes > Math.max(allowedBytes, memory.bytesMax - memory.heldBytes);
    if (this.#isDropped) throw memory.refusal(true);
    this.#release = memory.hold(this, this.#copy.bytes);
    this.#absent.update(changes, revision);
    const show = this.#absent.isAnyPresent ? undefined : yield* this.#copy.prepare(meter);
    if (changes.length > 0) yield* this.#changes.condense(meter);
    if (this.#stop.aborted) return;
    this.#takenRevision = revision;
    if (show === undefined) {
      this.#changes.hold(changes);
      return;
    }
    show();
    this.#revision = revision;
    this.#changes.add(changes);
    this.#advanced.fire();
    this.#advanced = new JoinedSignal();
  }
}

/** Half of a surrogate pair has no encoding, so `get` wouldn't find what `set` wrote. */
function checkKey(key: string): void {
  if (typeof key === "string" && !/\p{Surrogate}/u.test(key)) return;
  const rule = typeof key === "string" ? "must not have half of a surrogate pair" : "must be text";
  throw new ConfigError("key", `${rule}, got ${shown(key)}`);
}
