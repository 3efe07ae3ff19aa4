/**
 * Where the items of a map are in the store: docs/internals/key-layout.md. `a/b/c` can be an item
 * of the map `a` or of `a/b`. So such a value begins with a tag, in white space that JSON ignores.
 * If the key has the tag of another map, the item goes to a spare key.
 */

import type { Compare, KeyRange, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { decodeUtf8, isOfRecipe, keyAfter } from "@holdfast/kv";
import { concatBytes, startsWith } from "@holdfast/replica";
import type { Write } from "../keyspace/key-space.ts";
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
    if (isOfRecipe(kv)) return false;
    return kv.value[0] !== TAB || !this.#isShared(key) || startsWith(kv.value, bytesOf(this.#tag));
  }

  /** Puts the item at its usual key, unless another map has that, or the spare one is in use. */
  put(key: string, json: Uint8Array, lease: bigint): Pick<Write, "txn" | "sharedValue"> {
    const usual = this.#usualKey(key);
    if (!this.#isShared(key))
      return { txn: { success: [{ kind: "put", key: usual, value: json, lease }] } };
    const value = concatBytes([bytesOf(this.#tag), json]);
    const put = { kind: "put", key: usual, value, lease } as const;
    const spare = { ...put, key: this.#spareKey(key) };
    const compare: Compare[] = [{ key: spare.key, target: "create", result: "equal", operand: 0 }];
    const success = [this.#unlessTaken(usual, put, [spare])];
    // Without the deletion, an earlier value would be back once this one has expired.
    const failure = [spare, this.#unlessTaken(usual, this.#deleteUsual(key))];
    return { txn: { compare, success, failure }, sharedValue: value };
  }

  delete(key: string): TxnRequest {
    const usual = this.#deleteUsual(key);
    if (!this.#isShared(key)) return { success: [usual] };
    const spare = { kind: "delete-range", key: this.#spareKey(key) } as const;
    return { success: [this.#unlessTaken(usual.key, usual), spare] };
  }

  /** The key of a lock ends with a lease's id, and the store spares it only within a range. */
  #deleteUsual(item: string): Operation & KeyRange {
    const key = this.#usualKey(item);
    const rangeEnd = /(^|\/)[\da-f]+$/.test(item) ? keyAfter(key) : undefined;
    return { kind: "delete-range", key, rangeEnd };
  }

  /** Tags of other maps sort between a tab and this map's tag, or between that and a line feed. */
  #unlessTaken(key: Uint8Array, operation: Operation, ifTaken: Operation[] = []): Operation {
    const between = (above: string, below: string): Compare[] => [
      { key, target: "value", result: "greater", operand: bytesOf(above) },
      { key, target: "value", result: "less", operand: bytesOf(below) },
    ];
    const afterTag = `${this.#tag.slice(0, -1)}!`;
    const inner: Operation = {
      kind: "txn",
      compare: between(afterTag, "\n"),
      success: ifTaken,
      failure: [operation],
    };
    return { kind: "txn", compare: between("\t", this.#tag), success: ifTaken, failure: [inner] };
  }

  /** Whether another map could have the same key in the store. */
  #isShared(key: string): boolean {
    return this.#isNested || key.includes("/");
  }

  #usualKey(key: string): Uint8Array {
    return concatBytes([this.keys.key, bytesOf(key)]);
  }

  #spareKey(key: string): Uint8Array {
    return concatBytes([this.keys.key, Uint8Array.of(SPARE), bytesOf(key)]);
  }
}
