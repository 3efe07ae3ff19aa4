/**
 * Reads the values that a write needs from the disk before it enters the log (cache-9).
 *
 * In the log, all later entries would wait for that read, also the renewals of leases. And a value
 * that no member has would stop the members, whereas here it fails only its call. Later writes wait
 * here too, because the writes of a caller must keep their order.
 */

import { gaveUp, NotDone, settles } from "@holdfast/cluster";
import type { Command, StoreMachine } from "@holdfast/kv";
import { ExcessiveRead } from "@holdfast/kv";
import type { Clock } from "@holdfast/replica";
import type { CallContext } from "../calls/call-context.ts";
import { rejectUnreadable } from "../state/disk-values.ts";

const LATE = "The disk hasn't delivered the values for this or an earlier write in time";

export class ReadAhead {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  /** Resolves when the last write that waits has had its turn. Undefined if none waits. */
  #last: Promise<void> | undefined;

  constructor(machine: StoreMachine, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
  }

  /**
   * Undefined if the write need not wait. Otherwise resolves with a function that lets the next
   * write go on after the current microtask. Rejects with `NotDone`.
   */
  turnOf(command: Command, context: CallContext): Promise<() => void> | undefined {
    const waiter = { aborted: false };
    const read = (): Promise<void> | undefined => {
      const hasEnded = context.timeoutMs === 0 || context.signal?.aborted === true;
      try {
        // A write that hasn't been checked must not go on to the log.
        if (hasEnded && this.#last !== undefined) throw gaveUp(context, LATE);
        return this.#machine.readAhead(command, context.identity.caller, waiter);
      } catch (error) {
        return Promise.reject(error);
      }
    };
    const ready = this.#last?.then(read) ?? read();
    if (ready === undefined) return undefined;
    let pass = (): void => {};
    const passed = new Promise<void>((resolve) => {
      pass = resolve;
    });
    // One read of a file outlives a call that gives up, and a slow disk must not get many at once.
    const last = Promise.allSettled([ready, passed]).then(() => {
      if (this.#last === last) this.#last = undefined;
    });
    this.#last = last;
    return this.#wait(ready, context).then(
      () => pass,
      (error: unknown) => {
        waiter.aborted = true;
        pass();
        if (error instanceof ExcessiveRead) {
          throw new NotDone("too-large", error.message, { cause: error });
        }
        return rejectUnreadable(error);
      },
    );
  }

  async #wait(ready: Promise<void>, context: CallContext): Promise<void> {
    if (await settles(this.#clock, ready, context)) return await ready;
    throw gaveUp(context, LATE);
  }
}
