/** The simulated application: a journal of numbered commands, in two versions. */

import { type Machine, machine, Refused } from "@holdfast/cluster";
import type { LibraryPlan } from "./plan.ts";

export interface State {
  /** The commands that have taken effect, in order. */
  lines: number[];
  kept: Record<string, unknown>;
  /** Only the fault `differ` changes it. */
  stray: number;
  /** From version 2 on: the number of lines at the upgrade. */
  legacy?: number;
}

export interface Line {
  readonly id: number;
}

export class SeatTaken extends Refused {
  readonly seat: number;

  constructor(seat: number) {
    super(`Seat ${seat} is taken`);
    Object.assign(this, { name: "SeatTaken", code: "SEAT_TAKEN" });
    this.seat = seat;
  }
}

const state = (): State => ({ lines: [], kept: {}, stray: 0 });

const commands = {
  write: ({ lines }: State, { id }: Line): number => lines.push(id),
  clear: ({ lines }: State): number => lines.splice(0).length,
  refuse(_state: State, { id }: Line): number {
    throw id % 2 === 0 ? new SeatTaken(id) : new Refused(`No to ${id}`);
  },
  fail({ lines }: State, { id }: Line): number {
    lines.push(id);
    throw new TypeError(`Mistake in ${id}`);
  },
  keep({ lines, kept }: State, input: Line & { name: string; value: unknown }): number {
    kept[input.name] = input.value;
    return lines.push(input.id);
  },
};

const queries = { count: ({ lines }: State): number => lines.length };

/** The calls of version 2. Version 1 lacks `note`. */
export type Commands = typeof commands & { note: typeof commands.write };
export type Queries = typeof queries;
export type Application = Machine<State, Commands, Queries>;

export function applicationOf(version: number, { upgrade }: LibraryPlan): Application {
  const first = machine({ state, commands, queries });
  if (version === 1) return first as Application;
  return machine({
    version,
    state,
    commands: { ...commands, note: commands.write },
    queries,
    ...(upgrade === "previous" && {
      upgrade: (old: unknown) => ({ ...(old as State), legacy: (old as State).lines.length }),
    }),
  });
}
