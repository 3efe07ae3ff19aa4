/**
 * Where the items of a map are in the store: docs/guide/keys.md. `a/b/c` can be an item of the map
 * `a` or of `a/b`. So such a value begins with a tag, in white space that JSON ignores. If the key
 * has the tag of another map, the item goes to a spare key.
 */

import type { Compare, KeyRange, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { decodeUtf8 } from "@holdfast/kv";
import { concatBytes, startsWith } from "@holdfast/replica";
import { isHidden, isOldMark } from "../keyspace/hidden-keys.ts";
import { bytesOf, keysBelow } from "../keyspace/keys.ts";

/** The place of an item. If both of its keys are in use, the spare one counts. */
export interface Slot {
  readonly key: string;
  readonly isSpare: boolean;
}

const TAB = 0x09;
/** No text has this byte. */
const SPARE = 0xff;

export class MapLayout {
  readonly keys: Required<KeyRange>;
  readonly #isNested: boolean;
  /** A tab for each part of the name, and a space. */
  readonly #tag: string;

  constructor(name: string) {
    this.keys = keysBelow(name);
    this.#isNested = name.includes("/");
    this.#tag = `${"\t".repeat(name.split("/").length)} `;
  }

  /** Undefined for a key that isn't UTF-8. It is not an item, as no call of a map can name it. */
  slotOf(storeKey: Uint8Array): Slot | undefined {
    const rest = storeKey.subarray(this.keys.key.length);
    const isSpare = rest[0] === SPARE;
    const key = decodeUtf8(isSpare ? rest.subarray(1) : rest);
    return key === undefined ? undefined : { key, isSpare };
  }

  /** False for locks, marks and the items of other maps. A value without a tag is in all maps. */
  isItem(kv: KeyValue, { key }: Slot): boolean {
    if (this.isHidden(kv)) return false;
    return kv.value[0] !== TAB || !this.isShared(key) || startsWith(kv.value, bytesOf(this.#tag));
  }

  isHidden(kv: KeyValue): boolean {
    return isHidden(kv, this.keys) || isOldMark(kv);
  }

  /** Puts the item, unless it needs its spare key. Then `putSpare` does. */
  put(key: string, json: Uint8Array, lease: bigint): TxnRequest {
    const put = { kind: "put", key: this.#usualKey(key), value: json, lease } as const;
    if (!this.isShared(key)) return { success: [put] };
    const tagged = { ...put, value: concatBytes([bytesOf(this.#tag), json]) };
    const spare = this.#spareKey(key);
    const compare: Compare[] = [{ key: spare, target: "create", result: "equal", operand: 0 }];
    return { compare, success: [this.#unlessTaken(put.key, tagged)] };
  }

  putSpare(key: string, json: Uint8Array, lease: bigint): TxnRequest {
    const value = concatBytes([bytesOf(this.#tag), json]);
    const usual = this.#usualKey(key);
    // Otherwise an earlier value would be back once this one has expired.
    const clear = this.#unlessTaken(usual, { kind: "delete-range", key: usual });
    return { success: [{ kind: "put", key: this.#spareKey(key), value, lease }, clear] };
  }

  delete(key: string): TxnRequest {
    const usual = { kind: "delete-range", key: this.#usualKey(key) } as const;
    if (!this.isShared(key)) return { success: [usual] };
    const spare = { kind: "delete-range", key: this.#spareKey(key) } as const;
    return { success: [this.#unlessTaken(usual.key, usual), spare] };
  }

  /** Tags of other maps sort between a tab and this map's tag, or between that and a line feed. */
  #unlessTaken(key: Uint8Array, operation: Operation): Operation {
    const between = (above: string, below: string): Compare[] => [
      { key, target: "value", result: "greater", operand: bytesOf(above) },
      { key, target: "value", result: "less", operand: bytesOf(below) },
    ];
    const afterTag = `${this.#tag.slice(0, -1)}!`;
    const inner: Operation = {
      kind: "txn",
      compare: between(afterTag, "\n"),
      failure: [operation],
    };
    return { kind: "txn", compare: between("\t", this.#tag), failure: [inner] };
  }

  /** Whether another map could have the same key in the store. */
  isShared(key: string): boolean {
    return this.#isNested || key.includes("/");
  }

  #usualKey(key: string): Uint8Array {
    return concatBytes([this.keys.key, bytesOf(key)]);
  }

  #spareKey(key: string): Uint8Array {
    return concatBytes([this.keys.key, Uint8Array.of(SPARE), bytesOf(key)]);
  }
}
