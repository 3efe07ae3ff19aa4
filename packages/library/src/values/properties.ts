/** The properties that the format can't hold. */

import { propertyPath } from "./value-errors.ts";

/** What is wrong, its remedy, and its place in the object. */
export type Flaw = readonly [what: string, remedy: string, place?: string];

export function isPlain(property: PropertyDescriptor | undefined): property is { value: unknown } {
  return property?.enumerable === true && "value" in property;
}

export function notPlain(name: string): Flaw {
  return ["a getter, setter or hidden property", "use a plain property", propertyPath(name)];
}

export function symbolIn(object: object): Flaw | undefined {
  if (Object.getOwnPropertySymbols(object).length === 0) return undefined;
  return ["a property named by a symbol", "use a string as its name"];
}

/**
 * A property that isn't enumerable, or is named by a symbol. `keys` are known to be neither.
 * Listing a wide object blocks the event loop, but a snapshot would silently lose such a property.
 */
export function hiddenIn(object: object, keys: readonly string[]): Flaw | undefined {
  const isHidden = (name: string, at: number): boolean =>
    name !== keys[at] && !{}.propertyIsEnumerable.call(object, name);
  const hidden = Object.getOwnPropertyNames(object).find(isHidden);
  return hidden === undefined ? symbolIn(object) : notPlain(hidden);
}

/** Undefined if the property is plain, or has been deleted. */
export function flawOf(object: object, name: string): Flaw | undefined {
  const property = Object.getOwnPropertyDescriptor(object, name);
  return property === undefined || isPlain(property) ? undefined : notPlain(name);
}
