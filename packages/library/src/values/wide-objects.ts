/**
 * Remembers how objects with very many properties begin. JavaScript can list the names of an object
 * only all at once, which blocks the event loop. Snapshots and comparisons must do that, but a look
 * at the state can use what they have found.
 */

const NARROW_MAX = 2000;
const NAMES_KEPT = 50;

const FIRST_NAMES = new WeakMap<object, readonly string[]>();
/** Most programs have none, and needn't pay for a look-up with each object. */
let isAnyWide = false;

/** Takes note of all names of an object. */
export function noteNames(object: object, names: readonly string[]): void {
  const isWide = names.length > NARROW_MAX;
  isAnyWide ||= isWide;
  if (isWide) FIRST_NAMES.set(object, names.slice(0, NAMES_KEPT));
  else if (isAnyWide) FIRST_NAMES.delete(object);
}

/** The first names of an object that was wide when they were listed. Undefined for all others. */
export function firstNamesOf(object: object): readonly string[] | undefined {
  return FIRST_NAMES.get(object);
}
