/**
 * A part of the simulated state with every kind of container. Commands that succeed and commands
 * that fail halfway make the same kinds of changes to it. So the stock of a member must be what the
 * successful commands alone make of a new one, outside of any journal.
 */

export interface Stock {
  readonly queue: Map<string, { count: number }>;
  readonly tags: Set<number>;
  readonly shelf: number[];
  readonly prices: Record<string, number>;
  readonly counted: Date;
  readonly bits: Uint8Array;
}

const SIZE = 4;

/** The stock before the first command. */
export function newStock(): Stock {
  const numbers = Array.from({ length: SIZE }, (_, nth) => nth);
  return {
    queue: new Map(numbers.map((nth) => [`item ${nth}`, { count: nth }])),
    tags: new Set(numbers),
    shelf: numbers,
    prices: Object.fromEntries(numbers.map((nth) => [`item ${nth}`, nth])),
    counted: new Date(0),
    bits: new Uint8Array(SIZE),
  };
}

/** Changes each part of the stock in a way that follows from `id`. Its size stays the same. */
export function restock({ queue, tags, shelf, prices, counted, bits }: Stock, id: number): void {
  const nth = id % SIZE;
  for (const [name, item] of [...queue].slice(nth, nth + 1)) {
    queue.delete(name);
    item.count += id;
    queue.set(name, item);
  }
  for (const tag of [...tags].slice(nth, nth + 1)) {
    tags.delete(tag);
    tags.add(SIZE + id);
  }
  for (const name of Object.keys(prices).slice(nth, nth + 1)) {
    delete prices[name];
    prices[name] = id;
  }
  if (id % 3 === 0) shelf.sort((one, other) => other - one);
  shelf.shift();
  shelf.splice(nth, 0, id);
  counted.setTime(counted.getTime() + id);
  bits[nth] = id;
}

/** The whole stock as text, with the order of its keys. */
export function describeStock({ queue, tags, shelf, prices, counted, bits }: Stock): string {
  return JSON.stringify([[...queue], [...tags], shelf, prices, counted.getTime(), [...bits]]);
}
