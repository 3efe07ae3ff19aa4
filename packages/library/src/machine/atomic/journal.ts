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
import { isAltered, watchCollection } from "./collections.ts";
import { copyOf } from "./copies.ts";
import type { Keyed } from "./key-orders.ts";
import { NewObjects, type Origins } from "./new-objects.ts";
import { swapRunning, type Watcher } from "./running.ts";
import { viewOf } from "./views.ts";

/** What a call can change without the journal seeing it: bytes, or a date. */
export type Opaque = Uint8Array | { getTime(): number; setTime(time: number): number };
/** Measures the heap of this process. */
export type Heap = () => { readonly usedBytes: number; readonly freeBytes: number };

type Clone = (value: unknown, options?: unknown) => unknown;
// biome-ignore lint/style/noRestrictedGlobals: The platform's function must not get a proxy.
const HOST = globalThis as { structuredClone?: Clone };

/** A face, an undo step and a copy each take about this much heap. */
const ENTRY_BYTES = 200;
/** The heap is measured after this many entries, which take milliseconds. */
const ENTRIES_PER_LOOK = 16_384;
/** V8 limits the size of a map to 2^24. */
const ENTRIES_MAX = 16_000_000;
const TOO_LARGE = new Error("The call is too large for the journal, and starts again");

export abstract class Journal implements Watcher, Origins {
  readonly watchesItems: boolean = true;
  /** By real object. */
  readonly faces: Map<object, object> = new Map();
  /** The journal has become too large, and has stopped the call, which may have caught that. */
  isAbandoned = false;
  /**
   * The call has frozen or altered an object in a way that only a new copy of the state takes back.
   */
  needsThaw = false;
  protected entries = 0;
  readonly #heap: Heap | undefined;
  #looksAt = ENTRIES_PER_LOOK;
  /** The maps and sets that the call has got, unless they were altered before. */
  readonly #collections: object[] = [];

  constructor(heap: Heap | undefined) {
    this.#heap = heap;
  }

  abstract storing(given: unknown, holder: object, key: unknown): void;
  abstract suspect(real: object): void;
  abstract freezing(): void;
  abstract changing(undo: () => void, kept?: number): void;
  abstract adding(container: object, key: unknown): void;
  abstract deleting<C extends object>(container: C, kind: Keyed<C>): void;
  abstract reading(size: number, count: number): void;
  abstract wholly<T>(run: () => T): T;
  /** Gets each date and byte array at its first use, as their changes can't be seen. */
  protected abstract keep(value: Opaque): void;

  /** Calls `call` with the face of `state`. Returns the result without proxies. */
  run(state: object, call: (state: object) => unknown): unknown {
    const clone = HOST.structuredClone;
    if (clone) HOST.structuredClone = (value, options) => clone(copyOf(value), options);
    const outer = swapRunning(this);
    let result: unknown;
    try {
      result = call(this.firstFace(state, undefined));
    } finally {
      swapRunning(outer);
      if (clone) HOST.structuredClone = clone;
    }
    if (this.isAbandoned) throw TOO_LARGE;
    const objects = this.settle?.(state);
    return isEntered(result) ? (objects ?? new NewObjects(this)).prepare(result) : result;
  }

  face(real: object, holder: object): object {
    return this.faces.get(real) ?? this.firstFace(real, holder);
  }

  isOld(object: object): boolean {
    return this.faces.has(object);
  }

  /**
   * Counts what the journal keeps, and stops the call before that exhausts the heap. The margin is
   * for the table of a map, which grows in one step, and for V8, which gives up before its limit.
   */
  count(entries = 1): void {
    this.entries += entries;
    if (this.entries < this.#looksAt || this.#heap === undefined) return;
    const isShort = this.#heap().freeBytes < (this.entries * ENTRY_BYTES) / 2;
    if (isShort || this.entries > ENTRIES_MAX) this.abandon();
    this.#looksAt = this.entries + ENTRIES_PER_LOOK;
  }

  /** Called when the call has returned. Returns the new objects that it has prepared, if any. */
  protected settle?(state: object): NewObjects | undefined;

  /** Another face for a map or a set that an earlier call has altered. */
  protected alteredFace?(real: object, isMap: boolean): object | undefined;

  /** Makes the face of an object at its first use. Only the state itself has no `holder`. */
  protected firstFace(real: object, _holder: object | undefined): object {
    this.count();
    let face = real;
    const tag = format.tagOf(real);
    if (tag === format.MAP || tag === format.SET) {
      face = watchCollection(real, tag === format.MAP);
      if (!isAltered(real)) this.#collections.push(real);
      else face = this.alteredFace?.(real, tag === format.MAP) ?? face;
    } else if (tag === format.DATE || tag === format.BYTES) this.keep(real as Opaque);
    else if (tag !== undefined || format.inheritsData(real)) face = viewOf(real);
    this.faces.set(real, face);
    return face;
  }

  protected abandon(): never {
    this.isAbandoned = true;
    throw TOO_LARGE;
  }

  /** The maps and sets that the call has frozen, or has given properties. */
  protected altered(): object[] {
    return this.#collections.filter(isAltered);
  }

  /** Takes back what it can of these alterations. Returns whether a property had data. */
  protected resetCollections(): boolean {
    let hadData = false;
    for (const collection of this.altered()) {
      for (const [name, value] of Object.entries(collection)) {
        hadData ||= typeof value !== "function";
        Reflect.deleteProperty(collection, name);
      }
      this.needsThaw ||= isAltered(collection);
    }
    return hadData;
  }
}
