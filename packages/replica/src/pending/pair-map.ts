/** A map for what comes and goes with each call, by two numbers. Text as a key would cost more. */

import { SlotMap } from "./slot-map.ts";

export class PairMap<V extends object> {
  readonly #groups = new SlotMap<number, SlotMap<number, V>>();

  get(first: number, second: number): V | undefined {
    return this.#groups.get(first)?.get(second);
  }

  set(first: number, second: number, value: V): void {
    const group = this.#groups.get(first) ?? new SlotMap();
    if (group.size === 0) this.#groups.set(first, group);
    group.set(second, value);
  }

  delete(first: number, second: number): void {
    const group = this.#groups.get(first);
    group?.take(second);
    if (group?.size === 0) this.#groups.take(first);
  }
}
