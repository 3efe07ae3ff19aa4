/** Supported types of the default codec and their tags: docs/internals/value-format.md. */

/**
 * The first byte: format and version. UTF-8 text can't begin with it, so JSON is never mistaken for
 * this format.
 */
export const FORMAT_BYTE = 0x81;
/** Version 2, for states: any depth, and the tags `IRREGULAR` and `BUILT_IN`. */
export const STATE_FORMAT_BYTE = 0x82;

/** The tag of each constant is its index. */
export const CONSTANTS: readonly unknown[] = [undefined, null, false, true];
export const UNDEFINED = 0;
export const NULL = 1;
export const FALSE = 2;
export const TRUE = 3;

/** Tags followed by 8 bytes. */
export const DOUBLE = 4;
export const DATE = 5;

/** Tags followed by a count: the value itself, a number of bytes, items or pairs, or an id. */
export const WHOLE = 6;
export const BIGINT = 7;
export const TEXT = 8;
export const WIDE_TEXT = 9;
export const BYTES = 10;
export const ARRAY = 11;
export const SET = 12;
export const MAP = 13;
export const OBJECT = 14;
export const BARE_OBJECT = 15;
export const REFERENCE = 16;
export const IRREGULAR = 17;
export const BUILT_IN = 18;

export const INHERITED_NAMES: readonly string[] = [
  "__proto__",
  "constructor",
  "hasOwnProperty",
  "isPrototypeOf",
  "propertyIsEnumerable",
  "toLocaleString",
  "toString",
  "valueOf",
  "__defineGetter__",
  "__defineSetter__",
  "__lookupGetter__",
  "__lookupSetter__",
];

/** Those of Node 20. */
const ARRAY_NAMES = `__proto__ constructor at concat copyWithin entries every fill filter find
  findIndex findLast findLastIndex flat flatMap forEach includes indexOf join keys lastIndexOf map
  pop push reduce reduceRight reverse shift slice some sort splice toLocaleString toReversed
  toSorted toSpliced toString unshift values with`.split(/\s+/);

/** What `[name]` finds in every object and in every array, by the count after `BUILT_IN`. */
export const BUILT_INS: readonly unknown[] = [
  ...INHERITED_NAMES.map((name) => Reflect.get({}, name)),
  ...ARRAY_NAMES.map((name) => Reflect.get([], name)),
];

/** Maximum bytes of a tag with the 8 bytes or the count after it. */
export const HEAD_BYTES = 9;

/** Property names that are written only once. */
export const NAMES_MAX = 4096;

/** Maximum nesting of objects in version 1, so that recursive code can handle them. */
export const DEPTH_MAX = 500;
/** The same for the answer to a query, which must have room for the state around any input. */
export const ANSWER_DEPTH_MAX = 1000;

const TAGS = new Map<unknown, number>([[null, BARE_OBJECT]]);
const CLASSES = [Array, Set, Map, Object, Date, Uint8Array];
for (const [nth, tag] of [ARRAY, SET, MAP, OBJECT, DATE, BYTES].entries()) {
  TAGS.set(CLASSES[nth]?.prototype, tag).set(String(CLASSES[nth]), tag);
}

/** Returns undefined for instances of unsupported classes, including subclasses. */
export function tagOf(object: object): number | undefined {
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype === Object.prototype) return OBJECT;
  if (prototype === Array.prototype) return ARRAY;
  // Test runners use sandboxes with their own `Map`, which has the same source text.
  return TAGS.get(prototype) ?? TAGS.get(String(classOf(object))) ?? dateTagOf(object);
}

/** Fake timers replace `Date` with a subclass, before or after this module is loaded. */
function dateTagOf(object: object): number | undefined {
  const isDate = Object.prototype.toString.call(object) === "[object Date]";
  return isDate && /^(Clock|Mock)?Date$/.test(classOf(object)?.name ?? "") ? DATE : undefined;
}

/** Whether its prototype is data, as after `users[name] = user` with the name `__proto__`. */
export function inheritsData(object: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  return prototype !== null && classOf(object) === undefined;
}

/** Returns undefined if the object's prototype doesn't belong to a class. */
export function classOf(object: object): { readonly name: string } | undefined {
  const prototype: unknown = Object.getPrototypeOf(object);
  const made: unknown = Object(prototype).constructor;
  return typeof made === "function" && made.prototype === prototype ? made : undefined;
}

/** A date as a value, which needs no clock. */
export function dateOf(timeMs: number): object {
  return new Date(timeMs);
}

export function timeOf(date: object): number {
  return (date as Date).getTime();
}
