/** Hands the answers of a watch to its reader, and asks for more at the pace of that reader. */

import type { Signal } from "@holdfast/replica";
import { Arrivals } from "./arrivals.ts";
import { type Request, Waiting } from "./waiting-call.ts";

/** A call with several answers, among the other calls of its client. */
export interface FollowedCall {
  start(): void;
  noteItem(): void;
  askForMore(...details: readonly unknown[]): void;
  drop(): void;
}

interface Reader<T> {
  readonly accept: (value: T) => boolean;
  readonly signal: Signal | undefined;
  readonly wasBusy: (() => boolean) | undefined;
}

/** See `Calls.follow`. Nothing is sent until the reader asks for the first answer. */
export async function* answersTo<T>(
  request: Request,
  begin: (waiting: Waiting) => FollowedCall,
  { accept, signal, wasBusy }: Reader<T>,
): AsyncGenerator<T, void, undefined> {
  const arrivals = new Arrivals<T>();
  const finish = (): void => arrivals.finish();
  const fail = (error: Error): void => arrivals.end(error);
  const waiting = new Waiting(request, Number.POSITIVE_INFINITY, finish, fail);
  const call = begin(waiting);
  waiting.item = (value) => {
    if (accept(value as T)) arrivals.add(value as T);
    else call.askForMore();
    waiting.delays = 0;
    call.noteItem();
  };
  call.start();
  const release = (): void => {
    signal?.removeEventListener("abort", onAbort);
    call.drop();
  };
  // The reader may never ask for the next answer.
  const onAbort = (): void => {
    arrivals.end();
    release();
  };
  signal?.addEventListener("abort", onAbort);
  if (signal?.aborted === true) onAbort();
  try {
    for (;;) {
      const next = await arrivals.next();
      if (next === undefined) return;
      yield next;
      const details = wasBusy?.() === true ? [1, true] : [];
      if (arrivals.isEmpty) call.askForMore(...details);
    }
  } finally {
    release();
  }
}
