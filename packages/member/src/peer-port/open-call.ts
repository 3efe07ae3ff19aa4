/** A call of a client that a member hasn't answered yet. */

import { JoinedSignal } from "@holdfast/library";
import { assert } from "@holdfast/raft";

/** The call is also the signal that fires when it has ended. */
export class OpenCall extends JoinedSignal {
  readonly id: number;
  readonly word: string;
  readonly args: readonly unknown[];
  /** The reader of a watch has taken time for the last answer. */
  wasBusy = false;
  /** How many more answers the client can take. */
  #wanted = 1;
  #wake: (() => void) | undefined;

  constructor(id: number, word: string, args: readonly unknown[]) {
    super();
    this.id = id;
    this.word = word;
    this.args = args;
  }

  /** A negative count notes answers that were sent. */
  more(count: number, wasBusy = false): void {
    this.wasBusy = wasBusy;
    this.#wanted += count;
    this.#wake?.();
  }

  /** Resolves when the client can take the next answer. False if it has canceled the call. */
  async isWanted(): Promise<boolean> {
    assert(this.#wake === undefined, "open call: two answers wait at once");
    while (!(this.#wanted > 0) && !this.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#wake = undefined;
    return !this.aborted;
  }

  cancel(): void {
    this.fire();
    this.#wake?.();
  }
}
