/** Two versions of the application whose data the fixtures hold. */

import { type At, type Machine, machine, nextVersion, Refused } from "holdfast";

interface Order {
  readonly cents: number;
  readonly index: number;
  readonly date: number;
  readonly version: number;
  readonly draws: readonly number[];
}

export interface Shop {
  readonly orders: Map<string, Order>;
  readonly notes: unknown[];
  refusals: number;
}

type Commands = {
  order(state: Shop, input: { id: string; cents: number }, at: At): Order;
  note(state: Shop, note: unknown): number;
};
export type Queries = { all(state: Shop): Shop };
export type SecondCommands = Commands & { cancel(state: Shop, id: string): boolean };

function order(state: Shop, id: string, cents: number, at: At): Order {
  if (state.orders.has(id)) {
    // What a command changes before it refuses stays changed.
    state.refusals++;
    throw new Refused(`Order ${id} exists`);
  }
  const { index, date, version } = at;
  const made = { cents, index, date, version, draws: [at.random(), at.random()] };
  state.orders.set(id, made);
  return made;
}

export const FIRST: Machine<Shop, Commands, Queries> = machine({
  state: (): Shop => ({ orders: new Map(), notes: [], refusals: 0 }),
  commands: {
    order: (state, { id, cents }: { id: string; cents: number }, at) => order(state, id, cents, at),
    note: (state, note: unknown) => state.notes.push(note),
  },
  queries: { all: (state) => state },
});

/** Adds a fee to new orders, and a field to the state. */
export const SECOND: Machine<Shop & { canceled: string[] }, SecondCommands, Queries> = nextVersion(
  FIRST,
  {
    upgrade: (old) => ({ ...old, canceled: [] as string[] }),
    commands: {
      order: (state, { id, cents }: { id: string; cents: number }, at) =>
        order(state, id, cents + 50, at),
      cancel(state, id: string) {
        state.canceled.push(id);
        return state.orders.delete(id);
      },
    },
  },
);
