/**
 * The journal for the calls of a scan that aren't checked in full (application-7). It guards the
 * arrays, maps and sets in the top two levels of the state, but not the records in them.
 *
 * Only the state itself becomes a proxy, as nothing else can refer to it. So the query never sees
 * an object both as a proxy and as it is. Maps and sets report their changes through their methods.
 * An array is copied before its first use, and compared at the end.
 */

import { isEntered } from "../../values/value-walker.ts";
import { overwrite } from "./array-methods.ts";
import { isCollection, isRecord } from "./copies.ts";
import { QueryJournal } from "./query-journal.ts";

/** A plain object with more properties is a table of records. */
const PROPERTIES_MAX = 64;
/** An array that is this much longer than the scan would take longer to compare than to scan. */
const LENGTH_PER_ITEM = 10;

/** Listing a table is slow, so each is listed only once. */
const TABLES = new WeakSet<object>();
/** An input may have given an array a property that hides this. */
const { slice: SLICE } = Array.prototype;

export class CollectionJournal extends QueryJournal {
  override readonly watchesItems = false;
  readonly #lengthMax: number;
  /** The state, if it is a proxy. */
  #root: object | undefined;

  /** `items` is the most that the query has read in a call. */
  constructor(name: string, items = 0) {
    super(name, Number.POSITIVE_INFINITY);
    this.#lengthMax = LENGTH_PER_ITEM * items;
  }

  override face(real: object, holder: object): object {
    if (holder !== this.#root || this.faces.has(real)) return real;
    this.#guard(real);
    for (const value of fieldsOf(real) ?? []) if (isEntered(value)) this.#guard(value);
    return real;
  }

  protected override firstFace(state: object): object {
    if (fieldsOf(state) === undefined) {
      this.#guard(state);
      return state;
    }
    this.#root = state;
    return super.firstFace(state, undefined);
  }

  #guard(real: object): void {
    if (this.faces.has(real)) return;
    if (isCollection(real)) super.firstFace(real, undefined);
    else if (Object.isExtensible(real)) {
      const isCopied = Array.isArray(real) && real.length <= this.#lengthMax;
      const items = isCopied ? SLICE.call(real) : undefined;
      this.restores.push(() => this.#restore(real, items));
    }
    this.faces.set(real, real);
  }

  /** Returns whether `real` is an array that no longer has these items. */
  #restore(real: object, items: unknown[] | undefined): boolean {
    const isFrozen = !Object.isExtensible(real);
    this.needsThaw ||= isFrozen;
    if (items === undefined || haveSameItems(real as unknown[], items)) return false;
    if (!isFrozen) overwrite(real as unknown[], 0, items);
    return true;
  }
}

/** The values of a plain object that isn't a table. Undefined for any other object. */
function fieldsOf(object: object): unknown[] | undefined {
  if (Array.isArray(object) || !isRecord(object) || TABLES.has(object)) return undefined;
  const values = Object.values(object);
  if (values.length <= PROPERTIES_MAX) return values;
  TABLES.add(object);
  return undefined;
}

function haveSameItems(one: readonly unknown[], other: readonly unknown[]): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) {
    // The first comparison is the faster one, and the second is for NaN.
    if (one[at] !== other[at] && !Object.is(one[at], other[at])) return false;
  }
  return true;
}
