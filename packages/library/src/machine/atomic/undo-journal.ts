/** Notes how to take back each change that a command makes (application-24). */

import { Journal, type Opaque } from "./journal.ts";
import type { Keyed, KeyOrders } from "./key-orders.ts";

export class UndoJournal extends Journal {
  readonly #orders: KeyOrders;
  readonly #steps: (() => void)[] = [];

  /** `orders` belongs to the state that the command gets. */
  constructor(orders: KeyOrders) {
    super();
    this.#orders = orders;
  }

  /** Call it once after `run`, however that has ended. Undoes the command unless it is done. */
  end(isDone: boolean): void {
    if (!isDone) for (let step = this.#steps.pop(); step; step = this.#steps.pop()) step();
    this.#orders.end(isDone);
  }

  changing(undo: () => void): void {
    this.#steps.push(undo);
  }

  adding(container: object, key: unknown): void {
    const undo = this.#orders.adding(container, key);
    if (undo !== undefined) this.#steps.push(undo);
  }

  deleting<C extends object>(container: C, kind: Keyed<C>): void {
    this.#orders.deleting(container, kind);
  }

  reading(): void {
    // A command is watched to its end, however much it reads.
  }

  wholly<T>(run: () => T): T {
    return run();
  }

  protected replaced(holder: object): void {
    this.#orders.forget(holder);
  }

  protected keep(value: Opaque): void {
    if (ArrayBuffer.isView(value)) {
      const copy = new Uint8Array(value);
      this.#steps.push(() => value.set(copy));
    } else {
      const time = value.getTime();
      this.#steps.push(() => value.setTime(time));
    }
  }
}
