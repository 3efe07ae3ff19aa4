/** The simulated application: a journal of numbered commands, in two versions. */

import {
  type At,
  type Machine,
  machine,
  nextVersion,
  Refused,
  type UpgradeAt,
} from "@holdfast/library";
import { hasDisasters, type LibraryPlan } from "./plan.ts";
import { newStock, restock, type Stock } from "./stock.ts";

export interface State {
  /** The commands that have taken effect, in order. */
  lines: number[];
  kept: Record<string, unknown>;
  /** The timers that must still fire, by key. */
  armed: Map<string, Arming & { readonly dueMs: number }>;
  /** For each timer that has fired or was canceled: what was wrong with that, or nothing. */
  rung: string[];
  /** The last timer that has fired. */
  lastRing?: Pick<At, "time" | "date">;
  /** Only the faults `differ` and `zone` change it. */
  stray: number;
  /** The commands that changed code has carried out differently. */
  edited: number[];
  /** The commands that have read a time zone, with that zone. The first of them adds it. */
  zoned?: [id: number, zone: number][];
  /** After an upgrade with `previous`: the number of lines at that entry. */
  legacy?: number;
  /** The first command that changes the stock adds it. */
  stock?: Stock;
  /** The commands that have changed the stock and succeeded, in order. */
  restocked?: number[];
  /** See `LibraryPlan.ballastBytes`. */
  ballast?: string;
}

export interface Line {
  readonly id: number;
}

export interface Arming extends Line {
  readonly key: string;
  /** Undefined cancels the timer. */
  readonly afterMs: number | undefined;
}

class SeatTaken extends Refused {
  override readonly code = "SEAT_TAKEN";
  readonly seat: number;

  constructor(seat: number) {
    super(`Seat ${seat} is taken`);
    this.seat = seat;
  }
}

const state = (): State => ({
  lines: [],
  kept: {},
  armed: new Map(),
  rung: [],
  stray: 0,
  edited: [],
});
const write = ({ lines }: State, { id }: Line): number => lines.push(id);

type Command<I> = (state: State, input: I, at: At) => number;

/** The calls of version 2. Those that take effect add a line, and return its place. */
export type Commands = {
  readonly write: Command<Line>;
  /** Has a validator, which turns text into the id. */
  readonly checked: Command<unknown>;
  /** Version 1 lacks it. */
  readonly note: Command<Line>;
  readonly refuse: Command<Line>;
  readonly fail: Command<Line>;
  readonly keep: Command<Line & { readonly name: string; readonly value: unknown }>;
  readonly arm: Command<Arming>;
  /** After an upgrade with `previous`, it is called `chime`. */
  readonly ring: Command<Arming>;
  readonly clear: (state: State) => number;
  /** Returns `at.index`. Only in plans with disasters, so that the others keep their logs. */
  readonly stamp: Command<null>;
  /** Like `write`, but returns `reportOf` the line. Only in the recipe `minority`. */
  readonly report: (state: State, line: Line) => string;
};
export type Queries = { readonly count: (state: State) => number };
export type Application = Machine<State, Commands, Queries>;

const stamp: Commands["stamp"] = (_state, _input, at) => at.index;

/** A result that is too large for a session to keep. */
export const reportOf = ({ id }: Line): string => `${id}`.padEnd(70_000);

const report: Commands["report"] = (of, line) => {
  write(of, line);
  return reportOf(line);
};

const armFor =
  (command: string): Commands["arm"] =>
  (of, input, at) => {
    const { key, afterMs } = input;
    if (afterMs === undefined) {
      of.rung.push(at.cancel(key) === of.armed.delete(key) ? "" : `cancel is wrong about ${key}`);
    } else {
      at.schedule(key, { afterMs, command, input });
      of.armed.set(key, { ...input, dueMs: at.time + afterMs });
    }
    return write(of, input);
  };

function changeStock(of: State, id: number): void {
  of.stock ??= newStock();
  restock(of.stock, id);
}

/** Changes the state and the timers before `command` throws. Nothing of that may remain. */
const halfway =
  (command: Command<Line>): Command<Line> =>
  (of, line, at) => {
    write(of, line);
    changeStock(of, line.id);
    of.armed.clear();
    at.cancel("a");
    at.schedule("b", { afterMs: 1, command: "write", input: line });
    return command(of, line, at);
  };

const COMMANDS: Omit<Commands, "note" | "stamp" | "report"> = {
  write,
  checked: (of, id) => write(of, { id: Number(id) }),
  refuse(_state, { id }) {
    throw id % 2 === 0 ? new SeatTaken(id) : new Refused(`No to ${id}`);
  },
  fail(of, line) {
    write(of, line);
    throw new TypeError(`Mistake in ${line.id}`);
  },
  keep(of, input, at) {
    const globals = { dateMs: Date.now(), luck: Math.random() };
    of.kept[input.name] = { value: input.value, uuid: at.uuid(), random: at.random(), globals };
    changeStock(of, input.id);
    of.restocked = [...(of.restocked ?? []), input.id];
    return write(of, input);
  },
  arm: armFor("ring"),
  ring(of, { id, key }, { time, date }) {
    const { armed, rung } = of;
    of.lastRing = { time, date };
    const timer = armed.get(key);
    armed.delete(key);
    const isDue = timer?.id === id && time >= timer.dueMs;
    return rung.push(isDue ? "" : `${id} fires at ${time}, not ${JSON.stringify(timer)}`);
  },
  clear: ({ lines, rung }) => lines.splice(0).length + rung.splice(0).length,
};

function upgrade(old: State, _version: number, at: UpgradeAt): State {
  for (const [key, timer] of at.timers()) at.schedule(key, { ...timer, command: "chime" });
  return { ...old, legacy: old.lines.length };
}

/** A Standard Schema for digits. It is asynchronous for some inputs. */
const DIGITS = {
  "~standard": {
    validate(input: unknown) {
      const isValid = typeof input === "string" && /^\d+$/.test(input);
      const verdict = isValid ? { value: Number(input) } : { issues: [{ message: "no digits" }] };
      return Number(input) % 2 === 0 ? Promise.resolve(verdict) : verdict;
    },
  },
};

/** How the code of one process deviates. */
export interface Quirks {
  /** Someone has changed a command, without a new version. */
  readonly isEdited: boolean;
  /** Unless it is 0, a command depends on this value, which no other machine has. */
  zone(): number;
  /** A query runs. */
  asked(): void;
}

const NO_QUIRKS: Quirks = { isEdited: false, zone: () => 0, asked: () => {} };

export function applicationOf(
  version: number,
  plan: LibraryPlan,
  quirks: Quirks = NO_QUIRKS,
): Application {
  const writeHere: Commands["write"] = (of, line) => {
    if (quirks.isEdited) of.edited.push(line.id);
    const zone = quirks.zone();
    of.stray += zone;
    if (zone !== 0) of.zoned = [...(of.zoned ?? []), [line.id, zone]];
    return write(of, line);
  };
  const commands = {
    ...COMMANDS,
    write: writeHere,
    ...(!plan.isNotAtomic && { refuse: halfway(COMMANDS.refuse), fail: halfway(COMMANDS.fail) }),
    ...(hasDisasters(plan) && { stamp }),
    ...(plan.script === "minority" && { report }),
  };
  const count = ({ lines }: State): number => {
    quirks.asked();
    return lines.length;
  };
  const queries: Queries = { count };
  const { ballastBytes } = plan;
  const heavy = (): State => ({ ...state(), ballast: "-".repeat(ballastBytes ?? 0) });
  const first = machine({
    state: ballastBytes === undefined ? state : heavy,
    commands,
    queries,
    inputs: { checked: DIGITS },
    atomic: !plan.isNotAtomic,
  });
  const second: object =
    version > 1 && plan.upgrade === "previous"
      ? nextVersion(first, {
          // The state shows an upgrade, and a cluster that begins with this version has had none.
          state: first.state,
          upgrade,
          commands: { note: write, arm: armFor("chime"), ring: null, chime: commands.ring },
        })
      : { ...first, version, commands: { ...commands, note: write } };
  return (version === 1 ? first : second) as Application;
}
