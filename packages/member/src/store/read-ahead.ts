/**
 * Reads the values that a write needs from the disk before it enters the log (cache-9).
 *
 * In the log, all later entries would wait for that read, also the renewals of leases. And a value
 * that no member has would stop the members, whereas here it fails only its call. Later writes wait
 * here too, because the writes of a caller must keep their order.
 */

import type { Command, StoreMachine } from "@holdfast/kv";
import { ExcessiveRead } from "@holdfast/kv";
import { gaveUp, NotDone, settles } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import type { CallContext } from "../calls/call-context.ts";
import { rejectUnreadable } from "../state/disk-values.ts";

const LATE = "The disk hasn't delivered the values for this or an earlier write in time";

export class ReadAhead {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  /** Resolves when the last write that waits has had its turn. Undefined if none waits. */
  #last: Promise<void> | undefined;
  /** Resolves when the reads have ended whose writes have given up. Undefined if there are none. */
  #abandoned: Promise<void> | undefined;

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
      const { caller } = context.identity;
      try {
        // A write that hasn't been checked must not go on to the log.
        if (waiter.aborted || (hasEnded && this.#last !== undefined)) throw gaveUp(context, LATE);
        if (this.#abandoned === undefined) return this.#machine.readAhead(command, caller, waiter);
        // A slow disk must not get many reads at once. This only finds out whether it is needed.
        const needed = this.#machine.readAhead(command, caller, { aborted: true });
        return needed && Promise.allSettled([needed, this.#abandoned]).then(read);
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
    const last = Promise.allSettled([this.#last, passed]).then(() => {
      if (this.#last === last) this.#last = undefined;
    });
    this.#last = last;
    return this.#wait(ready, context).then(
      () => pass,
      (error: unknown) => {
        waiter.aborted = true;
        this.#abandon(ready);
        pass();
        if (error instanceof ExcessiveRead) {
          throw new NotDone("too-large", error.message, { cause: error });
        }
        return rejectUnreadable(error);
      },
    );
  }

  /** The read of a file outlives a call that gives up. */
  #abandon(read: Promise<void>): void {
    const abandoned = Promise.allSettled([this.#abandoned, read]).then(() => {
      if (this.#abandoned === abandoned) this.#abandoned = undefined;
    });
    this.#abandoned = abandoned;
  }

  async #wait(ready: Promise<void>, context: CallContext): Promise<void> {
    if (await settles(this.#clock, ready, context)) return await ready;
    throw gaveUp(context, LATE);
  }
}
