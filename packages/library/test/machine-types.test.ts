/** What must compile, and what must not. The compiler checks this file; running it does nothing. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type At,
  type Calls,
  type Machine,
  machine,
  nextVersion,
  Refused,
  type TimerOptions,
} from "@holdfast/library";

/** Stands for `open`. */
function open<S, C, Q>(declared: Machine<S, C, Q>): { do: Calls<C>; ask: Calls<Q> } {
  const calls = new Proxy({}, { get: () => async () => assert.ok(declared) });
  return { do: calls as Calls<C>, ask: calls as Calls<Q> };
}

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});

const todos = machine({
  state: () => [] as { id: number; text: string }[],
  commands: {
    add(list, text: string, at) {
      const todo = { id: at.index, text };
      list.push(todo);
      return todo;
    },
  },
  queries: { all: (list) => list },
});

const bank = machine({
  state: () => ({ accounts: new Map<string, number>(), last: 0 }),
  commands: {
    pay(state, { from, euros }: { from: string; euros: number }, at) {
      const has = state.accounts.get(from) ?? 0;
      if (has < euros) throw new Refused(`${from} has ${has}`);
      state.accounts.set(from, has - euros);
      state.last = at.date;
      return has - euros;
    },
    reset: (state) => state.accounts.clear(),
    stamp(state, _, at) {
      state.last = at.date + at.random();
    },
    note(state, date?: number) {
      state.last = date ?? 0;
    },
    nothing(state, _: undefined, at) {
      state.last = at.index;
    },
  },
  queries: {
    balance: (state, who: string) => state.accounts.get(who) ?? 0,
    all: (state) => state.accounts,
  },
});

test("callers see the inputs and results of commands and queries", async () => {
  const total: Promise<number> = open(counter).do.add(1);
  const todo: Promise<{ id: number; text: string }> = open(todos).do.add("milk");
  const list: Promise<{ id: number; text: string }[]> = open(todos).ask.all();
  const { do: run, ask } = open(bank);
  const left: Promise<number> = run.pay({ from: "ann", euros: 3 });
  const balance: Promise<number> = ask.balance("ann");
  const accounts: Promise<Map<string, number>> = ask.all();
  await Promise.all([total, todo, list, left, balance, accounts]);
  await Promise.all([run.reset(), run.stamp(), run.note(), run.note(5), run.nothing()]);
});

test("wrong names and inputs don't compile", async () => {
  const { do: run, ask } = open(bank);
  // @ts-expect-error An input is missing.
  await open(counter).do.add();
  // @ts-expect-error The input has another type.
  await open(counter).do.add("1");
  // @ts-expect-error There is no such command.
  await run.steal();
  // @ts-expect-error Commands aren't queries.
  await ask.pay({ from: "ann", euros: 3 });
  // @ts-expect-error A field of the input is missing.
  await run.pay({ from: "ann" });
  // @ts-expect-error This command has no input.
  await run.reset(1);
  // @ts-expect-error Without queries there is nothing to ask.
  open(counter).ask.all;
});

test("commands that can't work don't compile", () => {
  const state = (): { byName: Map<string, number> } => ({ byName: new Map() });
  machine({
    state,
    commands: {
      // @ts-expect-error It would return the whole map, which grows with each call.
      set: (state, [name, n]: [string, number]) => state.byName.set(name, n),
    },
  });
  machine({
    state,
    commands: {
      // @ts-expect-error It would change the state at another time on each member.
      later: async (state, n: number) => {
        state.byName.set("n", n);
      },
    },
  });
  machine({
    state,
    commands: {
      // @ts-expect-error The state has no such field.
      wrong: (state) => state.byAge.size,
    },
  });
  // @ts-expect-error A number can't be changed in place.
  machine({ state: () => 0, commands: { add: (state, n: number) => state + n } });
});

const seats = machine({
  state: () => new Set<string>(),
  commands: {
    hold(held, seat: string, at) {
      held.add(seat);
      at.schedule(seat, { afterMs: 1, command: "expire", input: seat });
      // @ts-expect-error There is no such command.
      at.schedule(seat, { afterMs: 1, command: "expier" });
    },
    // @ts-expect-error A query isn't a command.
    count: (_held, _input, { schedule }) => schedule("key", { afterMs: 1, command: "size" }),
    expire: (held, seat: string) => held.delete(seat),
  },
  queries: { size: (held) => held.size },
});

test("timers name a command of their own version", () => {
  nextVersion(seats, {
    upgrade(held, _version, at) {
      for (const [key, timer] of at.timers()) at.schedule(key, timer);
      at.schedule("a1", { afterMs: 1, command: "free" });
      // @ts-expect-error No version has it.
      at.schedule("a1", { afterMs: 1, command: "release" });
      return held;
    },
    commands: { free: (held, seat: string) => held.delete(seat) },
  });
  const digits = { "~standard": { validate: (value: unknown) => ({ value: Number(value) }) } };
  machine({
    state: seats.state,
    inputs: { wait: digits },
    commands: {
      ...seats.commands,
      wait(_held, input, at) {
        const afterMs = Number(input);
        at.schedule("key", { afterMs, command: afterMs > 0 ? "expire" : "wait" });
        // @ts-expect-error One of the two doesn't exist.
        at.schedule("key", { afterMs, command: afterMs > 0 ? "expire" : "free" });
      },
    },
  });
});

test("computed names of timers, and functions that take any At, compile", () => {
  const later = (at: At, timer: TimerOptions): void => at.schedule("key", timer);
  const second = nextVersion(seats, {
    upgrade: (old) => old,
    commands: {
      hold: seats.commands.hold,
      again: (held, seat: string, at) => seats.commands.hold(held, seat, at),
      typed: (held, seat: string, at: At) => seats.commands.hold(held, seat, at),
      named(_held, command: string, at) {
        at.schedule("key", { afterMs: 1, command });
        at.schedule("key", { afterMs: 1, command: `expire${command}` });
        later(at, { afterMs: 1, command });
      },
    },
  });
  assert.equal(second.upgrade?.(new Set(["a1"]), 1).size, 1);
});

test("a machine and its next version may be generic in their items", () => {
  function queueOf<T>() {
    const first = machine({
      state: () => ({ items: [] as T[] }),
      commands: { pop: (state) => state.items.pop(), drain: (state) => state.items.splice(0) },
    });
    return nextVersion(first, { commands: { copy: (state): T[] => state.items.slice() } });
  }

  const copy: number[] = queueOf<number>().commands.copy({ items: [1] });

  assert.deepEqual(copy, [1]);
});

test("a timer may leave out only an input that its command doesn't need", () => {
  const second = nextVersion(bank, {
    commands: {
      later(_state, _input, at) {
        at.schedule("key", { afterMs: 1, command: "note" });
        at.schedule("key", { afterMs: 1, command: "stamp" });
        // @ts-expect-error This command needs an input.
        at.schedule("key", { afterMs: 1, command: "pay" });
      },
    },
  });
  assert.equal(second.version, 2);
});
