/**
 * The maps in a member's copy of the store, for the live page. It asks every second, in
 * the application's process, so the work is limited however many keys there are.
 */

import type { KeyRange, KeyValue, Store } from "@holdfast/kv";
import { decodeUtf8, isBlank, isOfJob, keyAfter, OWNER } from "@holdfast/kv";
import type { Turns } from "../waiting/turns.ts";
import { isHidden } from "./hidden-keys.ts";
import { keysBelow, textOf } from "./keys.ts";

/** `isWhole` is false if the limit has ended the search. */
export interface Found<T> {
  readonly found: readonly T[];
  readonly isWhole: boolean;
}

export interface MapSize {
  readonly name: string;
  /** For a large map, all keys below its name. */
  readonly items: number;
}

const KEYS_MAX = 10_000;
const PAGE_KEYS = 200;
/** Larger values count as JSON if they begin like it. */
const PARSED_BYTES_MAX = 256;
/** As the end of a range: no end. */
const ZERO = new Uint8Array(1);
const ALL = { key: ZERO, rangeEnd: ZERO };
/** No text begins with this byte or a later one. */
const TEXTS_END = Uint8Array.of(0xff);
/** A page may pass over 1000 deleted keys or copies of marks, which is like this many keys. */
const PASSED_KEYS = 50;

/** The store has no list of maps: a map is the keys below a name that have JSON as their values. */
export async function mapsOf(store: Store, turns: Turns): Promise<Found<MapSize>> {
  const sizes = new Map<string, number>();
  let from: Uint8Array | undefined = ZERO;
  const work = { keys: 0 };
  while (from !== undefined && work.keys < KEYS_MAX) {
    const key: Uint8Array = from;
    from = await turns.run(() => countPage(store, key, sizes, work));
  }
  const found = Array.from(sizes, ([name, items]) => ({ name, items }));
  return { found, isWhole: from === undefined };
}

/** Adds the items of one page to `sizes`, and its keys to `work`. Returns where to go on. */
function countPage(
  store: Store,
  key: Uint8Array,
  sizes: Map<string, number>,
  work: { keys: number },
): Uint8Array | undefined {
  const names = new Set<string | undefined>();
  let looked = 0;
  let last = key;
  let isItem = false;
  const part = store.reads.part({ key, rangeEnd: TEXTS_END, revision: store.revision }, (kv) => {
    if (isOfJob(kv)) return true;
    const name = nameOf(kv);
    names.add(name);
    last = kv.key.slice();
    isItem = name !== undefined && !isHidden(kv, ALL) && isJson(kv.value);
    if (isItem && name !== undefined) sizes.set(name, (sizes.get(name) ?? 0) + 1);
    return ++looked < PAGE_KEYS;
  });
  work.keys += Math.max(looked, PASSED_KEYS);
  const [only] = names;
  if (looked < PAGE_KEYS) return "error" in part ? undefined : part.next;
  if (names.size > 1 || only === undefined) return keyAfter(last);
  // One name fills the page, so the rest of it is only counted.
  const rest = { ...keysBelow(only), key: keyAfter(last) };
  if (isItem) sizes.set(only, (sizes.get(only) ?? 0) + countOf(store, rest));
  return rest.rangeEnd;
}

/** The value has a tab for each part of a name with slashes: see `MapLayout`. */
function nameOf({ key, value }: KeyValue): string | undefined {
  const tabs = value.findIndex((byte) => byte !== 0x09);
  let end = -1;
  for (let part = 0; part < Math.max(1, tabs); part++) {
    end = key.indexOf(0x2f, end + 1);
    if (end <= 0) return undefined;
  }
  return decodeUtf8(key.subarray(0, end));
}

function isJson(value: Uint8Array): boolean {
  // The page must not read the disk every second.
  if (value.length > 0 && isBlank(value)) return true;
  const start = textOf(value.subarray(0, PARSED_BYTES_MAX));
  if (value.length > PARSED_BYTES_MAX) return /^\s*["[{]/.test(start);
  try {
    JSON.parse(start);
    return true;
  } catch {
    return false;
  }
}

function countOf(store: Store, keys: KeyRange): number {
  const answer = store.range({ ...keys, countOnly: true }, OWNER);
  return "count" in answer ? answer.count : 0;
}
