/** A user's machine, as the replica runs it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ApplicationMachine,
  type At,
  encodeCall,
  type Machine,
  machine,
  nextVersion,
  Refused,
  readAnswer,
} from "@holdfast/library";
import { z } from "zod";
import { fractionOf, wordsAt } from "../src/machine/random.ts";
import { DATE, Member } from "./lone-machine.ts";

interface Item {
  id: number;
  text: string;
  tags?: unknown;
}

const list = machine({
  state: () => ({ items: [] as Item[], last: 0 }),
  commands: {
    add(state, text: string, at) {
      if (text === "") throw new Refused("An item needs a text");
      const item = { id: at.index, text };
      state.items.push(item);
      state.last = at.date;
      return item;
    },
    clear(state) {
      state.items.length = 0;
    },
    draw: (_state, _, at) => [at.index, at.date, at.version, at.random(), at.random()],
    tag(state, tag: unknown) {
      const [item] = state.items;
      if (item !== undefined) item.tags = tag === "function" ? () => 0 : tag;
      return item?.tags;
    },
    fail() {
      throw new TypeError("x is undefined");
    },
    half(state) {
      state.last = -1;
      throw new Refused("Too late");
    },
    big: (state) => "x".repeat(state.last),
  },
  queries: {
    all: (state) => state.items,
    sorted: (state) => state.items.sort((a, b) => a.text.localeCompare(b.text)),
    find(state, id: number) {
      const found = state.items.find((item) => item.id === id);
      if (found === undefined) throw new Refused(`There is no item ${id}`);
      return found;
    },
  },
});

async function* stream(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

test("a command changes the state in place; callers get copies of results and answers", () => {
  const member = new Member(list);
  const item = member.do("add", "milk") as Item;
  assert.deepEqual(item, { id: 1, text: "milk" });
  item.text = "changed";
  const all = member.ask("all") as Item[];
  all.pop();
  assert.deepEqual(member.ask("all"), [{ id: 1, text: "milk" }]);
  assert.equal(member.do("clear"), undefined);
  assert.deepEqual(member.ask("all"), []);
});

test("a refusal is an answer, for commands and queries", () => {
  const member = new Member(list);
  const refusal = { code: "REFUSED", statusCode: 409 };
  assert.throws(() => member.do("add", ""), { ...refusal, message: "An item needs a text" });
  assert.throws(() => member.ask("find", 5), { ...refusal, message: "There is no item 5" });
  assert.deepEqual(member.machine.state, { items: [], last: 0 });
});

test("index, date, version and random numbers are the same on every member", () => {
  const draws = [new Member(list), new Member(list)].map((member) => [
    member.do("draw", undefined, 1),
    member.do("draw"),
  ]);
  assert.deepEqual(draws[0], draws[1]);
  const [first, second] = draws[0] as [number[], number[]];
  assert.deepEqual(first.slice(0, 3), [1, DATE, 1]);
  const numbers = [...first.slice(3), ...second.slice(3)];
  assert.equal(new Set(numbers).size, 4);
  for (const number of numbers) assert.ok(number >= 0 && number < 1, `${number}`);
});

test("no two commands draw the same, and ids are UUIDs", () => {
  const ids = machine({
    state: () => ({}),
    commands: { id: (_state, _, at) => at.uuid(), draw: (_state, _, at) => at.random() },
  });
  const member = new Member(ids).agreed();
  // They are part of the stored data, so they must never change.
  assert.deepEqual(
    [member.do("id"), member.do("draw")],
    ["6258e099-5999-4037-b8ab-77afaba15acf", 0.48409068934331523],
  );
  assert.match(
    String(member.do("id")),
    /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/,
  );
  // With 32 bits of state, about five of these would repeat.
  const seen = new Set<number>();
  for (let index = 1; index <= 200_000; index++)
    seen.add(fractionOf(wordsAt(index, DATE + (index >> 3), 0)));
  assert.equal(seen.size, 200_000);
});

test("random numbers are spread evenly", () => {
  const counts = new Map<number, number>();
  const member = new Member(list).agreed();
  for (let nth = 0; nth < 5000; nth++) {
    const [, , , one = 0, other = 0] = member.do("draw") as number[];
    for (const number of [one, other]) {
      const tenth = Math.floor(number * 10);
      counts.set(tenth, (counts.get(tenth) ?? 0) + 1);
    }
  }
  assert.equal(counts.size, 10);
  for (const [tenth, count] of counts) assert.ok(count > 850 && count < 1150, `${tenth}: ${count}`);
});

test("application-1 whatever a command throws fails its call, and what it changed stays", () => {
  const thrown: unknown[] = [new TypeError("x"), "text", null, Object.create(null), Symbol("s")];
  const member = new Member(
    machine({
      state: () => ({ tries: 0 }),
      commands: {
        fail(state) {
          throw thrown[state.tries++];
        },
        wait: () => Promise.reject(new Error("x")) as never,
        recurse: function again(): number {
          return again() + 1;
        },
      },
    }),
  );
  const failed = { name: "CommandFailed", code: "COMMAND_FAILED", statusCode: 500 };
  assert.throws(() => member.do("fail"), { ...failed, message: 'Command "fail" failed: x' });
  for (const _ of thrown.slice(1)) assert.throws(() => member.do("fail"), failed);
  assert.throws(() => member.do("wait"), { ...failed, message: /It returned a promise/ });
  assert.throws(() => member.do("recurse"), { ...failed, command: "recurse" });
  assert.equal(member.machine.state.tries, thrown.length);
  assert.deepEqual(
    member.events.slice(0, 5).map((event) => event.thrown),
    thrown,
  );
});

test("with onThrow stop, it stops the node, and names the command", () => {
  const member = new Member({ ...list, onThrow: "stop" });
  assert.throws(() => member.do("fail"), /^Error: Command "fail": x is undefined$/);
});

test("a subclass of Refused is a refusal, with its name, code and plain fields", () => {
  class SeatTaken extends Refused {
    override readonly name = "SeatTaken";
    override readonly code = "SEAT_TAKEN";
    readonly free = new Set(["A2"]);
    readonly retry = () => {};
  }
  const hold = () => {
    throw new SeatTaken("A1 is taken");
  };
  const member = new Member({ state: () => ({}), commands: { hold }, queries: { hold } });
  for (const call of [() => member.do("hold"), () => member.ask("hold")]) {
    assert.throws(call, (error: Refused) => {
      const fields = {
        name: "SeatTaken",
        code: "SEAT_TAKEN",
        statusCode: 409,
        free: new Set(["A2"]),
      };
      assert.deepEqual({ ...error }, fields);
      return error instanceof Refused && error.message === "A1 is taken";
    });
  }
});

test("names from inputs can't change built-ins, also if they come from a snapshot", async () => {
  const tables = machine({
    state: () => ({ users: {}, rows: [], current: "" }),
    commands: {
      choose(state, name: string) {
        state.current = name.toLowerCase();
      },
      set(state, [table, name = state.current, key]: string[]) {
        Object(state)[String(table)][name][String(key)] = 5;
      },
    },
  });
  const polluted = /It wrote to Object\.prototype or another built-in/;
  for (const [table, name, key] of [
    ["users", "__proto__", "euros"],
    ["users", "__proto__", "toString"],
    ["users", "constructor", "keys"],
    ["users", "hasOwnProperty", "call"],
    ["rows", "__proto__", "push"],
    ["rows", "constructor", "isArray"],
  ] as const) {
    const reached = Object(tables.state())[table][name];
    const before = reached[key];
    assert.throws(() => new Member(tables).do("set", [table, name, key]), polluted);
    assert.equal(reached[key], before);
  }
  const [member, restored] = [new Member(tables), new Member(tables)];
  member.do("choose", "Constructor");
  await restored.restore(member);
  for (const one of [member, restored]) {
    assert.throws(() => one.do("set", ["users", undefined, "values"]), polluted);
  }
});

test("what a name finds in an array can be stored, and the deepest input can be asked for", async () => {
  const notes = machine({
    state: () => ({ found: [] as unknown[], notes: [] as unknown[] }),
    commands: {
      find: ({ found }, name: string) => found.push(Reflect.get([], name)),
      note: (state, note: unknown) => state.notes.push({ note }),
    },
    queries: { notes: (state) => ({ all: state.notes }) },
  });
  const [member, restored] = [new Member(notes).agreed(), new Member(notes)];
  for (const name of ["__proto__", "constructor", "push"]) member.do("find", name);
  const nested = (depth: number) => JSON.parse("[".repeat(depth) + "]".repeat(depth));
  assert.throws(() => member.do("note", nested(501)), { name: "ValueError", statusCode: 400 });
  member.do("note", nested(499));
  await restored.restore(member);
  assert.deepEqual(restored.machine.state.found, [Array.prototype, Array, [].push]);
  assert.deepEqual(restored.ask("notes"), { all: [{ note: nested(499) }] });
});

test("application-7 a value that can't be stored is reported with its path, and stops nothing", () => {
  const member = new Member(list);
  member.do("add", "milk");
  assert.throws(() => member.do("tag", "function"), { code: "HOLDFAST_VALUE", path: "result" });
  assert.match(member.events[0]?.text ?? "", /state\.items\[0\]\.tags: a function can't be stored/);
  assert.doesNotThrow(() => member.do("draw"));
  const initial = { state: () => ({ at: Symbol("x") }), commands: {} };
  assert.throws(() => new Member(initial), { code: "HOLDFAST_VALUE", path: "state.at" });
});

test("an input that can't be sent is refused at the call, with its path", () => {
  const call = { name: "add", input: { users: [{ onClick: () => 0 }] }, date: 0, version: 1 };
  assert.throws(() => encodeCall(call), {
    code: "HOLDFAST_VALUE",
    message: "input.users[0].onClick: a function can't be sent; send plain data",
  });
  assert.throws(() => encodeCall({ ...call, input: () => 0 }), {
    path: "input",
  });
});

test("a result that can't be returned is an error for its caller only", () => {
  const member = new Member({
    state: () => ({ count: 0 }),
    commands: { add: (state: { count: number }) => [++state.count, { next: () => 0 }] },
  });
  assert.throws(() => member.do("add"), {
    code: "HOLDFAST_VALUE",
    message:
      "result[1].next: a function can't be returned; return plain data (the command was carried out)",
  });
  assert.equal(member.machine.state.count, 1);
});

test("a result of more than 1 MiB is refused, as every member would have to encode it", () => {
  const member = new Member(list);
  member.machine.state.last = 1 << 19;
  assert.equal(member.do("big"), "x".repeat(1 << 19));
  member.machine.state.last = 1 << 20;
  assert.throws(() => member.do("big"), /^ValueError: result: more than 1 MiB can't be returned/);
});

test("bytes that are not a call change nothing and stop nothing", () => {
  const { machine: one } = new Member(list);
  const valid = encodeCall({ name: "add", input: "x", date: DATE, version: 1 });
  const at = { index: 1, term: 1, time: 0 };
  for (const bytes of [new Uint8Array(), valid.subarray(0, 9), Uint8Array.of(0x81, 11, 0)]) {
    assert.throws(() => readAnswer(one.apply(bytes, at)), /Refused: The command can't be read/);
  }
  assert.deepEqual(one.state, { items: [], last: 0 });
});

test("names that every object has are not commands", () => {
  const { machine: one } = new Member(list);
  for (const name of ["constructor", "__proto__", "toString"]) {
    assert.throws(() => new Member(list).agreed().do(name as "add"), { reason: "unknown-name" });
    assert.throws(() => one.ask(name, "x"), { code: "NOT_DONE", reason: "unknown-name" });
  }
});

test("a query that changes the state fails, and the member keeps its state", () => {
  const member = new Member(list);
  member.do("add", "b");
  assert.deepEqual(member.ask("sorted"), [{ id: 1, text: "b" }]);
  member.do("add", "a");
  const before = structuredClone(member.machine.state);
  for (let call = 1; call <= 3; call++) {
    assert.throws(
      () => member.ask("sorted"),
      /^Error: Query "sorted" changes the state: let it work/,
    );
    assert.deepEqual(member.machine.state, before);
  }
  assert.deepEqual(member.do("add", "c"), { id: 3, text: "c" });
});

test("a query that changes the state and then refuses fails, too", () => {
  const { machine: one } = new Member(
    machine({
      state: () => ({ asked: 0 }),
      commands: {},
      queries: {
        answer(state) {
          state.asked++;
          throw new Refused("there is none");
        },
      },
    }),
  );
  assert.throws(() => one.ask("answer", undefined), /^Error: Query "answer" changes the state/);
  assert.deepEqual(one.state, { asked: 0 });
});

test("a checked machine finds refused commands that change a state without rollback", () => {
  const member = new Member({ ...list, atomic: false }, true);
  member.do("add", "b");
  assert.throws(() => member.do("add", ""), { code: "REFUSED" });
  assert.throws(() => member.do("half"), /Command "half" refused, but had changed the state/);
  assert.throws(() => member.do("fail"), /Command "fail": x is undefined/);
  assert.throws(() => member.do("tag", "function"), /Command "tag": state.*can't be stored/);
  const late = (state: { n: number }, input: { n: number }) => state.n++ + input.n;
  const other = new Member({ state: () => ({ n: 0 }), commands: { late }, atomic: false }, true);
  assert.throws(() => other.do("late", null), /Command "late" threw .* but had changed the state/);
  const remind = (_state: object, _input: unknown, at: At) => {
    at.schedule("key", { afterMs: 5, command: "remind" });
    throw new Refused("No");
  };
  const timed = new Member(
    { state: () => ({}), commands: { remind }, atomic: false },
    true,
  ).agreed();
  assert.throws(() => timed.do("remind"), /Command "remind" refused, but had changed the state/);
});

test("a snapshot restores everything, also an object that is referenced twice", async () => {
  const pair = machine({
    state: () => ({ byId: new Map<number, Item>(), order: [] as Item[], at: new Date(0), n: 1n }),
    commands: {
      add(state, text: string, at) {
        const item = { id: at.index, text };
        state.byId.set(at.index, item);
        state.order.push(item);
        state.at = new Date(at.date);
      },
      rename(state, { id, text }: { id: number; text: string }) {
        const item = state.byId.get(id);
        if (item !== undefined) item.text = text;
      },
    },
  });
  const [one, other] = [new Member(pair), new Member(pair)];
  one.do("add", "milk");
  const chunks = [...(one.machine.snapshot(() => {}) as Iterable<Uint8Array>)];
  await other.machine.restore(stream(chunks), { index: 1, term: 1, time: 0 }, 1);
  for (const member of [one, other]) member.do("rename", { id: 1, text: "oat milk" });
  assert.deepEqual(other.machine.state, one.machine.state);
  assert.equal(other.machine.state.order[0]?.text, "oat milk");
});

test("a command that this node doesn't know is never ignored", () => {
  const commands = { add: (state: { n: number }, n: number) => (state.n += n) };
  const old = new Member({ state: () => ({ n: 0 }), commands });
  old.do("add", 0);
  const at = { index: 2, term: 1, time: 0 };
  const cases = [
    [{ name: "twice", version: 1 }, "but the machine of this member has no such command"],
    [{ name: "add", version: 2 }, "but the machine of this member has version 1"],
  ] as const;
  for (const [call, message] of cases) {
    const bytes = encodeCall({ ...call, input: 1, date: DATE });
    assert.throws(() => old.machine.apply(bytes, at), {
      code: "MACHINE_VERSION",
      message: new RegExp(`^Command "${call.name}" .* ${message}: start this member with`),
    });
  }
  assert.deepEqual(old.machine.state, { n: 0 });
});

test("after a placeholder, upgrade converts a state as it loads; without it the state stays", async () => {
  const commands = {};
  const old = new Member({ state: () => ({ users: ["ann"] }), commands });
  const chunks = [...(old.machine.snapshot(() => {}) as Iterable<Uint8Array>)];
  const seen: number[] = [];
  const upgrade = (old: object, version: number) => {
    const before = old as { users: string[] };
    seen.push(version);
    return { users: new Map(before.users.map((name) => [name, 1])) };
  };
  const placeholder = machine({ state: () => ({}), commands });
  const state = () => ({ users: new Map([["bob", 1]]) });
  const later = new Member(nextVersion(placeholder, { version: 3, state, upgrade }));
  const at = { index: 5, term: 1, time: 0 };
  await later.machine.restore(stream(chunks), at, 1);
  assert.deepEqual(later.machine.state, { users: new Map([["ann", 1]]) });
  const now = [...(later.machine.snapshot(() => {}) as Iterable<Uint8Array>)];
  await later.machine.restore(stream(now), at, 3);
  assert.deepEqual([later.machine.state, seen], [{ users: new Map([["ann", 1]]) }, [1]]);

  const same = new Member({ version: 2, state: () => ({ users: [""] }), commands });
  await same.machine.restore(stream(chunks), at, 1);
  assert.deepEqual(same.machine.state, { users: ["ann"] });
});

test("a machine with its own snapshot may hold anything, and learns the version to read", async () => {
  class Total {
    n: number;
    constructor(n: number) {
      this.n = n;
    }
  }
  const own = machine({
    version: 2,
    state: () => new Total(0),
    commands: { add: (state, n: number) => (state.n += n) },
    snapshot(state, resume) {
      resume();
      return [Uint8Array.of(state.n)];
    },
    async restore(chunks, version) {
      for await (const [n = 0] of chunks) return new Total(n * version);
      return new Total(0);
    },
  });
  const member = new Member(own, true);
  assert.equal(member.do("add", 5), 5);
  let isResumed = false;
  const chunks = member.machine.snapshot(() => {
    isResumed = true;
  });
  await member.machine.restore(
    stream(chunks as Iterable<Uint8Array>),
    { index: 1, term: 1, time: 0 },
    1,
  );
  assert.deepEqual([isResumed, member.machine.state], [true, new Total(5)]);
});

test("mistakes in the declaration are reported with the field", () => {
  const state = () => ({});
  const mistakes: readonly (readonly [object, RegExp])[] = [
    [{ commands: {} }, /machine\.state: must be a function, got undefined/],
    [{ state }, /machine\.commands: must be an object with functions/],
    [{ state, commands: { add: 5 } }, /machine\.commands\.add: must be a function, got 5/],
    [{ state, commands: { add: async () => {} } }, /machine\.commands\.add: can't be async/],
    [{ state, commands: {}, queries: { all: async () => {} } }, /machine\.queries\.all: can't be/],
    [{ state, commands: {}, snapshot: () => [] }, /machine\.restore: is needed/],
    // A snapshot of version 0 would count as one without a state.
    [{ state, commands: {}, version: 0 }, /machine\.version: .* 1 or more, got 0/],
    [{ state, commands: {}, querys: {} }, /querys: unknown option/],
    [{ state, commands: {}, onThrow: "exit" }, /machine\.onThrow: must be "fail" or "stop"/],
    [{ state, commands: { add() {} }, inputs: { add: {} } }, /inputs\.add: must be a Standard/],
    [{ state, commands: {}, previous: { state, commands: {} } }, /previous: .* from nextVersion/],
    [{ state, commands: {}, version: 2, upgrade: state }, /upgrade: .* from nextVersion/],
    [{ state: () => undefined, commands: {} }, /machine\.state: must return an object/],
    [{ state: () => 0, commands: {} }, /machine\.state: must return an object.*, got 0/],
  ];
  for (const [declared, message] of mistakes) {
    const make = () => new ApplicationMachine(declared as Machine<object, object, object>);
    assert.throws(make, { code: "RAFT_CONFIG", message });
  }
});

test("a call that an upgrade overtakes runs only if the new validator agrees with the old one", () => {
  const echo = (_state: object, input: unknown) => input;
  const commands = { pay: echo, tip: echo };
  const previous = { state: () => ({}), inputs: { pay: z.number(), tip: z.number() }, commands };
  const inputs = { pay: z.object({ cents: z.number() }), tip: z.number() };
  const member = new Member(nextVersion(previous, { inputs })).agreed();
  assert.throws(() => member.do("pay", 5, 1), { name: "NotDone", message: /was upgraded/ });
  assert.deepEqual([member.do("tip", 5, 1), member.do("pay", { cents: 5 }, 2)], [5, { cents: 5 }]);
});
