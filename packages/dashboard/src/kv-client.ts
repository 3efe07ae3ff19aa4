/** Reads and writes keys over the API of the servers, which is like etcd's. */

import type { HistoryPage, KeysPage } from "@holdfast/server";
import { fromBase64, prefixEnd, toBase64, toBytes } from "./bytes.ts";
import { fetchJson, LONG_WAIT_MS } from "./requests.ts";

export interface StoredValue {
  readonly value: Uint8Array;
  /** Revision of the store at the latest write. */
  readonly revision: number;
  /** Writes since the key was created. */
  readonly version: number;
  /** The key is deleted when this lease ends. */
  readonly lease: bigint | undefined;
  /** Whether a lock or a job uses the key. */
  readonly isReserved: boolean;
}

/** How a write has ended, and what the key has now. */
export interface Replacement {
  /** False if the key no longer had the expected revision. */
  readonly isWritten: boolean;
  readonly now: StoredValue | undefined;
}

export interface KeyPage {
  /** In base64, sorted by their bytes. */
  readonly keys: readonly string[];
  /** Number of all keys in the range. */
  readonly count: number;
  /** There may be more than `count`. */
  readonly hasUncounted: boolean;
}

/** A failure is a sentence for people. */
export type Outcome<T> = { readonly result: T } | { readonly failure: string };

/** The keys of the write test begin with this, as in `write-test.ts` of the server. */
export const TEST_PREFIX = "~test/";
/** The first key as the start of a range, and no limit as its end. */
const ZERO = new Uint8Array(1);
/** Keys on one page. */
const PAGE_KEYS = 200;

interface RangeResponse {
  readonly kvs?: readonly {
    readonly value?: string;
    readonly mod_revision: string;
    readonly version: string;
    readonly lease?: string;
  }[];
}

interface TxnResponse {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
}

/**
 * The first keys that start with `prefix`, except those of locks and jobs. Without a prefix, also
 * except those of the write test. Works without a leader, but may be a moment old.
 */
export async function listKeys(prefix: Uint8Array): Promise<Outcome<KeyPage>> {
  if (prefix.length > 0) return await listRange(prefix, prefixEnd(prefix));
  const test = toBytes(TEST_PREFIX);
  const before = await listRange(ZERO, test);
  const after = await listRange(prefixEnd(test), ZERO);
  if ("failure" in before) return before;
  if ("failure" in after) return after;
  const keys = [...before.result.keys, ...after.result.keys].slice(0, PAGE_KEYS);
  const hasUncounted = before.result.hasUncounted || after.result.hasUncounted;
  return { result: { keys, count: before.result.count + after.result.count, hasUncounted } };
}

async function listRange(from: Uint8Array, end: Uint8Array): Promise<Outcome<KeyPage>> {
  const request = {
    key: toBase64(from),
    range_end: toBase64(end),
    limit: String(PAGE_KEYS),
    keys_only: true,
    serializable: true,
  };
  const outcome = await call<Partial<KeysPage>>("keys", { ...request, hide_locks: true });
  if ("failure" in outcome) return outcome;
  const { kvs = [], count = 0, hasUncounted = false } = outcome.result;
  return { result: { keys: kvs.map(({ key }) => key), count: Number(count), hasUncounted } };
}

export interface ReadOptions {
  /** Needs a leader. Otherwise the value may be a moment old. */
  readonly isFresh?: boolean;
  /** By default the newest one. */
  readonly revision?: number;
}

/** The value of a key, or undefined if there is none. */
export async function readKey(
  key: string,
  { isFresh = false, revision }: ReadOptions = {},
): Promise<Outcome<StoredValue | undefined>> {
  const outcome = await call<RangeResponse>("v3/kv/range", {
    key,
    serializable: !isFresh,
    ...(revision !== undefined && { revision: String(revision) }),
  });
  if ("failure" in outcome) return outcome;
  const found = outcome.result.kvs?.[0];
  if (found === undefined) return { result: undefined };
  const lease = BigInt(found.lease ?? 0) || undefined;
  // Only a key with a lease can belong to a lock or a job, and old revisions can't be changed.
  const isPlain = lease === undefined || revision !== undefined;
  const listed = isPlain ? { result: true } : await isListed(key);
  if ("failure" in listed) return listed;
  const result = {
    value: fromBase64(found.value ?? ""),
    revision: Number(found.mod_revision),
    version: Number(found.version),
    lease,
    isReserved: !listed.result,
  };
  return { result };
}

/** The member knows the keys of locks and jobs, and leaves them out of its lists. */
async function isListed(key: string): Promise<Outcome<boolean>> {
  const bytes = fromBase64(key);
  const outcome = await listRange(bytes, Uint8Array.from([...bytes, 0]));
  return "failure" in outcome ? outcome : { result: outcome.result.count > 0 };
}

/**
 * Writes a value and keeps the lease, or deletes the key if `value` is undefined. Does neither
 * unless the key is still as in `expected`, where undefined means that it doesn't exist.
 */
export async function replaceKey(
  key: string,
  expected: StoredValue | undefined,
  value: Uint8Array | undefined,
): Promise<Outcome<Replacement>> {
  const { revision = 0, version = 0, lease } = expected ?? {};
  const compare = [{ key, target: "MOD", result: "EQUAL", mod_revision: String(revision) }];
  const operation =
    value === undefined
      ? { request_delete_range: { key } }
      : { request_put: { key, value: toBase64(value), lease: String(lease ?? 0) } };
  const outcome = await call<TxnResponse>("v3/kv/txn", { compare, success: [operation] }, true);
  if ("failure" in outcome) return outcome;
  if (outcome.result.succeeded !== true) {
    const read = await readKey(key, { isFresh: true });
    if ("failure" in read) return { failure: `The key has changed meanwhile. ${read.failure}` };
    return { result: { isWritten: false, now: read.result } };
  }
  const written = { revision: Number(outcome.result.header.revision), version: version + 1 };
  const now = value && { value, lease, isReserved: false, ...written };
  return { result: { isWritten: true, now } };
}

/** The last changes of a key. */
export async function readHistory(key: string): Promise<Outcome<HistoryPage>> {
  return await call("history", { key });
}

async function call<T extends object>(
  path: string,
  fields: object,
  isWrite = false,
): Promise<Outcome<T>> {
  const answer = await fetchJson<T>(path, { fields, isWrite, waitMs: LONG_WAIT_MS });
  return typeof answer === "string" ? { failure: answer } : { result: answer };
}
