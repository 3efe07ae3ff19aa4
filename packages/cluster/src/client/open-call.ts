/** A call of a client that a member hasn't answered yet. */

import type { Signal } from "@holdfast/replica";

type Listener = () => void;

/** It is its own signal, which fires when the call has ended, as every call needs one. */
export class OpenCall implements Signal {
  readonly id: number;
  readonly word: string;
  readonly args: readonly unknown[];
  aborted = false;
  /** A call has very few. */
  #listeners: Listener[] = [];
  /** How many more answers the client can take. */
  #wanted = 1;
  #wake: (() => void) | undefined;

  constructor(id: number, word: string, args: readonly unknown[]) {
    this.id = id;
    this.word = word;
    this.args = args;
  }

  addEventListener(_type: "abort", listener: Listener): void {
    if (!this.#listeners.includes(listener)) this.#listeners.push(listener);
  }

  removeEventListener(_type: "abort", listener: Listener): void {
    this.#listeners = this.#listeners.filter((one) => one !== listener);
  }

  more(count: number): void {
    this.#wanted += count;
    this.#wake?.();
  }

  /** Resolves when the client can take the next answer. False if it has canceled the call. */
  async isWanted(): Promise<boolean> {
    while (!(this.#wanted > 0) && !this.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#wanted--;
    return !this.aborted;
  }

  cancel(): void {
    if (this.aborted) return;
    this.aborted = true;
    // One listener may remove another.
    for (let next = this.#listeners.shift(); next; next = this.#listeners.shift()) next();
    this.#wake?.();
  }
}
