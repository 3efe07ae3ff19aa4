/** Inputs that are checked by real validators, on members and for clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, Refused, readAnswer } from "@holdfast/library";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { ADDRESSES, withClients } from "./client-scene.ts";

const seats = machine({
  state: () => ({ held: [] as string[], notes: [] as unknown[] }),
  inputs: {
    hold: z.object({ seat: z.string(), count: z.number().default(1) }),
    free: v.object({ seats: v.array(v.pipe(v.string(), v.toUpperCase())) }),
    row: type("number.integer"),
    slow: z.string().refine(async (name) => name !== "eve", "Not eve"),
    isHeld: z.number().transform((nth) => `A${nth}`),
  },
  commands: {
    hold: ({ held }, { seat, count }) => held.push(seat.trim()) + count.valueOf(),
    free: (_state, input) => input.seats.join(),
    row: (_state, row, at) => row.toFixed(at.version),
    slow: (_state, name) => name.length,
    note: ({ notes }, note: unknown) => notes.push(note),
  },
  queries: { isHeld: ({ held }, seat) => held.includes(seat) },
});

const INVALID = { name: "Refused", code: "INVALID_INPUT", statusCode: 400 };

test("commands get what their validators return, and invalid input never reaches the log", () =>
  withClients(1, async (stage) => {
    const [{ cluster, replica, parts }] = await stage.startAll(seats);
    const count: number = await cluster.do.hold({ seat: "A1" });
    const others = [
      await cluster.do.free({ seats: ["a1"] }),
      await cluster.do.row(2),
      await cluster.do.slow("ann"),
    ];
    assert.deepEqual([count, ...others], [2, "A1", "2.0", 3]);
    assert.deepEqual([await cluster.ask.isHeld(1), parts.peek("isHeld", 1)], [true, true]);
    await stage.clock.sleep(10_000);

    const { lastIndex } = replica.status();
    // @ts-expect-error The type of the input is that of the validator.
    await assert.rejects(cluster.do.hold(null), INVALID);
    // @ts-expect-error Likewise.
    await assert.rejects(cluster.do.free({ seats: [1] }), {
      ...INVALID,
      message: /^input\.seats\[0\]: /,
    });
    await assert.rejects(cluster.do.row(1.5), INVALID);
    await assert.rejects(cluster.do.slow("eve"), {
      issues: [{ path: "input", message: "Not eve" }],
    });
    // @ts-expect-error Callers give what the validator takes, not what it returns.
    await assert.rejects(cluster.ask.isHeld("A1"), INVALID);
    await assert.rejects(
      cluster.watch
        .isHeld(null as never)
        [Symbol.asyncIterator]()
        .next(),
      INVALID,
    );
    assert.equal(replica.status().lastIndex, lastIndex);
  }));

test("a client gets the same refusal, and goes on", () =>
  withClients(1, async (stage) => {
    await stage.startAll(seats);
    const { application } = stage.connect();
    await assert.rejects(application.run("hold", { seat: 5 }, {}).then(readAnswer), INVALID);
    await assert.rejects(application.ask("isHeld", "x", {}).then(readAnswer), INVALID);
    assert.equal(readAnswer(await application.run("hold", { seat: "A1" }, {})), 2);
  }));

test("an input is taken as it is at the call, and a Buffer as bytes", () =>
  withClients(1, async (stage) => {
    const [one] = await stage.startAll(seats);
    const note = { bytes: Buffer.from("a") };
    const called = one.cluster.do.note(note);
    note.bytes.fill(0);
    await called;
    assert.deepEqual(one.state.notes, [{ bytes: Uint8Array.of(97) }]);
  }));

test("a command with a synchronous validator keeps its place among the others", () =>
  withClients(1, async (stage) => {
    const list = machine({
      state: () => ({ all: [] as number[] }),
      inputs: { checked: z.number() },
      commands: {
        checked: ({ all }, nth) => all.push(nth),
        plain: ({ all }, nth: number) => all.push(nth),
      },
    });
    const [{ cluster }] = await stage.startAll(list);
    await cluster.do.plain(0);
    const { application } = stage.connect();
    await application.run("plain", 1, {});
    const calls = [application.run("checked", 2, {}), application.run("plain", 3, {})];
    await Promise.all(calls);
    const results = await Promise.all([cluster.do.checked(4), cluster.do.plain(5)]);
    assert.deepEqual(
      [results, (await Promise.all(calls)).map(readAnswer)],
      [
        [5, 6],
        [3, 4],
      ],
    );
  }));

test("a query that throws something without a text fails only its call", () =>
  withClients(1, async (stage) => {
    const odd = () => {
      throw Object.create(null);
    };
    await stage.startAll({ ...seats, inputs: {}, queries: { odd, one: () => 1 } });
    const { application } = stage.connect();
    await assert.rejects(application.ask("odd", undefined, {}), { detail: /not an error/ });
    assert.equal(readAnswer(await application.ask("one", undefined, {})), 1);
  }));

const OUTAGE = new Error("connect ECONNREFUSED guests-db.internal:5432");

class NoSuchGuest extends Refused {
  override readonly code = "NO_SUCH_GUEST";
  override readonly statusCode = 404;
}

function lookUp(guest: unknown): { value: string } {
  if (guest === "eve") throw new NoSuchGuest("There is no such guest");
  if (guest !== "ann") throw OUTAGE;
  return { value: guest };
}

const VALIDATORS = {
  throws: { "~standard": { validate: lookUp } },
  rejects: { "~standard": { validate: async (guest: unknown) => lookUp(guest) } },
  "throws in zod": z.string().refine(lookUp),
  "rejects in zod": z.string().refine(async (guest) => lookUp(guest)),
};

function guestsWith(schema: (typeof VALIDATORS)[keyof typeof VALIDATORS]) {
  return machine({
    state: () => ({ booked: [] as unknown[] }),
    inputs: { book: schema, has: schema },
    commands: { book: ({ booked }, guest) => booked.push(guest) },
    queries: { has: ({ booked }, guest) => booked.includes(guest) },
  });
}

for (const [verb, schema] of Object.entries(VALIDATORS)) {
  test(`application-31 a validator that ${verb} fails its call, and only the log says why`, () =>
    withClients(1, async (stage) => {
      const guests = guestsWith(schema);
      const [one] = await stage.startAll(guests);
      const client = stage.handle(guests, ADDRESSES.slice(0, 1));
      const failed = (name: string): object => ({
        name: "CommandFailed",
        code: "COMMAND_FAILED",
        statusCode: 500,
        message: `The validator of "${name}" has failed, so nothing was done: see the log`,
      });
      const refused = { code: "NO_SUCH_GUEST", statusCode: 404, message: "There is no such guest" };

      for (const { do: run, ask, watch } of [one.cluster, client]) {
        const first = (guest: string) => watch.has(guest)[Symbol.asyncIterator]().next();
        await assert.rejects(run.book("bob"), failed("book"));
        await assert.rejects(ask.has("bob"), failed("has"));
        await assert.rejects(first("bob"), failed("has"));
        await assert.rejects(run.book("eve"), refused);
        await assert.rejects(ask.has("eve"), refused);
        await assert.rejects(first("eve"), refused);
      }

      assert.equal(await client.do.book("ann"), 1);
      assert.deepEqual(
        one.events.map(({ kind, subject, thrown }) => [kind, subject, thrown]),
        ["book", "has", "has", "book", "has", "has"].map((name) => [
          "command-failed",
          name,
          OUTAGE,
        ]),
      );
    }));
}

test("peek of a validator that rejects leaves no unhandled rejection", () =>
  withClients(1, async (stage) => {
    const [{ parts }] = await stage.startAll(guestsWith(VALIDATORS.rejects));
    assert.throws(() => parts.peek("has", "bob"), /can't wait for a validator/);
    await stage.clock.sleep(100);
  }));

test("application-31 peek fails in the same way if its validator throws", () =>
  withClients(1, async (stage) => {
    const [{ parts, events }] = await stage.startAll(guestsWith(VALIDATORS["throws in zod"]));
    assert.throws(() => parts.peek("has", "bob"), { statusCode: 500, message: /^The validator/ });
    assert.equal(events.at(-1)?.thrown, OUTAGE);
  }));
