/** The application of the recipe `operators`, with each kind of value in its state. */

import { type At, decodeChunks, encodeChunks, type Machine, machine } from "@holdfast/library";

export interface Catalog {
  readonly prices: Map<number, number>;
  readonly sold: Set<number>;
  readonly names: Record<string, string>;
  readonly rung: number[];
  total: bigint;
  changed: Date;
  notes: string;
  image: Uint8Array;
  extra: unknown;
}

/** Values that no snapshot can store. */
export const FLAWS: readonly (() => unknown)[] = [
  () => () => {},
  () => new WeakMap(),
  () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    return cycle;
  },
];

export type Commands = {
  /** Only the state shows the price. */
  readonly sell: (state: Catalog, ids: readonly number[]) => void;
  readonly grow: (state: Catalog, size: { items: number; text: number; bytes: number }) => void;
  /** Stores one of `FLAWS`, or removes it if the input is not an index. */
  readonly attach: (state: Catalog, flaw: number) => void;
  /** Sets this many timers for the same time. */
  readonly remind: (state: Catalog, count: number, at: At) => void;
  readonly ring: (state: Catalog, nth: number) => void;
};
export type Queries = { readonly size: (state: Catalog) => number };

const REMIND_MS = 1000;

export function emptyCatalog(): Catalog {
  return {
    ...{ prices: new Map(), sold: new Set(), names: {}, rung: [], total: 0n },
    ...{ changed: new Date(0), notes: "", image: new Uint8Array(1), extra: null },
  };
}

export function commandsAt(price: number): Commands {
  const sell: Commands["sell"] = (state, ids) => {
    for (const id of ids) {
      state.prices.set(id, price);
      state.sold.add(id);
      state.names[`item${id % 300}`] = `${id}`;
    }
    state.total += BigInt(ids.length);
    state.changed = new Date(Number(state.total));
  };
  return {
    sell,
    grow(state, { items, text, bytes }) {
      sell(state, [...new Array(items).keys()]);
      state.notes = "n".repeat(text);
      state.image = new Uint8Array(bytes);
    },
    attach(state, flaw) {
      state.extra = FLAWS[flaw]?.() ?? null;
    },
    remind(_state, count, at) {
      for (let input = 0; input < count; input++)
        at.schedule(`${1e6 + input}`, { afterMs: REMIND_MS, command: "ring", input });
    },
    ring: ({ rung }, nth) => void rung.push(nth),
  };
}

/** With `before`, the machine has its own `snapshot` and `restore`, which call it first. */
export function catalogAt(
  price: number,
  before?: (step: "snapshot" | "restore") => void,
): Machine<Catalog, Commands, Queries> {
  const queries: Queries = { size: ({ sold }) => sold.size };
  const plain = { state: emptyCatalog, commands: commandsAt(price), queries };
  if (before === undefined) return machine(plain);
  return machine({
    ...plain,
    snapshot(state) {
      before("snapshot");
      return encodeChunks(state);
    },
    async restore(chunks) {
      before("restore");
      return (await decodeChunks(chunks)) as Catalog;
    },
  });
}
