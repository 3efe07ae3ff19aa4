/**
 * The keys in the order of their bytes: a tree of two levels above leaves of key numbers. Only one
 * string per leaf is on the V8 heap.
 */

import { assert } from "../assert.ts";
import type { KeyReader } from "./key-table.ts";

/** Says what the order needs to know about a key number. */
export interface OrderedKeys extends KeyReader {
  /** Less than 0 if the key comes before `key`, more than 0 if after it. */
  compareKey(keyNumber: number, key: Uint8Array): number;
  /** One character per byte. */
  keyText(keyNumber: number): string;
  /** Whether the key exists at this revision. */
  existsAt(keyNumber: number, revision: number): boolean;
}

/** Keys from `from` up to, but without, `end`. Undefined: to the last key. */
export interface Interval {
  readonly from: Uint8Array;
  readonly end: Uint8Array | undefined;
}

const LEAF_KEYS_MAX = 64;
const BRANCH_LEAVES_MAX = 512;
const UNKNOWN = -1;

export interface Leaf {
  /** The first `size` are in use. */
  readonly keys: Int32Array;
  size: number;
  /** How many of the keys exist in the newest revision, or {@link UNKNOWN}. */
  existing: number;
  /** The last revision in which one of the keys was created or deleted. */
  changedAt: number;
}

interface Branch {
  /** No key of a leaf is less than its text. Each key is less than the text of the next leaf. */
  readonly starts: string[];
  readonly leaves: Leaf[];
}

export class KeyOrder {
  readonly #keys: OrderedKeys;
  readonly #branches: Branch[] = [{ starts: [""], leaves: [makeLeaf()] }];

  constructor(keys: OrderedKeys) {
    this.#keys = keys;
  }

  /** Adds a key that is created in `revision`. */
  add(key: Uint8Array, keyNumber: number, revision: number): void {
    if (this.#isAfterAll(key)) this.append(keyNumber, revision);
    else this.#insert(key, keyNumber, revision);
  }

  /** Like `add`, for a key that comes after all others. Then no leaf is left half empty. */
  append(keyNumber: number, revision: number): void {
    const leaf = this.#lastLeafFor(keyNumber);
    leaf.keys[leaf.size++] = keyNumber;
    noteChange(leaf, 1, revision);
  }

  /** Like `append` for each of these keys. */
  appendAll(sorted: Int32Array, revision: number): void {
    for (let at = 0; at < sorted.length; ) {
      const leaf = this.#lastLeafFor(sorted[at] as number);
      const part = sorted.subarray(at, at + LEAF_KEYS_MAX - leaf.size);
      leaf.keys.set(part, leaf.size);
      leaf.size += part.length;
      noteChange(leaf, part.length, revision);
      at += part.length;
    }
  }

  /** The last leaf, or a new one that begins with this key if that is full. */
  #lastLeafFor(keyNumber: number): Leaf {
    let branch = this.#branches.at(-1) as Branch;
    let leaf = branch.leaves.at(-1) as Leaf;
    if (leaf.size === LEAF_KEYS_MAX) {
      if (branch.leaves.length === BRANCH_LEAVES_MAX) {
        branch = { starts: [], leaves: [] };
        this.#branches.push(branch);
      }
      leaf = makeLeaf();
      branch.starts.push(this.#keys.keyText(keyNumber));
      branch.leaves.push(leaf);
    }
    return leaf;
  }

  /** A key that is in the order was created again or deleted. */
  changed(key: Uint8Array, exists: boolean, revision: number): void {
    const branch = this.#branches[this.#branchOf(key)] as Branch;
    const leaf = branch.leaves[lastStartUpTo(branch.starts, key)] as Leaf;
    noteChange(leaf, exists ? 1 : -1, revision);
  }

  /** Removes a key that no longer exists in any revision. */
  remove(key: Uint8Array, keyNumber: number): void {
    const branchAt = this.#branchOf(key);
    const branch = this.#branches[branchAt] as Branch;
    const leafAt = lastStartUpTo(branch.starts, key);
    const leaf = branch.leaves[leafAt] as Leaf;
    const at = this.#firstFrom(leaf, key);
    assert(leaf.keys[at] === keyNumber, "order: the key is missing");
    leaf.keys.copyWithin(at, at + 1, leaf.size);
    leaf.size--;
    if (leaf.size > LEAF_KEYS_MAX / 4) return;
    if (!joinNext(branch, leafAt) && leafAt > 0) joinNext(branch, leafAt - 1);
    // The first branch has the start of all keys.
    if (branch.leaves.length === 1 && branch.leaves[0]?.size === 0 && branchAt > 0) {
      this.#branches.splice(branchAt, 1);
    }
  }

  /**
   * Calls `visit` for each leaf that has keys of the interval, in order, with the positions of the
   * first of them and after the last. Ends early if `visit` returns false.
   */
  visitLeaves(
    { from, end }: Interval,
    visit: (leaf: Leaf, first: number, after: number) => boolean,
  ): void {
    let branchAt = this.#branchOf(from);
    let leafAt = lastStartUpTo((this.#branches[branchAt] as Branch).starts, from);
    let first = -1;
    for (; branchAt < this.#branches.length; branchAt++) {
      const { leaves } = this.#branches[branchAt] as Branch;
      for (; leafAt < leaves.length; leafAt++) {
        const leaf = leaves[leafAt] as Leaf;
        if (first < 0) first = this.#firstFrom(leaf, from);
        const isLast = end !== undefined && !this.#continuesBefore(end, branchAt, leafAt);
        const after = isLast ? this.#firstFrom(leaf, end) : leaf.size;
        if ((first < after && !visit(leaf, first, after)) || isLast) return;
        first = 0;
      }
      leafAt = 0;
    }
  }

  /** The number of keys that exist at `revision`. */
  count(interval: Interval, revision: number): number {
    let count = 0;
    this.visitLeaves(interval, (leaf, first, after) => {
      const isWhole = first === 0 && after === leaf.size && leaf.changedAt <= revision;
      if (isWhole && leaf.existing !== UNKNOWN) {
        count += leaf.existing;
        return true;
      }
      let existing = 0;
      for (let at = first; at < after; at++) {
        if (this.#keys.existsAt(leaf.keys[at] as number, revision)) existing++;
      }
      if (isWhole) leaf.existing = existing;
      count += existing;
      return true;
    });
    return count;
  }

  #isAfterAll(key: Uint8Array): boolean {
    const leaf = this.#branches.at(-1)?.leaves.at(-1) as Leaf;
    return leaf.size > 0 && this.#keys.compareKey(leaf.keys[leaf.size - 1] as number, key) < 0;
  }

  #insert(key: Uint8Array, keyNumber: number, revision: number): void {
    const branchAt = this.#branchOf(key);
    const branch = this.#branches[branchAt] as Branch;
    let leafAt = lastStartUpTo(branch.starts, key);
    if ((branch.leaves[leafAt] as Leaf).size === LEAF_KEYS_MAX) {
      this.#split(branch, leafAt);
      if (compareText(key, branch.starts[leafAt + 1] as string) >= 0) leafAt++;
    }
    const leaf = branch.leaves[leafAt] as Leaf;
    const at = this.#firstFrom(leaf, key);
    leaf.keys.copyWithin(at + 1, at, leaf.size);
    leaf.keys[at] = keyNumber;
    leaf.size++;
    noteChange(leaf, 1, revision);
    if (branch.leaves.length > BRANCH_LEAVES_MAX) this.#splitBranch(branchAt);
  }

  #branchOf(key: Uint8Array): number {
    let low = 1;
    let high = this.#branches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const start = (this.#branches[middle] as Branch).starts[0] as string;
      if (compareText(key, start) >= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Whether the leaf after this one can have keys that are less than `end`. */
  #continuesBefore(end: Uint8Array, branchAt: number, leafAt: number): boolean {
    const { starts } = this.#branches[branchAt] as Branch;
    const next = starts[leafAt + 1] ?? this.#branches[branchAt + 1]?.starts[0];
    return next !== undefined && compareText(end, next) > 0;
  }

  /** The position of the first key in the leaf that isn't less than `key`. */
  #firstFrom(leaf: Leaf, key: Uint8Array): number {
    let low = 0;
    let high = leaf.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keys.compareKey(leaf.keys[middle] as number, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #split(branch: Branch, leafAt: number): void {
    const leaf = branch.leaves[leafAt] as Leaf;
    const upper = makeLeaf();
    const half = LEAF_KEYS_MAX / 2;
    upper.keys.set(leaf.keys.subarray(half));
    upper.size = LEAF_KEYS_MAX - half;
    upper.changedAt = leaf.changedAt;
    upper.existing = UNKNOWN;
    leaf.size = half;
    leaf.existing = UNKNOWN;
    branch.leaves.splice(leafAt + 1, 0, upper);
    branch.starts.splice(leafAt + 1, 0, this.#keys.keyText(upper.keys[0] as number));
  }

  #splitBranch(branchAt: number): void {
    const { starts, leaves } = this.#branches[branchAt] as Branch;
    const half = leaves.length >>> 1;
    const upper = { starts: starts.splice(half), leaves: leaves.splice(half) };
    this.#branches.splice(branchAt + 1, 0, upper);
  }
}

function makeLeaf(): Leaf {
  return { keys: new Int32Array(LEAF_KEYS_MAX), size: 0, existing: 0, changedAt: 0 };
}

function noteChange(leaf: Leaf, difference: number, revision: number): void {
  if (leaf.existing !== UNKNOWN) leaf.existing += difference;
  leaf.changedAt = revision;
}

/** Moves the keys of the next leaf to this one, if they fit. */
function joinNext({ starts, leaves }: Branch, leafAt: number): boolean {
  const leaf = leaves[leafAt] as Leaf;
  const next = leaves[leafAt + 1];
  if (next === undefined || leaf.size + next.size > LEAF_KEYS_MAX) return false;
  leaf.keys.set(next.keys.subarray(0, next.size), leaf.size);
  leaf.size += next.size;
  leaf.existing = UNKNOWN;
  leaf.changedAt = Math.max(leaf.changedAt, next.changedAt);
  leaves.splice(leafAt + 1, 1);
  starts.splice(leafAt + 1, 1);
  return true;
}

/** The position of the last text that isn't greater than `key`. The first one always counts. */
function lastStartUpTo(starts: readonly string[], key: Uint8Array): number {
  let low = 1;
  let high = starts.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareText(key, starts[middle] as string) >= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Compares bytes with a text of one character per byte, which is faster than making a text. */
function compareText(key: Uint8Array, text: string): number {
  const common = Math.min(key.length, text.length);
  for (let at = 0; at < common; at++) {
    const difference = (key[at] as number) - text.charCodeAt(at);
    if (difference !== 0) return difference;
  }
  return key.length - text.length;
}
