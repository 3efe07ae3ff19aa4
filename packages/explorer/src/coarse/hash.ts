/** Hashes of the core's plain data, by which the coarse search recognizes what it has seen. */

/** Adds a number to a 32-bit hash. */
export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return ((product ^ (product >>> 15)) + 1) | 0;
}

/** Adds any plain value to a 32-bit hash. The names of fields don't count. */
export function hashOf(value: unknown, hash: number): number {
  if (typeof value === "string")
    return [...value].reduce((all, one) => mix(all, one.charCodeAt(0)), hash);
  if (typeof value !== "object" || value === null) {
    return mix(hash, Number.isFinite(Number(value)) ? Number(value) : -2);
  }
  let result = hash;
  for (const part of Array.isArray(value) ? value : Object.values(value))
    result = hashOf(part, result);
  return mix(result, -1);
}

/**
 * Returns a function that adds the fields of an object to a hash, except those whose names match
 * `ignored`. So a new field of the core counts unless it is left out on purpose.
 */
export function hashWithout(ignored: RegExp): (value: object, hash: number) => number {
  const verdicts = new Map<string, boolean>();
  return (value, hash) => {
    let result = hash;
    for (const name in value) {
      if (!verdicts.has(name)) verdicts.set(name, ignored.test(name));
      if (!verdicts.get(name)) result = hashOf(value[name as keyof object], result);
    }
    return result;
  };
}
