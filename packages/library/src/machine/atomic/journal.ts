/**
 * Lets a command or a query work on the state in place, and sees each change before it happens.
 *
 * The call gets each object of the state as its *face*. The face of a plain object or an array is a
 * proxy (`views.ts`). A map or a set is its own face, with methods of ours (`collections.ts`),
 * because built-in functions don't accept a proxy for it. Dates and bytes are their own faces too,
 * and are copied at their first use. An object has one face during a call, so `===` works. Between
 * calls the state holds only real objects, so snapshots and comparisons pay nothing.
 *
 * `undo-journal.ts` is the journal of a command, and `query-guard.ts` has that of a query.
 */

import * as format from "../../values/value-format.ts";
import { isEntered } from "../../values/value-walker.ts";
import { watchCollection } from "./collections.ts";
import { copyOf, isRecord, replaceIn, shallowCopy } from "./copies.ts";
import type { Keyed } from "./key-orders.ts";
import { realOf, swapRunning, type Watcher } from "./running.ts";
import { viewOf } from "./views.ts";

/** What a call can change without the journal seeing it: bytes, or a date. */
export type Opaque = Uint8Array | { getTime(): number; setTime(time: number): number };

type Clone = (value: unknown, options?: unknown) => unknown;
// biome-ignore lint/style/noRestrictedGlobals: The platform's function must not get a proxy.
const HOST = globalThis as { structuredClone?: Clone };

export abstract class Journal implements Watcher {
  /** By real object. */
  protected readonly faces: Map<object, object> = new Map();
  /** What the call has made, and stored or returned. It may have proxies inside. */
  readonly #added: object[] = [];
  /** The objects of the state in which the call has stored something that it has made. */
  readonly #holders: object[] = [];
  /** By frozen object, the copy that the state has got in its place. */
  #thawed: Map<unknown, object> | undefined;

  abstract changing(undo: () => void): void;
  abstract adding(container: object, key: unknown): void;
  abstract deleting<C extends object>(container: C, kind: Keyed<C>): void;
  abstract reading(size: number, count: number): void;
  abstract wholly<T>(run: () => T): T;
  /** Gets each date and byte array at its first use, as their changes can't be seen. */
  protected abstract keep(value: Opaque): void;
  /** Gets an object of the state whose keys may have been replaced by their copies. */
  protected abstract replaced(holder: object): void;

  /** Calls `call` with the face of `state`. Returns the result without proxies. */
  run(state: object, call: (state: object) => unknown): unknown {
    const clone = HOST.structuredClone;
    if (clone) HOST.structuredClone = (value, options) => clone(copyOf(value), options);
    const outer = swapRunning(this);
    let result: unknown;
    try {
      result = call(this.face(state));
    } finally {
      swapRunning(outer);
      if (clone) HOST.structuredClone = clone;
    }
    if (!isEntered(result) && this.#added.length === 0) return result;
    this.#thawStored();
    const returned = [result];
    this.#added.push(returned);
    this.#removeProxies();
    return returned[0];
  }

  face(real: object): object {
    let face = this.faces.get(real);
    if (face !== undefined) return face;
    face = real;
    const tag = format.tagOf(real);
    if (tag === format.MAP || tag === format.SET) face = watchCollection(real, tag === format.MAP);
    else if (tag === format.DATE || tag === format.BYTES) this.keep(real as Opaque);
    else if (tag !== undefined || format.inheritsData(real)) face = viewOf(real);
    this.faces.set(real, face);
    return face;
  }

  /** The changes of an object that the call has made need no journal: it is removed as a whole. */
  stored(given: object, holder: object): object {
    const real = realOf(given);
    if (real !== given) return real;
    if (this.#holders.at(-1) !== holder) this.#holders.push(holder);
    if (this.faces.has(given)) return given;
    const own = this.#thaw(given);
    this.faces.set(own, given);
    this.#added.push(own);
    return own;
  }

  sought(given: object): object {
    return this.#thawed?.get(given) ?? realOf(given);
  }

  /** Proxies can't be taken out of a frozen object. A snapshot would thaw it anyway. */
  #thaw(object: object): object {
    if (!isFrozenRecord(object)) return object;
    this.#thawed ??= new Map();
    const copy = this.#thawed.get(object) ?? shallowCopy(object);
    this.#thawed.set(object, copy);
    return copy;
  }

  /** Replaces the objects that the call has frozen after it has stored them. */
  #thawStored(): void {
    if (!this.#added.some(isFrozenRecord)) return;
    const frozen = new Set(this.#added.filter(isFrozenRecord));
    for (const holder of new Set(this.#holders)) {
      replaceIn(holder, (one) => (frozen.has(one) ? this.#thaw(one) : one));
      this.replaced(holder);
    }
    for (const one of frozen) {
      this.faces.delete(one);
      this.#added.push(this.#thaw(one));
    }
  }

  /** Doesn't recurse, as a state may have any depth. */
  #removeProxies(): void {
    const open = this.#added;
    let seen: Set<object> | undefined;
    const plain = (value: object): object => {
      const real = realOf(value);
      if (real !== value || this.faces.has(value)) return real;
      const own = this.#thaw(value);
      seen ??= new Set();
      if (seen.size < seen.add(own).size) open.push(own);
      return own;
    };
    for (let one = open.pop(); one; one = open.pop()) {
      try {
        replaceIn(one, plain);
      } catch {
        // An object that can't be read can't be stored either. The codec reports it with its path.
      }
    }
  }
}

function isFrozenRecord(object: object): boolean {
  return Object.isFrozen(object) && isRecord(object);
}
