/**
 * Decides how long an attempt waits for its task. JavaScript can't stop a function that ignores its
 * signal. So after a time limit or a cancellation, the task gets a grace period, and is then
 * abandoned: it may still be running, but the schedule goes on without it (schedules-6).
 */

import type { Clock, Signal } from "@holdfast/replica";
import { JoinedSignal, pause } from "../waiting/signals.ts";

interface Supervision {
  readonly clock: Clock;
  /** Fires when the handle must not have timers any more. */
  readonly stopped: Signal;
  /** May be Infinity. */
  readonly timeoutMs: number;
  readonly onTimeout: () => void;
  /** Called about once a second while the task works within its time limit. */
  readonly onPoll: () => void;
  readonly isCanceled: () => boolean;
}

/** As long as `close` waits for a task by default. */
export const GRACE_MS = 5000;
/** A long timer would keep the process alive after `close`, but timers that are set later don't. */
const POLL_MS = 1000;

/** Calls the task, and rejects with its error unless it was abandoned before. */
export async function supervise(
  task: () => unknown,
  { clock, stopped, timeoutMs, onTimeout, onPoll, isCanceled }: Supervision,
): Promise<"returned" | "abandoned"> {
  const limitAt = clock.now() + timeoutMs;
  const work = Promise.resolve(task());
  const over = new JoinedSignal(stopped);
  work.then(over.fire, over.fire);
  const isBefore = (at: number): boolean => !over.aborted && clock.now() < at;
  const poll = (at: number) => pause(clock, Math.min(POLL_MS, Math.ceil(at - clock.now())), over);

  while (isBefore(limitAt) && !isCanceled()) {
    onPoll();
    await poll(limitAt);
  }
  if (!over.aborted && !isCanceled()) onTimeout();
  const abandonAt = clock.now() + GRACE_MS;
  while (isBefore(abandonAt)) await poll(abandonAt);
  if (over.aborted) return work.then(() => "returned");
  over.fire();
  return "abandoned";
}
