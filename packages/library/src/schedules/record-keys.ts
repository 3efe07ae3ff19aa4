/** Where the store keeps the records of schedules, and their histories. */

import type { KeyRange } from "@holdfast/kv";
import { markKey } from "@holdfast/kv";
import { concatBytes, startsWith } from "@holdfast/replica";
import { bytesOf, textOf } from "../keyspace/keys.ts";

/**
 * Records lie among the marks of `once`, where no name of a job can. So `kv` of every version hides
 * and spares them, and they count as locks, for which a full store has a reserve.
 */
const PREFIX = markKey(concatBytes([Uint8Array.of(0xff), bytesOf("schedule/")]));
const HISTORIES = concatBytes([PREFIX, Uint8Array.of(0xff, 0xff)]);
const OPEN_LISTS = concatBytes([HISTORIES, Uint8Array.of(0xff)]);

/** The keys of all records. */
export const RECORD_KEYS: Required<KeyRange> = {
  key: PREFIX,
  rangeEnd: concatBytes([PREFIX, Uint8Array.of(0xff)]),
};

/** The keys of the copies that `remove` keeps of running schedules. Older versions ignore them. */
export const REMOVED_KEYS: Required<KeyRange> = {
  key: concatBytes([PREFIX, Uint8Array.of(0xff)]),
  rangeEnd: HISTORIES,
};

/** The keys of all histories. Watches of the records don't see them. */
export const HISTORY_KEYS: Required<KeyRange> = {
  key: HISTORIES,
  rangeEnd: OPEN_LISTS,
};

/**
 * The keys of all lists of open failures. They are outside of `HISTORY_KEYS`, where a process of
 * 0.10 would delete them, but `isHistoryKey` takes them, so members leave them out of the quota.
 */
export const OPEN_LIST_KEYS: Required<KeyRange> = {
  key: OPEN_LISTS,
  rangeEnd: concatBytes([OPEN_LISTS, Uint8Array.of(0xff)]),
};

/** The keys of the list of open failures of the record with this `Stored.id`. */
export function openListKeys(id: number): Required<KeyRange> {
  return { key: openListKey(`${id}/`), rangeEnd: openListKey(`${id}0`) };
}

/** The key of a chunk of that list. Keys are in the order of `lastDueAt`, which may be Infinity. */
export function chunkKey(id: number, lastDueAt: number): Uint8Array {
  if (lastDueAt === Number.POSITIVE_INFINITY) return openListKey(`${id}/~`);
  // The sum is positive for every date.
  const digits = (BigInt(Math.ceil(lastDueAt)) + 2n ** 53n).toString(36);
  return openListKey(`${id}/${digits.padStart(11, "0")}`);
}

/** The `Stored.id` in a key of `OPEN_LIST_KEYS`. */
export function ownerOfChunk(key: Uint8Array): number {
  return Number.parseInt(textOf(key.subarray(OPEN_LIST_KEYS.key.length)), 10);
}

/** The keys of the history of the record with this `Stored.id`. */
export function historyKeys(id: number): Required<KeyRange> {
  // "0" follows "/" in the order of bytes.
  return { key: historyKey(`${id}/`), rangeEnd: historyKey(`${id}0`) };
}

export function slotKey(id: number, slot: string): Uint8Array {
  return historyKey(`${id}/${slot}`);
}

export function isHistoryKey(key: Uint8Array): boolean {
  return startsWith(key, HISTORIES);
}

/** The two parts of a key in `HISTORY_KEYS`. */
export function slotIn(key: Uint8Array): { readonly owner: string; readonly slot: string } {
  const [owner = "", slot = ""] = textOf(key.subarray(HISTORIES.length)).split("/");
  return { owner, slot };
}

export function removedKey(name: string): Uint8Array {
  return concatBytes([REMOVED_KEYS.key, bytesOf(name)]);
}

export function recordKey(name: string): Uint8Array {
  return concatBytes([PREFIX, bytesOf(name)]);
}

/** The name of the schedule, for a key in `RECORD_KEYS` or `REMOVED_KEYS`. */
export function scheduleName(key: Uint8Array): string {
  return textOf(key.subarray(PREFIX.length + Number(key[PREFIX.length] === 0xff)));
}

function openListKey(end: string): Uint8Array {
  return concatBytes([OPEN_LIST_KEYS.key, bytesOf(end)]);
}

function historyKey(end: string): Uint8Array {
  return concatBytes([HISTORIES, bytesOf(end)]);
}
