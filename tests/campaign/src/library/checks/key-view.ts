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

/** After the name of a map, it begins the key of an item whose usual key another map has. */
const SPARE = "\xff";

/** A value that no other call writes: as a map has it, and as JSON in the store. */
export function valueFor(
  id: number,
  map?: string,
): { readonly item: string; readonly json: string } {
  const item = map === undefined ? `v${id}` : `v${id} of ${map}`;
  return { item, json: JSON.stringify(item) };
}

/** The map that has written a value; undefined if `kv` or the library has. */
export function mapOf(value: string | undefined): string | undefined {
  return /^\s*"v\d+ of (.+)"$/.exec(value ?? "")?.[1];
}

export class KeyView {
  readonly #truth: Truth;
  /** Turns a change of the store into one of this view, if it is one. */
  readonly #translate: (change: Change) => Change | undefined;
  readonly #items = new Map<string, Change>();
  readonly #changes: Change[] = [];
  readonly #states: KeyState[] = [{ revision: 0, items: [], changes: 0 }];
  #seen = 0;

  private constructor(truth: Truth, translate: (change: Change) => Change | undefined) {
    this.#truth = truth;
    this.#translate = translate;
  }

  /** What `kv` shows: the values of the workload, but not those of locks and jobs. */
  static ofKeys(truth: Truth, keys: Selection): KeyView {
    return new KeyView(truth, (change) => {
      const { key, value } = change;
      if (typeof keys === "string" ? key !== keys : !key.startsWith(keys.prefix)) return undefined;
      return isOwn(value) ? change : { ...change, value: undefined };
    });
  }

  /** What a map shows: its own values and those of `kv`, by the keys of the map. */
  static ofMap(truth: Truth, name: string): KeyView {
    const slots = new Map<string, string | undefined>();
    const shown = (key: string): string | undefined => slots.get(SPARE + key) ?? slots.get(key);
    return new KeyView(truth, (change) => {
      if (!change.key.startsWith(`${name}/`)) return undefined;
      const slot = change.key.slice(name.length + 1);
      const key = slot.startsWith(SPARE) ? slot.slice(1) : slot;
      const before = shown(key);
      const isItem = isOwn(change.value) && (mapOf(change.value) ?? name) === name;
      slots.set(slot, isItem ? change.value?.trim() : undefined);
      return shown(key) === before ? undefined : { ...change, key, value: shown(key) };
    });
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
    for (const next of changes.slice(this.#seen)) {
      const change = this.#translate(next);
      if (change === undefined) continue;
      const { key, value, revision } = change;
      if (value !== undefined) this.#items.set(key, change);
      else if (!this.#items.delete(key)) continue;
      this.#changes.push(change);
      if (this.#states.at(-1)?.revision === revision) this.#states.pop();
      const items = [...this.#items.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
      this.#states.push({ revision, items, changes: this.#changes.length });
    }
    this.#seen = changes.length;
  }
}

/** Maps put a tag of white space before some values. */
function isOwn(value: string | undefined): boolean {
  return /^\s*"v\d/.test(value ?? "");
}
