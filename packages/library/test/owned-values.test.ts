/**
 * The state owns its values, and has none that can't be stored (application-26, application-27).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ATOMIC_FORMAT, atOnce, machine, nextVersion, type Outcome } from "@holdfast/library";
import { type Any, freezeDeeply, Member, scripted } from "./lone-machine.ts";

class Account {
  euros = 100;
}

const FULL_HEAP = { heap: () => ({ usedBytes: 1e9, freeBytes: 0 }) };
const records = (length: number) => Array.from({ length }, (_, nth) => ({ nth }));

test("application-26 the state gets one copy of each new object, and keeps its own objects", () => {
  const constant = { list: [1], map: new Map(), when: new Date(5), bytes: Uint8Array.of(1) };
  const first = () => ({ user: {}, byId: new Map(), all: new Set(["a"]), line: [0, 0] });
  const { run, state } = scripted(first);
  const { user } = state;

  run((own) => {
    const order = { ...constant, user: own.user };
    own.byId.set(order, order).set("after", 1);
    own.all.add(order).add("b");
    own.line.push(order);
    own.line.shift();
    own.last = { order };
    assert.ok(own.all.has(order) && own.byId.get(order) === order && own.line[1] === order);
  });

  const [order] = state.byId.keys();
  for (const [name, value] of Object.entries(constant)) assert.notEqual(order[name], value);
  assert.deepEqual(order, { ...constant, user });
  assert.equal(order.user, user);
  const places = [state.byId.get(order), [...state.all][1], state.line[1], state.last.order];
  assert.deepEqual(
    [...new Set(places)].map((one) => one === order),
    [true],
  );
  assert.deepEqual([[...state.byId.keys()][1], [...state.all][2]], ["after", "b"]);
});

test("application-26 before format 8, records share a constant, as they did when the log was written", () => {
  const roles = ["member"];
  const { run, state } = scripted(() => [], ATOMIC_FORMAT);
  for (const name of ["ann", "bob"]) run((users) => users.push({ name, roles }));
  assert.ok(state[0].roles === roles && state[1].roles === roles);
});

const MISFITS: readonly [path: string, store: (state: Any) => unknown][] = [
  ['state.users.get("bob"): an Account', ({ users }) => users.set("bob", new Account())],
  ["state.list[0].file: a Buffer", ({ list }) => list.unshift({ file: Buffer.of(1) })],
  ['state.users.get("ann").greet: a function', ({ users }) => (users.get("ann").greet = () => {})],
  ["state.list[1][0]: a symbol", ({ list }) => list.push([Symbol()])],
  ["[...state.tags][0]: a Float64Array", ({ tags }) => tags.add(new Float64Array(1))],
  ["[...state.users.keys()][1]: a function", ({ users }) => users.set(() => 1, 1)],
  ["state.users: a Map with named properties", ({ users }) => (users.bob = 1)],
  ["state.list[0]: a property named by a symbol", ({ list }) => (list[0][Symbol()] = 1)],
  ["state.hidden: a getter", (state) => Object.defineProperty(state, "hidden", { value: 1 })],
  [
    "state.made.it: a getter",
    (state) =>
      (state.made = {
        get it() {
          return 1;
        },
      }),
  ],
  ["state.list[0]: an Account", ({ list }) => Object.setPrototypeOf(list[0], Account.prototype)],
  ["state.list[1].all: an object that refers", ({ list }) => list.push({ all: list })],
  ["state.list[0].root: an object that refers", (state) => (state.list[0].root = state)],
  [
    "state.made.self: an object that refers",
    (state) => {
      state.made = {};
      state.made.self = state.made;
    },
  ],
  // The command doesn't touch the list that leads back to Ann.
  [
    'state.users.get("ann").team.members[0]: an object that refers',
    ({ users, team }) => (users.get("ann").team = team),
  ],
];

function withUsers(): object {
  const ann = { euros: 1 };
  const rest = { list: [{}], tags: new Set(), runs: 0, many: records(20_000) };
  return { users: new Map([["ann", ann]]), team: { members: [ann] }, ...rest };
}

test("application-26 a value that can't be stored fails its command, with its path", () => {
  for (const options of [{}, FULL_HEAP]) {
    const { member, run } = scripted(withUsers, undefined, options);
    for (const [path, store] of MISFITS) {
      const failing = () =>
        run((state, at) => {
          state.runs += options === FULL_HEAP ? state.many.filter(Boolean).length : 1;
          at.schedule("later", { afterMs: 1, command: "run" });
          store(state);
        });
      assert.throws(
        failing,
        (error: Any) => error.code === "COMMAND_FAILED" && error.message.includes(path),
        path,
      );
    }
    assert.deepEqual([member.machine.state, member.machine.timers.size], [withUsers(), 0]);
  }
});

test("application-26 a value that the command has removed again fails nothing", () => {
  const { run, state } = scripted(() => ({ list: [{}, {}], kept: {} }));
  run((own) => {
    own.kept.first = new Account();
    own.kept.first = 1;
    own.list[1].account = new Account();
    own.list[1].self = own.list[1];
    own.list.pop();
  });
  assert.deepEqual(state, { list: [{}], kept: { first: 1 } });
});

test("application-26 replacing a record doesn't read the collections that it keeps", () => {
  let reads = 0;
  const ownKeys = () => {
    reads++;
    return [];
  };
  const watched = new Proxy({}, { ownKeys });
  const { run } = scripted(() => ({ shops: new Map([[1, { total: 0, orders: [watched] }]]) }));
  // After its first call of a command, a member looks at the beginning of the state.
  run(() => {});
  reads = 0;
  run(({ shops }) => void shops.set(1, { ...shops.get(1), total: 1 }));
  assert.equal(reads, 0);
});

test("formats-6 before format 8 such a value is stored, and is known until it is gone", () => {
  for (const [path, store] of MISFITS) {
    const { member, run } = scripted(withUsers, ATOMIC_FORMAT);
    const { current } = member.machine;
    run((state) => void store(state));
    atOnce(current.reviewFlaw());
    assert.ok(current.knownFlaw?.message.includes(path), `${path}: ${current.knownFlaw}`);
  }
  const { member, run } = scripted(withUsers, ATOMIC_FORMAT);
  const { current } = member.machine;
  run(({ list }) => list.push(Buffer.of(1)));
  run(({ list }) => void list.pop());
  // A command stores another one in a part that the search has passed.
  const search = current.reviewFlaw();
  search.next();
  run(({ list }) => list.push(Buffer.of(1)));
  atOnce(search);
  assert.notEqual(current.knownFlaw, undefined);
  run(({ list }) => void list.pop());
  atOnce(current.reviewFlaw());
  assert.equal(current.knownFlaw, undefined);
});

test("application-5 a result that can't be sent fails its command, but not that of a timer", () => {
  const results: Any = { "result.account": { account: new Account() }, "1 MiB": "x".repeat(2e6) };
  const count = (state: Any, name: string, at: Any) => {
    state.runs++;
    return name in results
      ? results[name]
      : at.schedule("it", { afterMs: 1, command: "count", input: "1 MiB" });
  };
  const declared = { state: () => ({ runs: 0 }), commands: { count }, onThrow: "stop" as const };
  const [atomic, loose] = [true, false].map((is) =>
    new Member(machine({ ...declared, atomic: is })).founded(),
  ) as Any;
  for (const name of Object.keys(results)) {
    assert.throws(() => atomic.do("count", name), {
      code: "COMMAND_FAILED",
      message: new RegExp(name),
    });
    assert.throws(() => loose.do("count", name), /was carried out/);
  }
  assert.deepEqual([atomic.machine.state.runs, loose.machine.state.runs], [0, 2]);

  atomic.do("count", "later");
  atomic.pass(1);
  assert.equal(atomic.machine.state.runs, 2);
});

test("application-26 a map that a command freezes is open again for the next one", () => {
  const { member, run, undo } = scripted(() => {
    const stock = new Map([["tea", { count: 1 }]]);
    return { stock, again: [stock] };
  });
  run((state) => void freezeDeeply({ ...state }));
  assert.deepEqual(
    run(({ stock, again }) => [stock.set("milk", {}).size, again[0].size]),
    [2, 2],
  );
  assert.equal(member.machine.current.flaw(), undefined);
  // It still counts as frozen, so immer doesn't read all its items in each command.
  assert.equal(
    run(({ stock }) => Object.isFrozen(stock)),
    true,
  );
  undo(({ stock }) => stock.set("milk", 1).get("tea").count++);
  assert.deepEqual(
    run(({ stock }) => stock),
    new Map<string, object>([
      ["tea", { count: 1 }],
      ["milk", {}],
    ]),
  );
});

test("application-26 a command that fails because it has frozen a map fails each time", () => {
  const { run } = scripted(() => new Map());
  for (let call = 0; call < 2; call++)
    assert.throws(() => run((stock) => freezeDeeply(stock).set(1, 1)), /frozen/);
});

test("formats-6 a value that upgrade has stored before format 8 is known too", () => {
  const v1 = machine({ state: () => ({}), commands: { touch: () => {} } });
  const upgrade = () => ({ ballast: "-".repeat(2e6), file: [Buffer.of(1)] });
  const member = new Member<Any, Any, Any>(nextVersion(v1, { state: () => ({}), upgrade } as Any));
  member.do("touch");
  assert.equal(member.founded(ATOMIC_FORMAT).machine.current.knownFlaw?.path, "state.file[0]");
});

test("application-26 the state gets a copy of what upgrade returns, at any size", () => {
  const settings = Object.freeze({ fee: 1 });
  const v1 = machine({ state: () => ({}), commands: { touch: () => {} } });
  const upgraded = (last: unknown) => {
    const upgrade = () => ({ ballast: "-".repeat(2e6), settings, again: settings, last });
    const member = new Member<Any, Any, Any>(
      nextVersion(v1, { state: () => ({}), upgrade } as Any),
    );
    member.do("touch");
    return member.founded();
  };

  const { state } = upgraded(null).machine;
  assert.ok(state.settings !== settings && state.settings === state.again);

  const failed = upgraded(new Account());
  assert.deepEqual([failed.machine.running, failed.machine.state], [1, {}]);
  assert.match(`${failed.events[0]?.text}`, /state\.last: an Account/);
});

test("application-10 results and timers are compared whichever of their objects are identical", () => {
  const seen = (isShared: boolean, atomic: boolean, format?: number) => {
    const roles = ["member"];
    const both = (_state: object, _input: unknown, at: Any) => {
      const value = [{ roles }, { roles: isShared ? roles : [...roles] }];
      at.schedule("it", { afterMs: 1, command: "both", input: value });
      return value;
    };
    const compared: unknown[] = [];
    const onOutcome = (_name: string, outcome: Outcome) =>
      compared.push([...(outcome as Any).compared]);
    const member = new Member(machine({ atomic, state: () => ({}), commands: { both } }), false, {
      onOutcome,
    });
    const [one, other] = member.founded(format).do("both") as Any;
    assert.equal(one.roles === other.roles, isShared);
    const { timers } = member.machine;
    assert.equal(new (timers.constructor as Any)(timers.all()).digest, timers.digest);
    return [compared, timers.digest];
  };
  for (const atomic of [true, false]) assert.deepEqual(seen(true, atomic), seen(false, atomic));
  // Members of 0.11 hash the bytes.
  assert.notDeepEqual(seen(true, true, ATOMIC_FORMAT), seen(false, true, ATOMIC_FORMAT));
});

test("application-27 a command runs without the journal only if that would exhaust the heap", () => {
  for (const [freeBytes, expected] of [
    [1e9, 1],
    [1e6, 2],
  ] as const) {
    let runs = 0;
    const heap = () => ({ usedBytes: 1e9, freeBytes });
    const sum = (state: Any, input: Any, at: Any) => {
      runs++;
      state.total += input.list.push(at.random(), Math.random(), at.uuid());
      at.schedule(`timer ${state.total}`, { afterMs: 1, command: "sum" });
      try {
        for (const { nth } of state.all) state.total += nth;
      } catch {
        state.total = -1;
      }
      return [state.total, input.list];
    };
    const declared = machine({
      state: () => ({ all: records(100_000), total: 0 }),
      commands: { sum },
    });
    const member = new Member(declared, false, { heap }).founded();

    const result = member.do("sum", { list: [] });

    assert.equal(runs, expected);
    const roomy = new Member(declared).founded();
    assert.deepEqual(result, roomy.do("sum", { list: [] }));
    assert.deepEqual(member.machine.timers.all(), roomy.machine.timers.all());
  }
});
