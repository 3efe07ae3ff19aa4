/**
 * The answers to the calls with an idempotency key (application-33). There may be millions.
 *
 * Records that expire at about the same time share a *bucket*, which is dropped as a whole. Its
 * records are appended to *pages* of bytes, outside of the heap, and never change. So a snapshot
 * needs only the present length of each page, and commands can go on at once.
 * Layout: docs/internals/value-format.md.
 */

import { HASH_BYTES } from "./keys.ts";
import { RecordIndex } from "./record-index.ts";

/** What a call has left. */
export interface KeyRecord {
  /** The id of the key, and the hash of the input. */
  readonly hashes: Uint8Array;
  /** The log time from which on the key is free again. */
  readonly expiresAt: number;
  readonly answer: Uint8Array;
}

/** Sums over some records. */
interface Sums {
  count: number;
  /** Their memory. It may differ a little between members, as the texts of refusals may. */
  bytes: number;
  /** The part of `bytes` that is the same on all members. */
  agreedBytes: number;
  /** The hash by which members compare them. */
  digest: number;
}

interface Bucket<P> extends Sums {
  /** When its last record expires. */
  endsAt: number;
  readonly pages: P[];
}

interface Page {
  readonly number: number;
  readonly bytes: Uint8Array;
  length: number;
}

/** The records in a snapshot. `total` counts all that were ever added. */
export interface SavedRecords {
  readonly total: number;
  readonly buckets: ReadonlyMap<number, Bucket<Uint8Array>>;
}

const NEVER = Number.POSITIVE_INFINITY;
/** A record has the two hashes, its expiry in 8 bytes, the length of its answer in 4, and that. */
const EXPIRY_AT = 2 * HASH_BYTES;
const LENGTH_AT = EXPIRY_AT + 8;
const HEAD_BYTES = LENGTH_AT + 4;
/** What a record counts beside its answer: its head, its part of the index, and unused space. */
const RECORD_BYTES = 100;
/** The pages of a bucket double in size. A record that would waste much of one gets its own. */
const PAGE_BYTES_MIN = 256;
const PAGE_BYTES_MAX = 64 << 10;
const SHARED_BYTES_MAX = 4 << 10;
/** The records in a bucket expire within a second, or within this share of their lifetime. */
const BUCKET_MS_MIN = 1024;
const BUCKET_SHARE = 1 / 64;

export class KeyRecords implements Sums {
  count = 0;
  bytes = 0;
  agreedBytes = 0;
  digest = 0;
  /** When the first bucket ends, in log time. */
  deadline: number = NEVER;
  #total = 0;
  /** By the expiry of their records, rounded up. */
  readonly #buckets = new Map<number, Bucket<Page>>();
  readonly #pages = new Map<number, DataView>();
  readonly #index = new RecordIndex((page) => this.#pages.has(page));
  #lastPage = 0;

  /** Yields after each page. */
  static *load(saved: SavedRecords | undefined): Generator<void, KeyRecords> {
    const records = new KeyRecords();
    records.#total = saved?.total ?? 0;
    for (const [end, bucket] of saved?.buckets ?? []) {
      const pages: Page[] = [];
      for (const bytes of bucket.pages) {
        pages.push(records.#loadPage(bytes));
        yield;
      }
      records.#buckets.set(end, { ...bucket, pages });
      addSums(records, bucket, 1);
    }
    records.#updateDeadline();
    return records;
  }

  /**
   * The result doesn't change when records are added or dropped. Undefined if there never was one.
   */
  save(): SavedRecords | undefined {
    const buckets = new Map<number, Bucket<Uint8Array>>();
    for (const [end, bucket] of this.#buckets) {
      const pages = bucket.pages.map(({ bytes, length }) => bytes.subarray(0, length));
      buckets.set(end, { ...bucket, pages });
    }
    return this.#total === 0 ? undefined : { total: this.#total, buckets };
  }

  /** The record with this id, unless it has expired at this log time. `id` may have more bytes. */
  find(id: Uint8Array, time: number): KeyRecord | undefined {
    return this.#index.find(id, (number, offset) => {
      const page = this.#pages.get(number);
      const record = page && recordAt(page, offset);
      return record && time < record.expiresAt && isSame(record.hashes, id, 0) ? record : undefined;
    });
  }

  /** `compared` is what members compare of the answer, which is the same on each of them. */
  add(record: KeyRecord, time: number, compared: { bytes: number; digest: number }): void {
    const { hashes, expiresAt, answer } = record;
    const bucket = this.#bucketFor(expiresAt, time);
    const page = this.#pageFor(bucket, HEAD_BYTES + answer.length);
    const { number, bytes, length: offset } = page;
    const view = this.#pages.get(number) as DataView;
    bytes.set(hashes, offset);
    view.setFloat64(offset + EXPIRY_AT, expiresAt, true);
    view.setUint32(offset + LENGTH_AT, answer.length, true);
    bytes.set(answer, offset + HEAD_BYTES);
    page.length += HEAD_BYTES + answer.length;
    this.#index.add(hashes, 0, number, offset);
    this.#total++;
    const agreedBytes = RECORD_BYTES + compared.bytes;
    const all = Math.max(agreedBytes, RECORD_BYTES + answer.length);
    const sums = { count: 1, bytes: all, agreedBytes, digest: compared.digest };
    for (const one of [this, bucket]) addSums(one, sums, 1);
    if (expiresAt <= bucket.endsAt) return;
    const wasFirst = bucket.endsAt <= this.deadline;
    bucket.endsAt = expiresAt;
    if (wasFirst) this.#updateDeadline();
  }

  /** Drops the buckets whose records have all expired. */
  expire(time: number): void {
    if (time < this.deadline) return;
    for (const [end, bucket] of this.#buckets) {
      if (time < bucket.endsAt) continue;
      this.#buckets.delete(end);
      for (const { number } of bucket.pages) this.#pages.delete(number);
      addSums(this, bucket, -1);
    }
    if (this.count === 0) this.#index.clear();
    this.#updateDeadline();
  }

  #updateDeadline(): void {
    this.deadline = NEVER;
    for (const { endsAt } of this.#buckets.values())
      this.deadline = Math.min(this.deadline, endsAt);
  }

  #bucketFor(expiresAt: number, time: number): Bucket<Page> {
    let widthMs = BUCKET_MS_MIN;
    while (2 * widthMs <= BUCKET_SHARE * (expiresAt - time)) widthMs *= 2;
    const end = widthMs * Math.ceil(expiresAt / widthMs);
    let bucket = this.#buckets.get(end);
    if (bucket === undefined) {
      bucket = { count: 0, bytes: 0, agreedBytes: 0, digest: 0, endsAt: 0, pages: [] };
      this.#buckets.set(end, bucket);
    }
    return bucket;
  }

  /** A page of the bucket that has space for this many bytes. */
  #pageFor({ pages }: Bucket<Page>, length: number): Page {
    const last = pages.at(-1);
    if (last !== undefined && last.length + length <= last.bytes.length) return last;
    const doubled = Math.min(2 * (last?.bytes.length ?? 0), PAGE_BYTES_MAX);
    const isShared = length <= SHARED_BYTES_MAX;
    const page = this.#newPage(
      new Uint8Array(isShared ? Math.max(length, doubled, PAGE_BYTES_MIN) : length),
    );
    // The shared page stays the last one.
    pages.splice(isShared ? pages.length : -1, 0, page);
    return page;
  }

  #newPage(bytes: Uint8Array): Page {
    const number = ++this.#lastPage;
    this.#pages.set(number, new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
    return { number, bytes, length: 0 };
  }

  #loadPage(bytes: Uint8Array): Page {
    const page = this.#newPage(bytes);
    const view = this.#pages.get(page.number) as DataView;
    while (page.length < bytes.length) {
      this.#index.add(bytes, page.length, page.number, page.length);
      page.length += HEAD_BYTES + view.getUint32(page.length + LENGTH_AT, true);
    }
    return page;
  }
}

/** Whether both have the same hash at this offset. */
export function isSame(hashes: Uint8Array, others: Uint8Array, from: number): boolean {
  for (let at = from; at < from + HASH_BYTES; at++) if (hashes[at] !== others[at]) return false;
  return true;
}

function recordAt(page: DataView, offset: number): KeyRecord {
  const bytesAt = (from: number, length: number): Uint8Array =>
    new Uint8Array(page.buffer, page.byteOffset + offset + from, length);
  return {
    hashes: bytesAt(0, EXPIRY_AT),
    expiresAt: page.getFloat64(offset + EXPIRY_AT, true),
    answer: bytesAt(HEAD_BYTES, page.getUint32(offset + LENGTH_AT, true)),
  };
}

function addSums(sums: Sums, { count, bytes, agreedBytes, digest }: Sums, sign: 1 | -1): void {
  sums.count += sign * count;
  sums.bytes += sign * bytes;
  sums.agreedBytes += sign * agreedBytes;
  sums.digest ^= digest;
}
