/**
 * Estimates the memory that a copy of a state takes. It looks at a sample of each collection, as a
 * walk through all of a large state would need much of that memory itself. The sizes are V8's on 64
 * bits, rounded up.
 */

const OBJECT_BYTES = 56;
const COLLECTION_BYTES = 200;
const SLOT_BYTES = 12;
/** An item of a `Map`, a `Set` or a dictionary, whose hash table is between half full and full. */
const HASHED_BYTES = 56;
/** V8 keeps an object with more fields as a hash table. */
const FAST_FIELDS_MAX = 128;
/** A string, a fraction and a bigint have a header of this size. */
const BOX_BYTES = 16;

/** The first objects of the sample get `ITEMS_MAX` of their items, and later ones `ITEMS_MIN`. */
const FIRST_OBJECTS = 4000;
const ITEMS_MAX = 256;
const ITEMS_MIN = 4;
/** An object beyond these counts as empty. */
const OBJECTS_MAX = 40_000;

/** An object in the sample, which stands for `weight` objects of the state. */
type Sampled = readonly [object: object, weight: number];

export function heapBytesOf(state: object): number {
  const queue: Sampled[] = [[state, 1]];
  const seen = new Set<unknown>([state]);
  let bytes = 0;
  for (const [object, weight] of queue) {
    const itemsMax = queue.length < FIRST_OBJECTS ? ITEMS_MAX : ITEMS_MIN;
    const { ownBytes, values, share } = contentOf(object, itemsMax);
    bytes += weight * ownBytes;
    for (const value of values) {
      if (typeof value !== "object" || value === null) bytes += (weight / share) * boxBytes(value);
      else if (queue.length >= OBJECTS_MAX) bytes += (weight / share) * OBJECT_BYTES;
      else if (!seen.has(value)) {
        seen.add(value);
        queue.push([value, weight / share]);
      }
    }
  }
  return Math.ceil(bytes);
}

interface Content {
  readonly ownBytes: number;
  readonly values: readonly unknown[];
  /** The share of all values that `values` has. */
  readonly share: number;
}

function contentOf(object: object, itemsMax: number): Content {
  if (ArrayBuffer.isView(object))
    return { ownBytes: COLLECTION_BYTES + object.byteLength, values: [], share: 1 };
  if (Array.isArray(object))
    return { ownBytes: OBJECT_BYTES + SLOT_BYTES * object.length, ...spaced(object, itemsMax) };
  if (Symbol.iterator in object) {
    const collection = object as ReadonlyMap<unknown, unknown>;
    const values: unknown[] = [];
    // The oldest items may be unlike the rest, so the sample is spread over all of them.
    const step = Math.ceil(collection.size / itemsMax);
    let nth = 0;
    collection.forEach((value, key) => {
      if (nth++ % step === 0) values.push(key, value);
    });
    const ownBytes = COLLECTION_BYTES + HASHED_BYTES * collection.size;
    const share = values.length / 2 / collection.size;
    // A set gives each item as its key and as its value.
    return { ownBytes, share, values: "get" in object ? values : [...new Set(values)] };
  }
  const keys = Object.keys(object);
  const isHashed = keys.length > FAST_FIELDS_MAX;
  const { values: names, share } = spaced(keys, isHashed ? itemsMax : FAST_FIELDS_MAX);
  const values: unknown[] = names.map((name) => Reflect.get(object, name));
  const ownBytes = OBJECT_BYTES + keys.length * (isHashed ? HASHED_BYTES : SLOT_BYTES);
  return { ownBytes, share, values: isHashed ? [...names, ...values] : values };
}

/** At most `count` items, at even distances. */
function spaced<T>(items: readonly T[], count: number): { values: readonly T[]; share: number } {
  if (items.length <= count) return { values: items, share: 1 };
  const itemAt = (_: unknown, nth: number): T =>
    items[Math.floor((nth * items.length) / count)] as T;
  return { values: Array.from({ length: count }, itemAt), share: count / items.length };
}

function boxBytes(value: unknown): number {
  if (typeof value === "string") return BOX_BYTES + SLOT_BYTES + value.length;
  const isBoxed = typeof value === "number" ? value !== (value | 0) : typeof value === "bigint";
  return isBoxed ? BOX_BYTES : 0;
}
