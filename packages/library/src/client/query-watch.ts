/**
 * A client's watch of a query. The member repeats an answer that has changed and changed back while
 * the reader was busy. But the next member doesn't know what a reader has missed, so if it begins
 * with the same answer, the client repeats that answer to a reader that was busy.
 */

import type { Signal } from "@holdfast/replica";
import { areEqual } from "../values/value-bytes.ts";
import { JoinedSignal } from "../waiting/signals.ts";
import type { Calls } from "./calls.ts";
import type { Call } from "./waiting-call.ts";

/** Yields the answers to `call` until the signal fires. */
export async function* watchQuery(
  calls: Calls,
  call: Call,
  signal: Signal | undefined,
): AsyncGenerator<Uint8Array, void> {
  let mustRestart = true;
  while (mustRestart && signal?.aborted !== true) mustRestart = yield* follow(calls, call, signal);
}

/**
 * Returns true if an answer must be repeated. The new member may have given that answer before the
 * reader's commands, so the repeat is the first answer of a new watch.
 */
async function* follow(
  calls: Calls,
  call: Call,
  signal: Signal | undefined,
): AsyncGenerator<Uint8Array, boolean> {
  const stop = new JoinedSignal(signal);
  let last: Uint8Array | undefined;
  let wasResent = false;
  /** The reader has its last answer still, or has had it for longer than one turn. */
  let isBusy = false;
  const request = (): Call => {
    wasResent = last !== undefined;
    return call;
  };
  const accept = (answer: Uint8Array): boolean => {
    const isNew = !areEqual(answer, last);
    last = answer;
    if (!isNew && isBusy && wasResent) stop.fire();
    return isNew || (isBusy && !wasResent);
  };
  try {
    for await (const answer of calls.follow(request, accept, stop, () => isBusy)) {
      let hasTurnEnded = false;
      calls.clock.soon(() => {
        hasTurnEnded = true;
      });
      isBusy = true;
      yield answer;
      isBusy = hasTurnEnded;
    }
    return stop.aborted;
  } finally {
    stop.fire();
  }
}
