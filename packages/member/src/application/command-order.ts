/**
 * Keeps commands in the order of their calls while some wait for the members' versions. Only a
 * command that not all members know is overtaken, by those that they do: an upgrade may take days.
 */

import { NotDone } from "@holdfast/cluster";
import type { StoreCallOptions } from "@holdfast/cluster/internal";
import { settles } from "@holdfast/cluster/internal";
import type { Clock } from "@holdfast/replica";

type Limits = StoreCallOptions & { readonly timeoutMs: number };

export class CommandOrder {
  readonly #clock: Clock;
  readonly #isAllowed: (name: string) => boolean;
  /** By name: resolves when all its calls so far have gone on or given up. */
  readonly #waiting = new Map<string, Promise<void>>();

  constructor(clock: Clock, isAllowed: (name: string) => boolean) {
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** Otherwise a new command must take its turn, even if it is ready. */
  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Resolves after `ready` and the earlier commands: go on at once. Rejects with `NotDone`. */
  turn(name: string, ready: Promise<void>, left: () => Limits): Promise<void> {
    const earlier = [...this.#waiting];
    const turn = ready.then(() => {
      const before = earlier.filter(([other]) => this.#isAllowed(other)).map(([, ended]) => ended);
      return this.#after(before, left());
    });
    // It may give up before the earlier calls of its name.
    const ended: Promise<void> = Promise.allSettled([turn, this.#waiting.get(name)]).then(() => {
      if (this.#waiting.get(name) === ended) this.#waiting.delete(name);
    });
    this.#waiting.set(name, ended);
    return turn;
  }

  async #after(before: readonly Promise<void>[], { signal, timeoutMs: ms }: Limits): Promise<void> {
    if (before.length === 0) return;
    if (await settles(this.#clock, Promise.all(before), { ms, ...(signal && { signal }) })) return;
    if (signal?.aborted === true) throw new NotDone("aborted", "Aborted before it began");
    throw new NotDone("no-answer", "An earlier command still waits for the members: try again");
  }
}
