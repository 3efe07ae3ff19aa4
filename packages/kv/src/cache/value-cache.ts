/**
 * What a store needs to let values leave memory, and to get them back: from its packs, and from
 * another member if a pack is damaged. No value is used before its checksum matches (cache-3).
 */

import { assert } from "../assert.ts";
import { keyText } from "../key-text.ts";
import { INLINE_BYTES_MAX } from "../packs/pack-block.ts";
import type { Crc32, PackFile, PackSource } from "../packs/pack-files.ts";
import type { Address } from "../storage/addresses.ts";

/** A value as all members know it, whatever their packs are. */
export interface ValueName {
  readonly key: Uint8Array;
  /** The revision that has put it. */
  readonly revision: number;
  readonly length: number;
}

/** A value that is to be read into `bytes`. */
export interface WantedValue extends ValueName, Address {
  readonly bytes: Uint8Array;
  /** Takes the verified bytes. With `mayKeep`, it need not copy them. */
  fill(found: Uint8Array, mayKeep: boolean): void;
}

/** Whoever waits for a read, such as the signal of a call. Once it has aborted, the read stops. */
export interface Waiter {
  readonly aborted: boolean;
}

export interface CacheOptions {
  /** Current values leave memory once they take more than this. */
  readonly bytesMax: number;
  /** Chooses the keys with a lease whose values never leave memory. */
  readonly stays?: (key: Uint8Array, lease: bigint) => boolean;
  /** A monotonic clock, in ms. */
  now(): number;
  /** Yields what each other member has of these values, in their order. Never throws. */
  askOthers(values: readonly ValueName[]): AsyncIterable<readonly unknown[]>;
  /** Whether every other member has answered the last request that has left a value missing. */
  readonly haveAllAnswered: boolean;
  /**
   * A command can't get a value that it needs. Resolves with true when it is time for another
   * attempt, and with false if the member should stop and verify its files. Rejects if it should
   * only stop.
   */
  waitForRetry(attempts: number): Promise<boolean>;
  /** Whether this member may lack a response of at least this size. */
  mayLoseResponse(bytes: number): boolean;
  /** Compacts the store to this revision. Undefined unless lost history may be given up. */
  readonly giveUpHistory?: ((revision: number) => void) | undefined;
}

/**
 * - `call`: waits for its turn at the disk, and is refused while that takes too long.
 * - `upkeep`: goes before the calls, so that no number of them holds up a checkpoint.
 * - `local`: like `upkeep`, but no other member is asked.
 * - `command`: takes no turn, because all later entries wait for it.
 * - `ahead`: like `command`, before it enters the log. The values are kept for it (cache-9).
 */
export type Purpose = "call" | "upkeep" | "local" | "command" | "ahead";

/** Neither this member nor another one has delivered a value. */
export class UnreadableValue extends Error {
  /** If it stops the member, the advice for errors in the user's code doesn't apply. */
  readonly hasRemedy: boolean = true;
}

/** With more, reads of a slow disk would take all of Node's threads, and the log's syncs wait. */
const READS_MAX = 2;
/** A read stays queued until its turn even if its call has ended, so this bounds the queue. */
const QUEUED_MS_MAX = 5000;
/** Values with less than this between them are read together, up to the size of a block. */
const GAP_BYTES_MAX = 16 << 10;
const SPAN_BYTES_MAX = 256 << 10;
/** A start reads from old packs, in which few values are current. */
const LOCAL_GAP_BYTES_MAX = 128 << 10;
/** A call with this many spans reads them in batches, which end beyond these sizes. */
const BATCH_SPANS_MIN = 4;
const BATCH_SPANS_MAX = 512;
const BATCH_BYTES = 1 << 20;
/** The values that were last read ahead stay in memory, up to this size. */
export const AHEAD_BYTES_MAX: number = 4 << 20;
/** The values that are kept for the status. */
const LOST_MAX = 100;

/** Values of one pack that one read gets. */
interface Span {
  readonly file: PackFile;
  readonly at: number;
  end: number;
  /** The size of its values. */
  bytes: number;
  readonly values: WantedValue[];
}

export class ValueCache {
  readonly options: CacheOptions;
  readonly inlineBytesMax: number;
  /** Values that were read from packs, and those that came from other members instead. */
  readonly counts: Record<"read" | "fetched", number> = { read: 0, fetched: 0 };
  /** The values that were damaged at their last read, and that no other member has delivered. */
  readonly lost: Map<string, ValueName> = new Map();
  /** Set by the replica before it restores a snapshot. */
  source: PackSource | undefined;
  /** Some value has left memory since the start. */
  isUsed = false;
  readonly #crc32: Crc32;
  /** By `idOf`, oldest first. */
  readonly #ahead = new Map<string, Uint8Array>();
  #aheadBytes = 0;
  /** The reads that wait for their turn, oldest first. */
  readonly #calls: { readonly since: number; readonly begin: () => void }[] = [];
  readonly #urgent: (() => void)[] = [];
  #reads = 0;

  constructor(options: CacheOptions, crc32: Crc32, inlineBytesMax: number = INLINE_BYTES_MAX) {
    this.options = options;
    this.#crc32 = crc32;
    this.inlineBytesMax = inlineBytesMax;
  }

  stays(key: Uint8Array, lease: bigint): boolean {
    return this.options.stays?.(key, lease) === true;
  }

  keep(file: PackFile): () => void {
    assert(this.source !== undefined, "cache: a value leaves memory without a replica");
    this.isUsed = true;
    return this.source.keep(file);
  }

  /**
   * Whether the pack is known as damaged or missing. A value in `lost` counts as lost only while it
   * is in such a pack, because a snapshot from the leader brings it back without any read.
   */
  isDamaged(file: PackFile): boolean {
    return this.source?.has(file) === false;
  }

  /** Whether these may be the bytes at the address. If not, they certainly aren't. */
  matches(bytes: Uint8Array, { length, crc }: Address): boolean {
    return bytes.length === length && this.#crc32(bytes) === crc;
  }

  /**
   * Fills in the values. Resolves with those that it can't get, whose bytes stay as they are. Only
   * a read for a call or with a `waiter` may reject, with `UnreadableValue`.
   */
  async read(
    values: readonly WantedValue[],
    purpose: Purpose,
    waiter?: Waiter,
  ): Promise<readonly WantedValue[]> {
    const oldest = purpose === "call" ? this.#calls[0] : undefined;
    if (oldest !== undefined && this.options.now() - oldest.since > QUEUED_MS_MAX) {
      throw new UnreadableValue("The disk is too slow for the reads that wait for it");
    }
    if (purpose !== "command" && purpose !== "ahead")
      return await this.#readAll(values, purpose, waiter);
    const unread = values.filter((value) => !this.#fill(value, this.#ahead.get(idOf(value))));
    if (purpose === "command") return await this.#readAll(unread, purpose);
    // Later writes wait meanwhile, so it is left to checkpoints and reads to ask for these again.
    const lost = unread.filter((value) => this.lost.has(idOf(value)) && this.isDamaged(value.file));
    const missing = lost.length > 0 ? lost : await this.#readAll(unread, "command", waiter);
    if (missing.length === 0) for (const value of values) this.#keepAhead(value);
    return missing;
  }

  #keepAhead(value: WantedValue): void {
    const id = idOf(value);
    if (!this.#ahead.delete(id)) this.#aheadBytes += value.length;
    this.#ahead.set(id, value.bytes);
    for (const [oldest, { length }] of this.#ahead) {
      if (this.#aheadBytes <= AHEAD_BYTES_MAX) return;
      this.#ahead.delete(oldest);
      this.#aheadBytes -= length;
    }
  }

  async #readAll(
    values: readonly WantedValue[],
    purpose: Purpose,
    waiter?: Waiter,
  ): Promise<readonly WantedValue[]> {
    const missing: WantedValue[] = [];
    const spans = spansOf(values, purpose === "local" ? LOCAL_GAP_BYTES_MAX : GAP_BYTES_MAX);
    /** If a batch fails, its spans are read one by one, which finds the reason. */
    let singleTo = purpose === "call" && this.source?.readMany ? 0 : spans.length;
    for (let next = 0; next < spans.length; ) {
      // A read that has begun holds memory, so it goes before those that haven't (cache-11).
      const rank = purpose === "call" && next > 0 ? "upkeep" : purpose;
      const batch = spans.slice(next, next < singleTo ? next + 1 : batchEnd(spans, next));
      const bytes = await this.#readSpans(batch, rank, waiter);
      if (waiter?.aborted === true) throw new UnreadableValue("The call has ended during its read");
      const read = spansIn(batch, bytes);
      if (read.length === 0) singleTo = next + batch.length;
      next += read.length;
      for (const unread of this.#fillFrom(read, bytes)) {
        missing.push(...(await this.#fetch(unread, purpose)));
      }
    }
    return missing;
  }

  /** Returns the values that `bytes` lacks, by span. */
  #fillFrom(spans: readonly Span[], bytes: Uint8Array | undefined): readonly WantedValue[][] {
    if (bytes === undefined) return spans.map(({ values }) => values);
    // A view keeps the gaps between the values in memory, too.
    const mayKeep = bytes.buffer.byteLength <= 2 * spans.reduce((sum, one) => sum + one.bytes, 0);
    const failed: WantedValue[][] = [];
    let offset = 0;
    for (const { file, at, end, values } of spans) {
      const unread = values.filter((value) => {
        const from = offset + value.at - at;
        return !this.#fill(value, bytes.subarray(from, from + value.length), mayKeep);
      });
      offset += end - at;
      this.counts.read += values.length - unread.length;
      if (unread.length === 0) continue;
      this.source?.reportDamage(file, "a value's checksum is wrong");
      failed.push(unread);
    }
    return failed;
  }

  /** Undefined if the read has failed. The source knows whether that means damage. */
  async #readSpans(
    spans: readonly Span[],
    purpose: Purpose,
    waiter: Waiter | undefined,
  ): Promise<Uint8Array | undefined> {
    const takesTurn = purpose !== "command";
    if (takesTurn && ++this.#reads > READS_MAX) {
      await new Promise<void>((begin) => {
        if (purpose === "call") this.#calls.push({ since: this.options.now(), begin });
        else this.#urgent.push(begin);
      });
    }
    const source = waiter?.aborted === true ? undefined : this.source;
    const { file, at, end } = spans[0] as Span;
    const read = spans.length > 1 ? source?.readMany?.(spans) : source?.read(file, at, end - at);
    const bytes = await read?.catch(() => undefined);
    if (takesTurn && this.#reads-- > READS_MAX)
      (this.#urgent.shift() ?? this.#calls.shift()?.begin)?.();
    return bytes;
  }

  /** Returns the values that are still missing. */
  async #fetch(values: readonly WantedValue[], purpose: Purpose): Promise<readonly WantedValue[]> {
    if (purpose === "local") return values;
    const names = values.map(({ key, revision, length }) => ({ key, revision, length }));
    const missing = new Set(values);
    for await (const answer of this.options.askOthers(names)) {
      for (const [nth, value] of values.entries()) {
        if (this.#fill(value, answer[nth]) && missing.delete(value)) this.counts.fetched++;
      }
      if (missing.size === 0) break;
    }
    for (const { key, revision, length, file } of missing) {
      const name = { key, revision, length };
      // A read of a sound pack may fail for a moment, for example without a free descriptor.
      if (this.lost.size < LOST_MAX && this.isDamaged(file)) this.lost.set(idOf(name), name);
    }
    return [...missing];
  }

  #fill(value: WantedValue, found: unknown, mayKeep = false): boolean {
    if (!(found instanceof Uint8Array && this.matches(found, value))) return false;
    value.fill(found, mayKeep);
    if (this.lost.size > 0) this.lost.delete(idOf(value));
    return true;
  }
}

function spansOf(values: readonly WantedValue[], gapBytes: number): readonly Span[] {
  const spans: Span[] = [];
  for (const value of values.toSorted((a, b) => a.file.id - b.file.id || a.at - b.at)) {
    const { file, at } = value;
    const end = at + value.length;
    const last = spans.at(-1);
    const isNear = last?.file.id === file.id && at - last.end < gapBytes;
    if (isNear && end - last.at <= SPAN_BYTES_MAX) {
      last.values.push(value);
      last.end = end;
      last.bytes += value.length;
    } else spans.push({ file, at, end, bytes: value.length, values: [value] });
  }
  return spans;
}

function batchEnd(spans: readonly Span[], from: number): number {
  const last = Math.min(spans.length, from + BATCH_SPANS_MAX);
  let to = from;
  for (let bytes = 0; to < last && bytes < BATCH_BYTES; to++) {
    const { at, end } = spans[to] as Span;
    bytes += end - at;
  }
  return to - from < BATCH_SPANS_MIN ? from + 1 : to;
}

/** The spans that a read has settled. A batch may end early, but a single read is final. */
function spansIn(batch: readonly Span[], bytes: Uint8Array | undefined): readonly Span[] {
  if (batch.length === 1) return batch;
  let left = bytes?.length ?? 0;
  return batch.filter(({ at, end }) => {
    left -= end - at;
    return left >= 0;
  });
}

function idOf({ key, revision }: ValueName): string {
  return `${revision} ${keyText(key)}`;
}
