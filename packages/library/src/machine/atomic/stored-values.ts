/**
 * Gives the state what a command has stored, and finds out whether the state can still be encoded
 * (application-26). It looks only at what the command has written, unless it finds a flaw there.
 */

import type { ValueError } from "../../values/value-errors.ts";
import { findFlaw, flawOf } from "./flaws.ts";
import type { NewObjects } from "./new-objects.ts";
import { Places } from "./places.ts";
import type { Watcher } from "./running.ts";

/** The objects that a command has got from the state. */
export interface Reads {
  /** Its keys are these objects, in the order in which the command has got them. */
  readonly faces: ReadonlyMap<object, unknown>;
  /** In the same order, the object in which each was found. */
  readonly parents: readonly (object | undefined)[];
}

/** Without the objects that lead to a cycle, the search for its path takes longer. */
const VISITED_MAX = 10_000;

export class StoredValues {
  readonly places: Places = new Places();
  /** The objects that the codec may refuse. */
  #suspects: Set<object> | undefined;
  /** The objects that have got a further place, and the objects of the state that lead there. */
  #links: { readonly shared: Set<object>; readonly holders: Set<object> } | undefined;

  suspect(object: object): void {
    this.#suspects = (this.#suspects ?? new Set()).add(object);
  }

  /** Call it if `holder` has got a reference to an object that has another place too. */
  link(holder: object, shared: object): void {
    this.#links ??= { shared: new Set(), holders: new Set() };
    this.#links.shared.add(shared);
    this.#links.holders.add(holder);
  }

  /** Replaces the new objects in the state. See `Storing` for `isCopied`. */
  settle(objects: NewObjects, isCopied: boolean, journal: Watcher): void {
    const suspect = (object: object): void => this.suspect(object);
    const own = (value: object, holder: object): object =>
      objects.prepare(value, { isCopied, suspect, shared: (one) => this.link(holder, one) });
    this.places.replace(own, journal);
  }

  /**
   * Call it after `settle`. Returns undefined if all is well, and otherwise a function that
   * searches the state for the flaw. That search finds nothing if the command has removed the
   * object with the flaw.
   */
  flawSearch(
    reads: Reads,
    { owns }: NewObjects,
  ): ((state: object) => ValueError | undefined) | undefined {
    if (this.#suspects === undefined && this.#links === undefined) return undefined;
    const flawed = new Set([...(this.#suspects ?? [])].filter((one) => flawOf(one)));
    const cyclic = this.#searchCycle(reads);
    if (flawed.size === 0 && cyclic === undefined) return undefined;
    return (state) => {
      const isSuspect = (object: object): boolean => flawed.has(object);
      const near = new Set([...reads.faces.keys(), ...owns.values(), ...(cyclic ?? [])]);
      const found = findFlaw(state, { isSuspect, enters: (object) => near.has(object) });
      return found ?? findFlaw(state, { isSuspect });
    };
  }

  /**
   * Returns the first objects that it has visited if there is a cycle. Each cycle has a shared
   * object. The state had none before, so an object that lay below all holders of links can't lead
   * back to one. That spares the search after `shop.till = { ...shop.till, total }`, however large
   * the other values of the till are.
   */
  #searchCycle({ faces, parents }: Reads): object[] | undefined {
    if (this.#links === undefined) return undefined;
    const { shared, holders } = this.#links;
    const holdersAbove = new Map<object | undefined, number>();
    let nth = 0;
    for (const real of faces.keys()) {
      const parent = parents[nth++];
      const count = (holdersAbove.get(parent) ?? 0) + Number(holders.has(parent as object));
      holdersAbove.set(real, count);
    }
    const visited: object[] = [];
    const enters = (object: object): boolean => {
      if (visited.length < VISITED_MAX) visited.push(object);
      return holdersAbove.get(object) !== holders.size;
    };
    return findFlaw([...shared], { enters, isSuspect: () => false }) && visited;
  }
}
