/** The states that some keys of the workload have gone through. Other keys don't count. */

import type { Change, Truth } from "./truth.ts";

export type Selection = string | { readonly prefix: string };

/** It lasts from `revision` until that of the next one. */
export interface KeyState {
  readonly revision: number;
  /** In the order of the keys. */
  readonly items: readonly Change[];
  /** The number of changes that have led to it. */
  readonly changes: number;
}

/** Whether the workload has written this value. The library writes others, such as for locks. */
export function isOwnValue(value: string | undefined): boolean {
  return value?.startsWith('"v') === true;
}

export class KeyView {
  readonly #truth: Truth;
  readonly #selection: Selection;
  readonly #items = new Map<string, Change>();
  readonly #changes: Change[] = [];
  readonly #states: KeyState[] = [{ revision: 0, items: [], changes: 0 }];
  #seen = 0;

  constructor(truth: Truth, selection: Selection) {
    this.#truth = truth;
    this.#selection = selection;
  }

  get changes(): readonly Change[] {
    this.#update();
    return this.#changes;
  }

  /** The state at this revision, and all later ones. */
  since(revision: number): readonly KeyState[] {
    this.#update();
    return this.#states.slice(this.#states.findLastIndex((one) => one.revision <= revision));
  }

  at(revision: number): readonly Change[] {
    return this.since(revision)[0]?.items ?? [];
  }

  #update(): void {
    const { changes } = this.#truth;
    for (; this.#seen < changes.length; this.#seen++) {
      const change = changes[this.#seen];
      if (change === undefined || !this.#take(change)) continue;
      const { revision } = change;
      this.#changes.push(change);
      if (this.#states.at(-1)?.revision === revision) this.#states.pop();
      const items = [...this.#items.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
      this.#states.push({ revision, items, changes: this.#changes.length });
    }
  }

  /** Returns whether the change concerns these keys. */
  #take(change: Change): boolean {
    const { key, value } = change;
    const selection = this.#selection;
    const isSelected =
      typeof selection === "string" ? key === selection : key.startsWith(selection.prefix);
    if (!isSelected) return false;
    if (!isOwnValue(value)) return this.#items.delete(key);
    this.#items.set(key, change);
    return true;
  }
}
