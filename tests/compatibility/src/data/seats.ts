/** Two versions of an application with timers, whose members can be made to differ. */

import { type At, type Machine, machine, nextVersion } from "holdfast";

interface Seats {
  readonly held: Map<string, string>;
  readonly freed: string[];
  readonly strays: string[];
}

interface CountedSeats extends Seats {
  sold: number;
}

type Commands = {
  hold(state: Seats, input: { seat: string; forMs: number }, at: At): void;
  free(state: Seats, seat: string): void;
  fail(state: Seats): void;
};
export type SeatCommands = Commands & {
  buy(state: CountedSeats, seat: string, at: At): boolean;
  stray(state: Seats, ids: number[]): void;
};
export type SeatQueries = { all(state: Seats): Seats };

const commands: Commands = {
  hold({ held }, { seat, forMs }, at) {
    held.set(seat, at.uuid());
    at.schedule(seat, { afterMs: forMs, command: "free", input: seat });
  },
  free({ held, freed }, seat) {
    held.delete(seat);
    freed.push(seat);
  },
  fail() {
    throw new TypeError("A bug in a command");
  },
};

const queries: SeatQueries = { all: (state) => state };

export const SEATS: Machine<Seats, Commands, SeatQueries> = machine({
  state: (): Seats => ({ held: new Map(), freed: [], strays: [] }),
  commands,
  queries,
});

/**
 * `buy` returns whether the seat had a timer. `stray` changes the state only if it names `id`, so
 * without an id the machine is deterministic, and only a copy can bring such a change back.
 */
export function countedSeats(id = 0): Machine<CountedSeats, SeatCommands, SeatQueries> {
  return nextVersion(SEATS, {
    state: (): CountedSeats => ({ ...SEATS.state(), sold: 0 }),
    upgrade: (old) => ({ ...old, sold: 0 }),
    commands: {
      buy(state: CountedSeats, seat: string, at: At) {
        state.sold++;
        return at.cancel(seat);
      },
      stray({ strays }: Seats, ids: number[]) {
        if (ids.includes(id)) strays.push(`of member ${id}`);
      },
    },
  });
}
