/** One pending read of a caller. */

import type { Index } from "@holdfast/raft";
import type { Signal } from "../basics/machine.ts";
import { Link } from "../pending/chain.ts";

export class Read<T = unknown> {
  readonly deadline: number;
  /** Linked while it is pending. */
  readonly link: Link<Read> = new Link<Read>(this);
  readonly outcome: Promise<T>;
  readonly #look: (readIndex: Index) => T;
  #settlers: { resolve(answer: T): void; reject(error: unknown): void } | undefined;
  #stopListening: (() => void) | undefined;

  constructor(look: (readIndex: Index) => T, deadline: number) {
    this.#look = look;
    this.deadline = deadline;
    this.outcome = new Promise((resolve, reject) => {
      this.#settlers = { resolve, reject };
    });
  }

  /** Until it is answered or rejected. */
  listen(signal: Signal, onAbort: () => void): void {
    signal.addEventListener("abort", onAbort);
    this.#stopListening = () => signal.removeEventListener("abort", onAbort);
  }

  answer(readIndex: Index): void {
    this.#stopListening?.();
    try {
      this.#settlers?.resolve(this.#look(readIndex));
    } catch (error) {
      this.#settlers?.reject(error);
    }
  }

  reject(error: Error): void {
    this.#stopListening?.();
    this.#settlers?.reject(error);
  }
}
