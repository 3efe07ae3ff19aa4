/** A query that tries to change the state fails, and scans don't pay for that (application-7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { types } from "node:util";
import { machine } from "@holdfast/library";
import { type Any, freezeDeeply, Member, scripted } from "./lone-machine.ts";

const CHANGES = /changes the state: let it work on a copy/;
const records = (length: number) => Array.from({ length }, (_, nth) => ({ nth }));

test("a sort is found however often the query has been harmless before", () => {
  for (const atomic of [true, false]) {
    const member = new Member(
      machine({
        atomic,
        state: () => ({ line: [] as string[] }),
        commands: { join: ({ line }, name: string) => line.push(name) },
        queries: { names: ({ line }) => line.sort() },
      }),
    ).founded();
    member.do("join", "Zoe");
    for (let poll = 0; poll < 200; poll++) assert.deepEqual(member.ask("names"), ["Zoe"]);
    member.do("join", "Ann");

    assert.throws(() => member.ask("names"), CHANGES);

    assert.deepEqual(member.machine.state.line, ["Zoe", "Ann"]);
  }
});

test("a query fails even if it catches the error, or changes only a date, bytes or a map's property", () => {
  const first = () => ({ count: 0, since: new Date(5), bytes: Uint8Array.of(1), map: new Map() });
  const { ask, state } = scripted(first);
  const queries = [
    (own: Any) => assert.throws(() => own.count++),
    (own: Any) => own.since.setUTCHours(3),
    (own: Any) => own.bytes.fill(2),
    (own: Any) => Object.assign(own.map, { key: 1 }).size,
  ];
  for (const query of queries) {
    assert.throws(() => ask(query), CHANGES);
    assert.deepEqual(state, first());
  }
});

test("a sort of any size is found, at each call", () => {
  const { ask, state } = scripted(() => records(60_000));
  for (let call = 0; call < 2; call++) {
    assert.throws(
      () => ask((all) => all.sort((one: Any, other: Any) => other.nth - one.nth)),
      CHANGES,
    );
  }
  assert.equal(state[0]?.nth, 0);
});

/** A check of the query `scan` takes 10 ms. It returns whether it was checked in full. */
function timed(first: () => object, checksScans = false) {
  const clock = { now: 0 };
  const scene = scripted(first, undefined, { now: () => clock.now, checksScans });
  const scan = (own: Any): boolean => {
    const isChecked = own.all.filter(types.isProxy).length > 0;
    if (isChecked) clock.now += 10;
    return isChecked;
  };
  return { ...scene, clock, scan };
}

test("scans are checked whenever their checks have taken under 5 % of the time", () => {
  const checked = (length: number, pauseMs: number, checksScans = false): number => {
    const { ask, clock, scan } = timed(() => ({ all: records(length) }), checksScans);
    let count = 0;
    for (let call = 0; call < 100; call++, clock.now += pauseMs) if (ask(scan)) count++;
    return count;
  };
  assert.equal(checked(1100, 200), 100);
  // The first 50 ms are free.
  assert.deepEqual([checked(1100, 0), checked(1100, 20)], [6, 16]);
  assert.deepEqual([checked(1100, 0, true), checked(50, 0)], [100, 100]);
});

test("the calls in between can't change the state's properties or its top collections", () => {
  const first = () => ({ all: records(1100), count: 0, desk: { line: [2, 1], tags: new Set() } });
  const changes = [
    (own: Any) => own.all.reverse(),
    (own: Any) => own.all.pop(),
    (own: Any) => own.count++,
    (own: Any) => own.desk.line.sort(),
    (own: Any) => own.desk.tags.add(1),
  ];
  for (const change of changes) {
    const { ask, scan, state } = timed(first);
    while (ask(scan));
    assert.throws(() => ask((own) => [assert.equal(scan(own), false), change(own)]), CHANGES);
    assert.deepEqual(state, first());
  }
});

test("a query that freezes the state, as immer does, leaves no trace", () => {
  const first = (length: number) => () => ({ all: records(length), stock: new Map([[1, {}]]) });
  for (const [length, isChecked] of [
    [1, true],
    [1100, false],
    [60_000, true],
  ] as const) {
    const { ask, run, scan } = timed(first(length));
    while (!isChecked && ask(scan));

    ask((own) => void freezeDeeply({ ...own }));

    const change = ({ all, stock }: Any) => [++all.at(-1).nth, all.push(1), stock.set(2, 2).size];
    assert.deepEqual(run(change), [length, length + 1, 2]);
  }
});

test("nor does a scan that freezes one of its records while it isn't checked", () => {
  const { ask, run, scan } = timed(() => ({ all: records(1100) }));
  while (ask(scan));

  ask((own) => void freezeDeeply(own.all[7]));

  assert.equal(
    run(({ all }) => ++all[7].nth),
    8,
  );
});

test("a query that freezes a map leaves no trace in a machine that isn't atomic", () => {
  const member = new Member(
    machine({
      atomic: false,
      state: () => ({ stock: new Map<number, number>() }),
      commands: { add: ({ stock }) => stock.set(1, 1).size },
      queries: { preview: (state) => void freezeDeeply({ ...state }) },
    }),
  ).founded();
  member.ask("preview");
  assert.equal(member.do("add"), 1);
});

test("a scan that is known to start again gets its input as it was", () => {
  const take = ({ all }: Any, names: string[]) => [names.shift(), all.filter(Boolean).length];
  const declared = { state: () => ({ all: records(60_000) }), commands: {}, queries: { take } };
  const member = new Member(machine(declared)).founded();
  member.ask("take", []);
  assert.deepEqual(member.ask("take", ["ann"]), ["ann", 60_000]);
});

test("a scan that is too large to check starts again, and sees each object as one", () => {
  const owner = { name: "Ann" };
  const { ask } = scripted(() => ({
    owner,
    orders: records(60_000).map((order) => ({ ...order, owner })),
  }));
  let runs = 0;
  const count = ({ owner: ann, orders }: Any): number => {
    runs++;
    try {
      return orders.filter((order: Any) => order.owner === ann).length;
    } catch {
      return -1;
    }
  };
  assert.deepEqual([ask(count), runs], [60_000, 2]);
});
