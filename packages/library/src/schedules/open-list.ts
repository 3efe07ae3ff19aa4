/**
 * The due times of a schedule's open failures, which outlast their rows in the history
 * (schedules-13). The list is sorted, and stored in chunks that are small enough for a full store
 * to take them. The key of a chunk has the latest time that may be in it, so one read finds the
 * chunk of a time. Its value is JSON: the first time, and the distance to each next one.
 */

import type { KeyValue, Operation } from "@holdfast/kv";
import { compareBytes, MARK_LEASE_MIN } from "@holdfast/kv";
import { bytesOf, textOf } from "../keyspace/keys.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import type { Stored } from "./record.ts";
import { chunkKey, openListKeys } from "./record-keys.ts";

export interface Chunk {
  readonly key: Uint8Array;
  /** Oldest first. */
  readonly times: readonly number[];
}

/** At most `count` chunks, from the one in which `from` belongs. */
export interface ListPart {
  readonly from: number;
  readonly count: number;
}

/** What a list becomes. */
export interface ListChange {
  readonly writes: readonly Operation[];
  readonly added: readonly number[];
  readonly removed: number;
}

/** A larger value counts as data, which a full store refuses. */
export const CHUNK_BYTES_MAX = 1000;
/** With the rows and the record, the writes must fit into a transaction of 128 operations. */
const CHUNKS_PER_WRITE = 30;
/** The rows of a history have fewer times. */
const TIMES_APART_MAX = 200;

/** The whole list. Rejects like `StorePort.range`. */
export async function readChunks(
  store: StorePort,
  { id, record }: Stored,
  limits: CallOptions,
): Promise<readonly Chunk[]> {
  if (!record?.open?.count) return [];
  return (await readKeys(store, openListKeys(id), limits)).kvs.map(chunkIn);
}

/** Consecutive chunks, from the one in which `from` belongs. Rejects like `StorePort.range`. */
export async function readChunksFrom(
  store: StorePort,
  { id, record }: Stored,
  { from, count }: ListPart,
  limits: CallOptions,
): Promise<readonly Chunk[]> {
  if (!record?.open?.count) return [];
  const keys = { ...openListKeys(id), ...(Number.isFinite(from) && { key: chunkKey(id, from) }) };
  return (await store.range({ ...keys, limit: count }, limits)).kvs.map(chunkIn);
}

/** The chunks in which these times belong, in their order. Rejects like `StorePort.range`. */
export async function readChunksOf(
  store: StorePort,
  stored: Stored,
  times: readonly number[],
  limits: CallOptions,
): Promise<readonly Chunk[]> {
  const chunks: Chunk[] = [];
  const last = { key: chunkKey(stored.id, Number.POSITIVE_INFINITY), times: [] };
  // Many times are those of a dismissal, and are in consecutive chunks.
  const count = times.length > TIMES_APART_MAX ? CHUNKS_PER_WRITE : 1;
  for (const from of times.toSorted((one, other) => one - other)) {
    const known = chunks.at(-1);
    if (known !== undefined && compareBytes(chunkKey(stored.id, from), known.key) <= 0) continue;
    const found = await readChunksFrom(store, stored, { from, count }, limits);
    chunks.push(...(found.length > 0 ? found : [last]));
  }
  return chunks;
}

/** Empty if the value is not a chunk: clients of etcd can write to any key. */
export function chunkIn({ key, value }: Pick<KeyValue, "key" | "value">): Chunk {
  try {
    const steps: number[] = JSON.parse(textOf(value));
    let dueAt = 0;
    const times = steps.map((step) => (dueAt += step));
    return { key, times: times.every(Number.isSafeInteger) ? times : [] };
  } catch {
    return { key, times: [] };
  }
}

/** The part of a list that one write can change, from this time on. */
export function batchFrom(from: number): ListPart {
  return { from, count: CHUNKS_PER_WRITE };
}

/** The latest time that belongs to the batch with these chunks. Infinity for the last batch. */
export function endOfBatch(chunks: readonly Chunk[]): number {
  return chunks[CHUNKS_PER_WRITE - 1]?.times.at(-1) ?? Number.POSITIVE_INFINITY;
}

/** `isOpen` says for some times whether they belong in the list. `chunks` must cover them. */
export function changeList(
  id: number,
  chunks: readonly Chunk[],
  isOpen: ReadonlyMap<number, boolean>,
): ListChange {
  const [writes, added]: [Operation[], number[]] = [[], []];
  let removed = 0;
  let opened = [...isOpen.keys()].filter((dueAt) => isOpen.get(dueAt));
  for (const { key, times } of chunks) {
    const belongs = (dueAt: number): boolean => compareBytes(chunkKey(id, dueAt), key) <= 0;
    const fresh = opened.filter((dueAt) => belongs(dueAt) && !times.includes(dueAt));
    const kept = times.filter((dueAt) => isOpen.get(dueAt) !== false);
    opened = opened.filter((dueAt) => !belongs(dueAt));
    if (fresh.length === 0 && kept.length === times.length) continue;
    added.push(...fresh);
    removed += times.length - kept.length;
    writes.push(...writesOf(id, { key, times: [...kept, ...fresh].sort((a, b) => a - b) }));
  }
  return { writes, added, removed };
}

/** A chunk that has grown too large gives its older times to a new one. */
function writesOf(id: number, { key, times }: Chunk): Operation[] {
  if (times.length === 0) return [{ kind: "delete-range", key }];
  const puts: Operation[] = [];
  const put = (to: Uint8Array, steps: string): number =>
    puts.push({ kind: "put", key: to, value: bytesOf(`[${steps}]`), lease: MARK_LEASE_MIN });
  let [steps, last] = ["", 0];
  for (const dueAt of times) {
    const longer = steps === "" ? `${dueAt}` : `${steps},${dueAt - last}`;
    const fits = longer.length + 2 <= CHUNK_BYTES_MAX;
    if (!fits) put(chunkKey(id, last), steps);
    [steps, last] = [fits ? longer : `${dueAt}`, dueAt];
  }
  put(key, steps);
  return puts;
}
