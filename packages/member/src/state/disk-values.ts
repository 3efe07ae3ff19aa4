/** What callers and operators see of values that are on disk: waits, errors and warnings. */

import type { StoreMachine } from "@holdfast/kv";
import { decodeUtf8, keyText, UnreadableValue } from "@holdfast/kv";
import { NotDone, shown } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import { type Condition, raise } from "../health/health.ts";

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

export function diskProblems({ store, cache, isStalled }: StoreMachine): readonly Condition[] {
  const stall = "applies no entries until another member gives it a value that its disk has lost";
  const problems = raise("value-awaited", isStalled && stall);
  const { lost } = store.reads;
  const first = lost.find(({ replacedAt }) => replacedAt === undefined) ?? lost[0];
  if (first === undefined) return problems;
  const key = shown((decodeUtf8(first.key) ?? keyText(first.key)).slice(0, KEY_LENGTH_MAX));
  const more = lost.length > 1 ? `, and ${lost.length - 1} more` : "";
  // Reads stop at the first lost values of a pack, so there may be later ones.
  const target = lost.length > 1 ? "the current revision" : `revision ${first.replacedAt}`;
  const giveUp =
    first.replacedAt === undefined ? "put or delete that key, and compact" : `compact to ${target}`;
  const remedy =
    cache?.source?.willVerify === true
      ? "restart this member, whose log still has the value"
      : `unless another member or a backup has the value, ${giveUp}`;
  const text =
    `can't read the value of ${key} at revision ${first.revision}${more}, so it makes no backup ` +
    `and sends no snapshot: ${remedy}`;
  return problems.concat(raise("value-lost", text));
}
