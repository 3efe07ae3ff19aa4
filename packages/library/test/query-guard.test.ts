/** A query that tries to change the state fails, and scans don't pay for that (application-7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { types } from "node:util";
import { machine } from "@holdfast/library";
import { QueryGuard } from "../src/machine/atomic/query-guard.ts";
import { Member } from "./lone-machine.ts";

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

test("a query fails even if it catches the error, or changes only a date or bytes", () => {
  const first = () => ({ count: 0, since: new Date(5), bytes: Uint8Array.of(1) });
  const state = first();
  const queries = [
    (own: typeof state) => assert.throws(() => own.count++),
    (own: typeof state) => own.since.setUTCHours(3),
    (own: typeof state) => own.bytes.fill(2),
  ];
  for (const query of queries) {
    assert.throws(() => new QueryGuard().run("it", state, query as never, false), CHANGES);
    assert.deepEqual(state, first());
  }
});

test("a sort of any size is found, at each call", () => {
  const state = records(60_000);
  const guard = new QueryGuard();
  const sort = (own: object) => (own as typeof state).sort((one, other) => other.nth - one.nth);
  for (let call = 0; call < 2; call++) {
    assert.throws(() => guard.run("newest", state, sort, false), CHANGES);
  }
  assert.equal(state[0]?.nth, 0);
});

test("a scan is checked at its first call and then rarely, unless scans are to be checked", () => {
  const checked = (state: object, scan: (own: never) => unknown, checksScans = false): number => {
    const guard = new QueryGuard();
    let count = 0;
    const query = (own: object): unknown => {
      if (types.isProxy(own)) count++;
      return scan(own as never);
    };
    for (let call = 0; call < (checksScans ? 3 : 1002); call++) {
      guard.run("scan", state, query, checksScans);
    }
    return count;
  };
  const find = (all: { nth: number }[]) => all.find(({ nth }) => nth < 0);

  assert.equal(checked(records(1100), find), 2);
  assert.equal(
    checked({ bytes: new Uint8Array(1e5) }, ({ bytes }) => bytes),
    2,
  );
  assert.equal(
    checked(new Array(2000).fill(1), (all: number[]) => [...all]),
    2,
  );
  assert.equal(checked(records(1100), find, true), 3);
  assert.equal(checked(records(50), find), 1002);
  assert.equal(
    checked(records(1100), ([first]: unknown[]) => first),
    1002,
  );
});

test("a scan that is too large to check starts again, and sees each object as one", () => {
  const owner = { name: "Ann" };
  const state = { owner, orders: records(60_000).map((order) => ({ ...order, owner })) };
  let runs = 0;
  const count = (own: object): number => {
    const { owner: ann, orders } = own as typeof state;
    runs++;
    try {
      return orders.filter((order) => order.owner === ann).length;
    } catch {
      return -1;
    }
  };
  assert.equal(new QueryGuard().run("count", state, count, false), 60_000);
  assert.equal(runs, 2);
});
