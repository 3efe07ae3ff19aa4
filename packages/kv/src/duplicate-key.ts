/**
 * Finds transactions that put a key twice, or put a key that they delete. They are refused, because
 * a revision has at most one new value of a key.
 *
 * As in etcd, deleting a key several times is allowed, and so is deleting it in one inner
 * transaction after a put in an earlier one. The two branches of a transaction exclude each other,
 * so they may change the same keys.
 */

import { compareBytes, isSingleKey, isWithoutEnd } from "./key-range.ts";
import type { KeyRange, Operation, TxnRequest } from "./request.ts";

export function hasDuplicateKey(txn: TxnRequest): boolean {
  if (changesIn(txn) <= 1) return false;
  const all: Changes = { puts: [], deletes: [] };
  const choice = choiceOf(txn, all);
  if (all.puts.length === 0) return false;
  return new Search(numberKeys(all)).finds(choice);
}

/** The most puts and deletions that can be carried out together. */
function changesIn({ success = [], failure = [] }: TxnRequest): number {
  return Math.max(success.reduce(addChanges, 0), failure.reduce(addChanges, 0));
}

function addChanges(count: number, operation: Operation): number {
  if (operation.kind === "txn") return count + changesIn(operation);
  return operation.kind === "put" || operation.kind === "delete-range" ? count + 1 : count;
}

/** A put, or a deleted range. */
interface Change {
  readonly range: KeyRange;
  /**
   * The keys that are put have numbers, in their order. The range has those from `from` to `to`.
   */
  from: number;
  /** Exclusive. */
  to: number;
}

interface Changes {
  readonly puts: Change[];
  readonly deletes: Change[];
}

/** One branch of a transaction. */
interface Branch extends Changes {
  readonly inner: Choice[];
  /** The number of changes, with those of inner transactions. */
  readonly size: number;
}

/** The two branches of a transaction. */
interface Choice {
  readonly smaller: Branch;
  readonly larger: Branch;
}

/** Adds all changes to `all`. */
function choiceOf({ success = [], failure = [] }: TxnRequest, all: Changes): Choice {
  const [a, b] = [branchOf(success, all), branchOf(failure, all)];
  return a.size < b.size ? { smaller: a, larger: b } : { smaller: b, larger: a };
}

function branchOf(operations: readonly Operation[], all: Changes): Branch {
  const sizeBefore = all.puts.length + all.deletes.length;
  const puts: Change[] = [];
  const deletes: Change[] = [];
  const inner: Choice[] = [];
  for (const operation of operations) {
    if (operation.kind === "txn") inner.push(choiceOf(operation, all));
    if (operation.kind !== "put" && operation.kind !== "delete-range") continue;
    const change: Change = { range: operation, from: 0, to: 0 };
    const lists = operation.kind === "put" ? [puts, all.puts] : [deletes, all.deletes];
    for (const list of lists) list.push(change);
  }
  return { puts, deletes, inner, size: all.puts.length + all.deletes.length - sizeBefore };
}

/** Sets `from` and `to` of all changes. Returns the number of keys. */
function numberKeys({ puts, deletes }: Changes): number {
  const keys: Uint8Array[] = [];
  for (const put of puts.sort((a, b) => compareBytes(a.range.key, b.range.key))) {
    const { key } = put.range;
    const last = keys.at(-1);
    if (last === undefined || compareBytes(last, key) !== 0) keys.push(key);
    put.to = keys.length;
    put.from = put.to - 1;
  }
  for (const change of deletes) {
    change.from = countBefore(keys, change.range.key);
    change.to = Math.max(change.from, endOf(change, keys));
  }
  return keys.length;
}

function endOf({ range, from }: Change, keys: readonly Uint8Array[]): number {
  if (isWithoutEnd(range)) return keys.length;
  if (!isSingleKey(range)) return countBefore(keys, range.rangeEnd ?? range.key);
  const key = keys[from];
  return key !== undefined && compareBytes(key, range.key) === 0 ? from + 1 : from;
}

/** The number of sorted keys before `key`. */
function countBefore(keys: readonly Uint8Array[], key: Uint8Array): number {
  let from = 0;
  let to = keys.length;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (compareBytes(keys[middle] ?? key, key) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}

/**
 * Goes through a transaction, and counts for each key how often it has been changed. The counts are
 * in a Fenwick tree, so a range takes no longer than a key.
 */
class Search {
  readonly #tree: Int32Array;

  constructor(keyCount: number) {
    this.#tree = new Int32Array(keyCount + 1);
  }

  /**
   * While it looks at one branch, the other one must not count. Only the smaller one is taken back
   * and counted again, which limits the work however deep transactions are nested.
   */
  finds({ smaller, larger }: Choice): boolean {
    if (this.#findsIn(smaller)) return true;
    this.#countBranch(smaller, -1);
    if (this.#findsIn(larger)) return true;
    this.#countBranch(smaller, 1);
    return false;
  }

  /**
   * Puts and deletes conflict with inner transactions before and after: so one is first, one last.
   */
  #findsIn({ deletes, inner, puts }: Branch): boolean {
    for (const change of deletes) this.#count(change, 1);
    if (inner.some((choice) => this.finds(choice))) return true;
    return puts.some((put) => {
      if (this.#isChanged(put.from)) return true;
      this.#count(put, 1);
      return false;
    });
  }

  #countBranch({ deletes, inner, puts }: Branch, step: 1 | -1): void {
    for (const change of deletes) this.#count(change, step);
    for (const change of puts) this.#count(change, step);
    for (const { smaller, larger } of inner) {
      this.#countBranch(smaller, step);
      this.#countBranch(larger, step);
    }
  }

  #count({ from, to }: Change, step: 1 | -1): void {
    if (from === to) return;
    this.#addFrom(from, step);
    this.#addFrom(to, -step);
  }

  /** Adds `step` to the counts of this key and all later ones. */
  #addFrom(key: number, step: number): void {
    const tree = this.#tree;
    for (let i = key + 1; i < tree.length; i += i & -i) tree[i] = (tree[i] ?? 0) + step;
  }

  #isChanged(key: number): boolean {
    let count = 0;
    for (let i = key + 1; i > 0; i -= i & -i) count += this.#tree[i] ?? 0;
    return count > 0;
  }
}
