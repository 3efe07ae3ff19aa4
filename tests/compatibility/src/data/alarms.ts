/** An application whose timers note their dates, and the schedules that run beside it. */

import { type At, type Machine, machine, type ScheduleOptions } from "holdfast";

interface Alarms {
  /** For each timer that has fired, its `at.date`. */
  readonly rung: Map<string, Date>;
}

export type AlarmCommands = {
  set(state: Alarms, input: { name: string; afterMs: number }, at: At): void;
  ring(state: Alarms, name: string, at: At): void;
};
export type AlarmQueries = { rung(state: Alarms): Map<string, Date> };

export const ALARMS: Machine<Alarms, AlarmCommands, AlarmQueries> = machine<
  Alarms,
  AlarmCommands,
  AlarmQueries
>({
  state: () => ({ rung: new Map() }),
  commands: {
    set(_, { name, afterMs }, at) {
      at.schedule(name, { afterMs, command: "ring", input: name });
    },
    ring({ rung }, name, at) {
      rung.set(name, new Date(at.date));
    },
  },
  queries: { rung: ({ rung }) => rung },
});

export const HOURLY: { readonly everyMs: number } = { everyMs: 3_600_000 };

/** A short TTL, because the reader waits until the run that crashed has lost its lease. */
export const CATCHING_UP: ScheduleOptions = { missed: "all", retryMs: HOURLY.everyMs, ttlMs: 5000 };
