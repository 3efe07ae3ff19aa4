/**
 * Puts deleted keys back in their places, because the order of keys is part of the state: the head
 * of a queue must return to the front.
 *
 * JavaScript doesn't say where a key is, and listing all keys at each delete would make a queue
 * quadratic. So the first delete lists them. The list then grows with each new key, and serves
 * later commands until half of it is outdated.
 */

/** How to treat one kind of container. */
export interface Keyed<C> {
  keys(container: C): unknown[];
  /** Does nothing if the container lacks the key. */
  moveToEnd(container: C, key: unknown): void;
}

interface Order {
  /** It may have keys that are gone. If a key is here several times, its last place counts. */
  readonly keys: unknown[];
  readonly kind: Keyed<object>;
  deletes: number;
}

/** A shorter list costs less to make again than to keep. */
const KEPT_MIN = 32;

export class KeyOrders {
  readonly #orders = new WeakMap<object, Order>();
  /** The containers in which the running command has deleted. */
  readonly #changed = new Map<object, Order>();

  /** Call it before a new key is added. Returns the step that undoes the call, if it needs one. */
  adding(container: object, key: unknown): (() => void) | undefined {
    const keys = this.#orders.get(container)?.keys;
    // If this command makes a list later, the key may stay there, as the container won't have it.
    if (keys === undefined) return undefined;
    const length = keys.push(key) - 1;
    return () => {
      keys.length = length;
    };
  }

  /** Call it before a key is deleted. */
  deleting<C extends object>(container: C, kind: Keyed<C>): void {
    let order = this.#orders.get(container);
    if (order === undefined) {
      order = { keys: kind.keys(container), kind, deletes: 0 };
      this.#orders.set(container, order);
    }
    order.deletes++;
    this.#changed.set(container, order);
  }

  /**
   * Call it after each command. If that isn't done, all its deleted keys must be back by now.
   * Returns the number of keys that it has moved.
   */
  end(isDone: boolean): number {
    if (this.#changed.size === 0) return 0;
    let moved = 0;
    for (const [container, { keys, kind, deletes }] of this.#changed) {
      if (!isDone) for (const key of keys) kind.moveToEnd(container, key);
      moved += isDone ? 0 : keys.length;
      if (keys.length < KEPT_MIN || 2 * deletes > keys.length) this.#orders.delete(container);
    }
    this.#changed.clear();
    return moved;
  }
}
