/** What callers and operators see of values that are on disk: waits, errors and warnings. */

import { NotDone } from "@holdfast/cluster";
import { type Problem, shown } from "@holdfast/cluster/internal";
import type {
  Command,
  Compare,
  KeyRange,
  Operation,
  RangeRequest,
  Store,
  StoreMachine,
} from "@holdfast/kv";
import {
  compareBytes,
  decodeUtf8,
  isSingleKey,
  isWithoutEnd,
  keyText,
  type LostValue,
  OWNER,
  UnreadableValue,
} from "@holdfast/kv/internal";
import { assert } from "@holdfast/raft/internal";

/** The `reason` of a call that needs a value which can't be read. */
export const UNREADABLE = "unreadable";

/**
 * Items that are read while they are sent. A promise among them says that the next ones wait for
 * the disk: go on once it has resolved. It rejects with `NotDone`.
 */
export type Paced<T> = Iterable<T | Promise<void>>;

const KEY_LENGTH_MAX = 200;

/** Throws `NotDone` in place of `UnreadableValue`, and other errors as they are. */
export function rejectUnreadable(cause: unknown): never {
  if (!(cause instanceof UnreadableValue)) throw cause;
  throw new NotDone(UNREADABLE, `${cause.message}: try again, or another member`, { cause });
}

/** The wait for an arrival, as a part of something `Paced`. */
export function* waitFor(arrival: Promise<void> | undefined): Generator<Promise<void>, void> {
  if (arrival === undefined) return;
  let hasArrived = false;
  yield arrival.then(() => {
    hasArrived = true;
  }, rejectUnreadable);
  assert(hasArrived, "disk values: a reader hasn't waited for their arrival");
}

/** All items, in memory. */
export async function collect<T>(items: Paced<T>): Promise<T[]> {
  const all: T[] = [];
  for (const item of items) {
    if (item instanceof Promise) await item;
    else all.push(item);
  }
  return all;
}

/**
 * In the log, a command that needs a lost value would stop the members, even if only its response
 * needs it: sessions keep responses on all of them. Throws `NotDone`.
 */
export function refuseIfLost({ store }: StoreMachine, command: Command): void {
  if (!store.reads.lost.some((lost) => needs(command, lost, store))) return;
  const remedy = "put or delete the key without reading or comparing its value";
  throw new NotDone(UNREADABLE, `It needs a value that is damaged: ${remedy}`);
}

/** Other calls work, so only a member that can't apply entries is in trouble. */
export function diskProblems({ store, isStalled }: StoreMachine): readonly Problem[] {
  const problems: Problem[] = [];
  if (isStalled) {
    const text = "applies no entries until another member gives it a value that its disk has lost";
    problems.push({ text, isTrouble: true, isDifference: false });
  }
  const { lost } = store.reads;
  const [first] = lost;
  if (first === undefined) return problems;
  const key = shown((decodeUtf8(first.key) ?? keyText(first.key)).slice(0, KEY_LENGTH_MAX));
  const more = lost.length > 1 ? `, and ${lost.length - 1} more` : "";
  const remedy =
    first.replacedAt === undefined
      ? "put or delete that key, and compact"
      : `compact to revision ${first.replacedAt}`;
  const text =
    `can't read the value of ${key} at revision ${first.revision}${more}, so it makes no backup ` +
    `and sends no snapshot: unless another member or a backup has the value, ${remedy}`;
  return [...problems, { text, isTrouble: false, isDifference: false }];
}

function needs(request: Command | Operation, lost: LostValue, store: Store): boolean {
  const isCurrentIn = (range: KeyRange): boolean =>
    lost.replacedAt === undefined && covers(range, lost.key);
  switch (request.kind) {
    case "put":
      return (request.ignoreValue === true || request.prevKv === true) && isCurrentIn(request);
    case "delete-range":
      return request.prevKv === true && isCurrentIn(request);
    case "range":
      return readsValues(request) && isIn(request, lost);
    case "txn": {
      const { compare = [], success = [], failure = [] } = request;
      const own = compare.filter(isCurrentIn);
      return (
        (own.some(({ target }) => target === "value") && !failWithoutValue(own, store)) ||
        [...success, ...failure].some((operation) => needs(operation, lost, store))
      );
    }
    default:
      return false;
  }
}

/**
 * Whether another condition on the key is false, so that its value decides nothing. Each `kv.put`
 * has such conditions. They can't become true while the lost value is current.
 */
function failWithoutValue(compares: readonly Compare[], store: Store): boolean {
  const compare = compares.filter((one) => one.target !== "value" && isSingleKey(one));
  const answer = store.reads.query({ compare }, OWNER);
  return "succeeded" in answer && !answer.succeeded;
}

function readsValues({ countOnly, keysOnly, sortTarget }: RangeRequest): boolean {
  return countOnly !== true && (keysOnly !== true || sortTarget === "value");
}

function isIn(range: RangeRequest, { key, revision, replacedAt }: LostValue): boolean {
  const at = range.revision || Number.POSITIVE_INFINITY;
  return revision <= at && (replacedAt === undefined || at < replacedAt) && covers(range, key);
}

function covers(range: KeyRange, key: Uint8Array): boolean {
  const order = compareBytes(key, range.key);
  if (isSingleKey(range) || order < 0) return order === 0;
  return isWithoutEnd(range) || compareBytes(key, range.rangeEnd ?? key) < 0;
}
