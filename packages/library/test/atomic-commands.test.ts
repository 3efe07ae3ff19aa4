/** A command that throws or refuses changes nothing (application-24). */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { inspect, isDeepStrictEqual } from "node:util";
import {
  ATOMIC_FORMAT,
  decodeChunks,
  encodeChunks,
  machine,
  nextVersion,
  Refused,
} from "@holdfast/library";
import { type Any, DATE, Member, scripted } from "./lone-machine.ts";

const shop = machine({
  state: () => ({ free: ["1A", "1B"], euros: 0 }),
  commands: {
    book(state, euros: number) {
      const seat = state.free.pop();
      state.euros += euros;
      if (euros < 10) throw new Refused("A seat costs 10 euros");
      if (euros > 10) throw new TypeError("No change");
      return seat;
    },
  },
});

test("a command that throws or refuses leaves the state as it was", () => {
  const member = new Member(shop).founded();

  assert.throws(() => member.do("book", 5), Refused);
  assert.throws(() => member.do("book", 20), { code: "COMMAND_FAILED" });

  assert.equal(member.do("book", 10), "1B");
  assert.deepEqual(member.machine.state, { free: ["1A"], euros: 10 });
});

test("with atomic: false or its own snapshot, a machine keeps the changes of a failed command", () => {
  const encoding = { snapshot: (state: object) => encodeChunks(state), restore: decodeChunks };
  for (const option of [{ atomic: false }, encoding]) {
    const member = new Member({ ...shop, ...option } as typeof shop).founded();
    assert.throws(() => member.do("book", 5), Refused);
    assert.deepEqual(member.machine.state, { free: ["1A"], euros: 5 });
    assert.equal(member.machine.isAtomic, false);
  }
  assert.throws(
    () => new Member({ ...shop, ...encoding, atomic: true } as never),
    /machine.atomic/,
  );
  assert.throws(() => new Member({ ...shop, atomic: "no" } as never), /must be true or false/);
});

test("a version that already runs keeps its behavior, and the next one is atomic", () => {
  const rules = { format: ATOMIC_FORMAT, isAtomic: true as const, date: DATE };
  const commands = new Set(["book"]);
  for (const hasLedger of [true, false]) {
    const member = new Member(nextVersion(shop, {}));
    if (hasLedger) member.machine.agree({ version: 1, commands, format: 6 }, member.next());
    member.do("book", 10);
    member.machine.agree({ version: 1, commands, ...rules }, member.next());
    assert.throws(() => member.do("book", 1), Refused);
    assert.deepEqual(member.machine.state, { free: [], euros: 11 });

    member.machine.agree({ version: 2, commands, ...rules }, member.next());
    assert.throws(() => member.do("book", 1, 2), Refused);
    assert.deepEqual(member.machine.state, { free: [], euros: 11 });
  }
});

test("the ledger decides, so a member that sets atomic without a version stays like the others", () => {
  const member = new Member({ ...shop, atomic: false });
  const entry = { ...member.machine.release, format: ATOMIC_FORMAT, isAtomic: true as const };
  member.machine.agree(entry, member.next());

  for (const euros of [1, 2]) assert.throws(() => member.do("book", euros), Refused);

  assert.equal(member.machine.state.euros, 0);
  const [warning, ...more] = member.events.map(({ text }) => text);
  assert.match(`${warning}`, /^ignores atomic: false, .* pass it to nextVersion$/);
  assert.deepEqual(more, []);
});

test("a failed command neither sets nor cancels a timer, but sees its own changes to them", () => {
  const { member, run, undo } = scripted(() => ({}));
  const timer = (afterMs: number) => ({ afterMs, command: "run" });
  run((_state, at) => ["a", "b"].map((key) => at.schedule(key, timer(100))));
  const before = member.machine.timers.all();

  undo((_state, at) => {
    at.schedule("a", timer(5));
    at.schedule("c", timer(5));
    assert.deepEqual(["b", "b", "c", "d"].map(at.cancel), [true, false, true, false]);
  });

  assert.deepEqual(member.machine.timers.all(), before);
});

test("in format 7, a timer that has set its own key goes on after its command fails", () => {
  const member = new Member(
    machine({
      state: () => ({ ticks: 0 }),
      commands: {
        tick(state, _input: undefined, at) {
          state.ticks++;
          at.schedule("tick", { afterMs: 10, command: "tick" });
          if (at.time !== 10) return;
          at.schedule("other", { afterMs: 1, command: "tick" });
          throw new Error("A bad moment");
        },
      },
    }),
  ).founded(ATOMIC_FORMAT);
  member.do("tick");

  for (let nth = 0; nth < 3; nth++) member.pass(10);

  assert.equal(member.machine.state.ticks, 3);
  assert.equal(member.machine.timers.size, 1);
});

test("a queue's head returns to the front, also after many commands have deleted from it", () => {
  const keys = Array.from({ length: 200 }, (_, nth) => `job ${nth}`);
  const { run, undo, state } = scripted(() => ({ queue: new Set(keys) }));
  const rotate = ({ queue }: Any): void => {
    const [head] = queue;
    queue.delete(head);
    queue.add(head);
  };
  for (let round = 0; round < 1000; round++) {
    run(rotate);
    keys.push(keys.shift() as string);
    if (round % 7 === 0) undo(rotate);
  }
  assert.deepEqual([...state.queue], keys);
});

test("built-in functions take the objects of the state as if there were no journal", () => {
  const first = () => ({
    users: new Map([["ann", { tags: new Set(["a"]), seen: [new Date(1)] }]]),
  });
  const { run } = scripted(first);
  const seen = (state: Any): unknown[] => [
    isDeepStrictEqual(state, first()),
    structuredClone(state),
    JSON.stringify(state.users.get("ann")),
    inspect(state, { depth: 9 }),
    Array.isArray(state.users.get("ann").seen),
    Object.prototype.toString.call(state.users.get("ann").seen),
  ];
  assert.deepEqual(run(seen), seen(first()));
});

test("frozen objects can be stored, and what is in them can be changed and undone", () => {
  const { run, undo, state } = scripted(() => ({ user: { age: 1 } }));
  run((own) => {
    own.list = Object.freeze([own.user]);
    own.map = Object.freeze(new Map([["user", own.user]]));
    assert.throws(() => Object.freeze(own.user).age++, TypeError);
  });
  assert.equal(state.list[0], state.user);

  undo((own) => {
    own.list[0].age++;
    own.map.get("user").age++;
    own.map.set("more", own.user);
    assert.deepEqual([own.user.age, own.map.size], [3, 2]);
  });

  assert.deepEqual([state.user, [...state.map.keys()]], [{ age: 1 }, ["user"]]);
});

test("an object that is frozen after it was stored keeps no proxy, and is thawed everywhere", () => {
  const first = () => ({ user: {}, byId: new Map(), all: new Set(), list: [] });
  const { run, state } = scripted(first);
  run((own) => {
    const order = { user: own.user };
    own.byId.set(1, order);
    own.all.add(order);
    own.list.push(order, { order });
    own.last = order;
    Object.freeze(order);
  });

  const [order, wrapper] = state.list;
  assert.equal(order.user, state.user);
  assert.equal(Object.isFrozen(order), false);
  assert.equal(
    new Set([order, state.byId.get(1), ...state.all, wrapper.order, state.last]).size,
    1,
  );
});

test("a frozen constant that upgrade has stored can be changed, as after a snapshot", () => {
  const settings = Object.freeze({ fee: 1 });
  const v1 = machine({ state: () => ({}), commands: { touch: () => {} } });
  const commands = { raise: (state: Any) => ++state.settings.fee };
  const member = new Member<Any, Any, Any>(
    nextVersion(v1, { upgrade: () => ({ settings }), commands }),
  );
  member.do("touch");
  assert.equal(member.founded().do("raise", undefined, 2), 2);
});

test("names from inputs reach what they would without the journal, and are undone", () => {
  const { member, run, undo, state } = scripted(() => ({ users: {}, list: [1] }));
  const byNames = (own: Any): void => {
    for (const name of ["__proto__", "constructor"]) own.users[name] = { admin: true };
    for (const name of ["push", "sort"])
      own.found = { direct: own.list[name], all: [own.list[name]] };
  };

  undo(byNames);
  assert.deepEqual({ ...state }, { users: {}, list: [1] });

  run(byNames);
  assert.deepEqual([state.users.admin, state.found.direct], [true, Array.prototype.sort]);
  assert.equal(member.machine.current.flaw(), undefined);
});

test("before format 8, a result that can't be read is reported, and its command is done", () => {
  const { run, state } = scripted(() => ({ runs: 0 }), ATOMIC_FORMAT);
  const endless = (): object => ({
    get next() {
      return endless();
    },
  });
  for (const odd of [new Proxy(new Map(), {}), endless()]) {
    assert.throws(() => run((own) => [own.runs++, odd]), /result\[1\].*was carried out/);
  }
  assert.equal(state.runs, 2);
});

test("many items can be spliced in and out, and undone", () => {
  const many = Array.from({ length: 50_000 }, (_, nth) => nth);
  const { undo, state } = scripted(() => ({ list: [-1, -2] }));
  undo(({ list }) => {
    list.unshift(...many);
    assert.deepEqual(list.splice(1, 49_999).length, 49_999);
    assert.deepEqual([...list], [0, -1, -2]);
  });
  assert.deepEqual(state.list, [-1, -2]);
});

test("the journal has a method of its own for each method of this runtime's maps and sets", () => {
  const { run, state } = scripted(() => ({ map: new Map(), set: new Set([{}]) }));
  run(({ map, set }) => map.size + set.size);
  for (const collection of [state.map, state.set]) {
    const names = Reflect.ownKeys(Object.getPrototypeOf(collection));
    const missing = names.filter((name) => !Object.hasOwn(collection, name));
    assert.deepEqual(new Set(missing), new Set(["constructor", "size", Symbol.toStringTag]));
  }
});

test("a command that takes over 100 ms gets the advice atomic: false only for a large journal", () => {
  let now = 0;
  const records = Array.from({ length: 10_000 }, () => ({ count: 0 }));
  const { member, run } = scripted(() => ({ records }), undefined, { now: () => now });
  const scan = (ms: number, length: number) =>
    run((state) => {
      now += ms;
      for (const record of state.records.slice(0, length)) record.count++;
    });

  scan(5000, 100);
  scan(100, 10_000);
  assert.equal(member.events.length, 0);

  scan(101, 10_000);
  assert.match(`${member.events[0]?.text}`, /^needed 101 ms for command "run".* atomic: false$/);
});

test("only a set with objects gets an iterator of ours, which V8 punishes in the whole process", () => {
  const loaded = `
    import { scripted } from ${JSON.stringify(new URL("lone-machine.js", import.meta.url))};
    const first = () => ({ set: new Set([1]), map: new Map([[1, {}]]), list: [{}], at: new Date(0) });
    const { run, ask, undo } = scripted(first);
    const read = ({ set, map, list, at }) => [[...set], [...map], [...list], list.map(String), +at];`;
  const flat = `
    run((state) => [read(state), state.set.add("text"), state.list.push(new Set([2]))]);
    undo((state) => [state.set.delete(1), state.map.clear(), state.list.sort()]);
    ask(read);`;
  const flags = ["--trace-protector-invalidation", "--input-type=module", "--eval"];
  const lines = (source: string) =>
    execFileSync(process.execPath, [...flags, source], { encoding: "utf8" })
      .split("\n")
      .filter((line) => line.includes("protector"));

  assert.deepEqual(lines(loaded + flat), lines(loaded));
  assert.match(lines(`${loaded} run(({ set }) => set.add({}));`).join(), /SetIteratorLookupChain/);
});

test("the objects in a set are watched, also if it had none when it was first used", () => {
  const { run, undo, state } = scripted(() => ({ set: new Set([1]) }));
  run(({ set }) => set.size);
  run(({ set }) => void set.add({ count: 0 }));
  undo(({ set }) => [...set][1].count++);
  assert.deepEqual([...state.set], [1, { count: 0 }]);
});
