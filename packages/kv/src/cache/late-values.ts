/**
 * Lets a read go on when it meets a value that is on disk. The read gets a placeholder of the right
 * length at once, so it has selected the same versions as if all were in memory (cache-4). The
 * bytes arrive later, and nobody may look at the result before that.
 *
 * Thousands of calls may wait for the disk. So their values get memory only when the disk has
 * delivered them (cache-11).
 */

import { assert } from "../assert.ts";
import type { PackFile } from "../packs/pack-files.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";
import { type Purpose, UnreadableValue, type Waiter, type WantedValue } from "./value-cache.ts";

/** Work that pauses with each `yield`. If it yields values, it goes on once they have arrived. */
export type Steps<T> = Generator<LateValues | undefined, T>;

/** Values that are read before a decision, in bytes. A larger one is read alone. */
const BATCH_BYTES = 1 << 20;

let zeros = new Uint8Array(0);
/** The last blank, because values often have the same length as the one before. */
let blank = zeros;

/** An object whose `value` is a blank until the real one arrives. */
interface Holder {
  value: Uint8Array;
  /** A copy of the key, if it has one. */
  readonly key?: Uint8Array;
}

export class LateValues {
  readonly wanted: WantedValue[] = [];
  /** The size of the wanted values. */
  bytes = 0;
  /** They go into a response, and decide nothing. */
  readonly isForResponse: boolean;
  /** That response has at least this size, with its values from memory. */
  responseBytes = 0;
  /** Set in place of an arrival, if the response is given up. */
  isLost = false;
  /** Set this first if all values are dropped together. They may then share their buffers. */
  isShortLived = false;
  readonly #keys: KeySpace;
  /** By the id of a pack: what lets it go. */
  readonly #releases = new Map<number, () => void>();

  constructor(keys: KeySpace, isForResponse = false) {
    this.#keys = keys;
    this.isForResponse = isForResponse;
  }

  /** A copy of the value, or the buffer that will have it. Call `release` or `arrive` later. */
  take(version: number): Uint8Array {
    const { versions } = this.#keys;
    if (!versions.isOnDisk(version)) return versions.value(version).slice();
    return this.deliverTo({ value: blank }, versions, version).bytes;
  }

  /** Like `take` for a value on disk, but it allocates nothing now. `holder` must not be copied. */
  deliverTo(holder: Holder, versions: Versions, version: number): WantedValue {
    const value = new PendingValue(holder, versions, version, this.isShortLived);
    const { file, length } = value;
    holder.value = blankOf(length);
    if (!this.#releases.has(file.id)) this.#releases.set(file.id, versions.addresses.keep(file));
    this.wanted.push(value);
    this.bytes += length;
    return value;
  }

  /** Resolves with the values that can't be read. May be called again. */
  async tryToLoad(purpose: Purpose, waiter?: Waiter): Promise<readonly WantedValue[]> {
    return (await this.#keys.cache?.read(this.wanted, purpose, waiter)) ?? this.wanted;
  }

  /** Rejects with `UnreadableValue`. May be called again. */
  async load(purpose: Purpose = "call", waiter?: Waiter): Promise<void> {
    const [missing] = await this.tryToLoad(purpose, waiter);
    if (missing !== undefined) throw unreadable(missing);
  }

  /** Loads and releases. Undefined if no value is late. The caller may ignore a rejection. */
  arrive(waiter?: Waiter): Promise<void> | undefined {
    if (this.bytes === 0) return undefined;
    const arrival = this.load("call", waiter).finally(() => this.release());
    arrival.catch(() => {});
    return arrival;
  }

  /** The packs need no longer stay for these values. */
  release(): void {
    for (const release of this.#releases.values()) release();
    this.#releases.clear();
  }
}

class PendingValue implements WantedValue {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly file: PackFile;
  readonly at: number;
  readonly length: number;
  readonly crc: number;
  readonly #holder: Holder;
  readonly #mayShare: boolean;
  #bytes: Uint8Array | undefined;

  constructor(holder: Holder, versions: Versions, version: number, mayShare: boolean) {
    const address = versions.address(version);
    this.key = (mayShare && holder.key) || versions.key(version).slice();
    this.revision = versions.modRevision(version);
    this.file = address.file;
    this.at = address.at;
    this.length = address.length;
    this.crc = address.crc;
    this.#holder = holder;
    this.#mayShare = mayShare;
  }

  fill(found: Uint8Array, mayKeep: boolean): void {
    if (mayKeep && this.#mayShare) this.#bytes ??= found;
    if (this.bytes !== found) this.bytes.set(found);
  }

  /** The first use allocates the buffer, and gives it to the holder. */
  get bytes(): Uint8Array {
    this.#bytes ??= new Uint8Array(this.length);
    this.#holder.value = this.#bytes;
    return this.#bytes;
  }
}

/** The key isn't named, because the text also reaches those who may not read it. */
export function unreadable({ revision }: WantedValue): UnreadableValue {
  const value = `The value that revision ${revision} has put`;
  return new UnreadableValue(`${value} can't be read from the disk, nor from another member`);
}

/** Waits for the values, if there are any, and releases them. */
export function* arrivalOf(late: LateValues | undefined): Generator<LateValues, void> {
  try {
    if (late !== undefined && late.bytes > 0) yield late;
  } finally {
    late?.release();
  }
}

/**
 * Calls `visit` with a copy of each value until it returns false, and returns whether it never did.
 * Only a few values are in memory at a time. The versions must stay meanwhile.
 */
export function* visitValues(
  keys: KeySpace,
  all: readonly number[],
  visit: (value: Uint8Array, version: number) => boolean,
): Steps<boolean> {
  const { versions } = keys;
  for (let next = 0; next < all.length; ) {
    const late = new LateValues(keys);
    const batch: (Holder & { readonly version: number })[] = [];
    for (let bytes = 0; next < all.length && bytes < BATCH_BYTES; next++) {
      const version = all[next] as number;
      const one = { value: blank, version };
      if (versions.isOnDisk(version)) late.deliverTo(one, versions, version);
      else one.value = versions.value(version).slice();
      batch.push(one);
      bytes += versions.valueLength(version);
    }
    yield* arrivalOf(late);
    if (!batch.every(({ value, version }) => visit(value, version))) return false;
  }
  return true;
}

/** For the public methods that can't wait. Only the store of a member has values on disk. */
export function* withoutWaits<Y, T>(steps: Generator<Y | LateValues, T>): Generator<Y, T> {
  try {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      assert(!(step.value instanceof LateValues), "store: this read can't wait for the disk");
      yield step.value;
    }
  } finally {
    steps.return(undefined as T);
  }
}

/** Stands for a value of which only the length is used. */
export function blankOf(length: number): Uint8Array {
  if (zeros.length < length) zeros = new Uint8Array(length);
  if (blank.length !== length) blank = zeros.subarray(0, length);
  return blank;
}

/** Whether `blankOf` has just made this value. */
export function isBlank(value: Uint8Array): boolean {
  return value.buffer === zeros.buffer;
}
