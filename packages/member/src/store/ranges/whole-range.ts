/** Collects a range, or one page of it, in memory, for the handle and for clients. */

import type { KeyValue, Store } from "@holdfast/kv";
import { OWNER, type Waiter } from "@holdfast/kv";
import type { KeysRequest, RangeAnswer, Turns } from "@holdfast/library";
import { NotDone } from "@holdfast/library";
import { waitFor } from "../../state/disk-values.ts";
import { accepted } from "../store-refused.ts";
import {
  beginRange,
  checkWaiter,
  isInKeyOrder,
  isLong,
  limitOf,
  NO_LIMIT,
  type Part,
  pin,
  readPart,
} from "./range-parts.ts";

/** The limits of an answer that is read as a whole. */
interface AnswerLimits {
  /** Larger keys and values are refused. */
  readonly bytesMax?: number | undefined;
  /** An answer in the order of the keys ends with the part that exceeds this. */
  readonly pageBytes?: number | undefined;
  readonly waiter?: Waiter;
}

/**
 * Reads a range into memory, and returns a promise only if that takes more than one step. Fails
 * like `streamRange`, or with `NotDone` if the answer is too large.
 */
export function readRange(
  store: Store,
  request: KeysRequest,
  turns: Turns,
  limits: AnswerLimits = {},
): RangeAnswer | Promise<RangeAnswer> {
  if (isLong(request) && isInKeyOrder(request)) {
    const steps = readInOrder(store, request, turns, limits);
    const step = steps.next();
    return step.done === true ? step.value : finish(steps, step.value);
  }
  const { bytesMax, waiter } = limits;
  const { revision, count, first } = beginRange(store, request, OWNER, bytesMax, waiter);
  const answerOf = ({ kvs, more }: Part): RangeAnswer => ({ revision, count, more, kvs });
  return first instanceof Promise ? first.then(answerOf) : answerOf(first);
}

/**
 * Selects all keys before it reads a value from the disk. So a refusal reads no file, and an answer
 * has no memory for those values while it waits for its turn (cache-11).
 */
function* readInOrder(
  store: Store,
  request: KeysRequest,
  turns: Turns,
  { bytesMax = NO_LIMIT, pageBytes = NO_LIMIT, waiter }: AnswerLimits,
): Generator<Promise<void>, RangeAnswer> {
  store.operations.ranges++;
  const { revision } = store;
  const { count } = accepted(store.range({ ...request, countOnly: true }, OWNER));
  const late = store.reads.newLateValues();
  const kvs: KeyValue[] = [];
  const readFrom = (key: Uint8Array): Part =>
    readPart(store, { ...pin(request, revision), key }, limitOf(request) - kvs.length, late);
  try {
    let part = readFrom(request.key);
    for (let bytes = 0; ; ) {
      for (const kv of part.kvs) {
        kvs.push(kv);
        bytes += kv.key.length + kv.value.length;
      }
      if (bytes > bytesMax) {
        throw new NotDone("too-large", `The answer has more than ${bytesMax} bytes: ask for less`);
      }
      const { next } = part;
      if (next === undefined || bytes > pageBytes) break;
      yield turns.run(() => {
        checkWaiter(waiter);
        part = readFrom(next);
      });
    }
    yield* waitFor(late.arrive(waiter));
    return { revision, count, more: part.more || part.next !== undefined, kvs };
  } finally {
    late.release();
  }
}

async function finish<T>(steps: Generator<Promise<void>, T>, first: Promise<void>): Promise<T> {
  try {
    for (let wait = first; ; ) {
      await wait;
      const step = steps.next();
      if (step.done === true) return step.value;
      wait = step.value;
    }
  } finally {
    steps.return(undefined as T);
  }
}
