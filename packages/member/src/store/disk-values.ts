/** What callers and operators see of values that are on disk: waits, errors and warnings. */

import { NotDone } from "@holdfast/cluster";
import { type Problem, shown } from "@holdfast/cluster/internal";
import type { Command, KeyRange, Operation, StoreMachine } from "@holdfast/kv";
import {
  compareBytes,
  decodeUtf8,
  isSingleKey,
  isWithoutEnd,
  keyText,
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

/** In the log, a command that depends on a lost value would stop this member. Throws `NotDone`. */
export function refuseIfLost({ store }: StoreMachine, command: Command): void {
  for (const { key, isCurrent } of store.reads.lost) {
    if (!isCurrent || !dependsOn(command, key)) continue;
    const remedy = "put the key without a condition on its value, or delete it";
    throw new NotDone(UNREADABLE, `It depends on a value that is damaged: ${remedy}`);
  }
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
  const text =
    `can't read the value of ${key} at revision ${first.revision}${more}, and saves no snapshot ` +
    "until another member has it: otherwise put or delete that key, and compact";
  return [...problems, { text, isTrouble: false, isDifference: false }];
}

function dependsOn(request: Command | Operation, key: Uint8Array): boolean {
  if (request.kind === "put") return request.ignoreValue === true && covers(request, key);
  if (request.kind !== "txn") return false;
  const { compare = [], success = [], failure = [] } = request;
  return (
    compare.some((one) => one.target === "value" && covers(one, key)) ||
    [...success, ...failure].some((operation) => dependsOn(operation, key))
  );
}

function covers(range: KeyRange, key: Uint8Array): boolean {
  const order = compareBytes(key, range.key);
  if (isSingleKey(range) || order < 0) return order === 0;
  return isWithoutEnd(range) || compareBytes(key, range.rangeEnd ?? key) < 0;
}
