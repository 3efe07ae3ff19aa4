/** Several state machines on one log: their commands, their common snapshot, and its versions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { combineMachines, type Moment, type VersionedMachine } from "@holdfast/replica";
import fc from "fast-check";
import { restoreMachine } from "../src/machine/restore-machine.ts";
import { inCluster } from "./cluster.ts";
import { bytes, Journal, text } from "./journal.ts";

const AT: Moment = { index: 1, term: 1, time: 0 };

/** A journal with a version, which notes the version of what it restores. */
class Book extends Journal implements VersionedMachine<number> {
  readonly version: number;
  restored: number | undefined;

  constructor(version = 1) {
    super();
    this.version = version;
  }

  override async restore(
    chunks: AsyncIterable<Uint8Array>,
    _at?: Moment,
    version?: number,
  ): Promise<void> {
    await super.restore(chunks);
    this.restored = version;
  }
}

/** A book whose snapshot doesn't hold up commands. */
class FrozenBook extends Book {
  override *snapshot(resume: () => void = () => {}): Generator<Uint8Array> {
    const frozen = [...this.lines];
    resume();
    for (const line of frozen) yield bytes(`${line}\n`);
  }
}

async function readAll(
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

async function* cut(whole: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < whole.length; at += size) yield whole.subarray(at, at + size);
}

test("each command reaches its machine, and a snapshot restores all of them from chunks of any size", async () => {
  const line = fc.record({
    to: fc.constantFrom("orders", "store"),
    text: fc.stringMatching(/^\w*$/),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(line), fc.integer({ min: 1, max: 40 }), async (lines, size) => {
      const [orders, store] = [new Book(), new FrozenBook()];
      const both = combineMachines({ orders, store });
      for (const one of lines) {
        const command = both.command(one.to as "orders" | "store", bytes(one.text));
        const count = await both.apply(command, AT);
        assert.equal(count, (one.to === "orders" ? orders : store).lines.length);
      }
      const snapshot = await readAll(both.snapshot(() => {}));

      const [others, stores] = [new Book(), new Book()];
      await combineMachines({ store: stores, orders: others }).restore(cut(snapshot, size), AT);

      assert.deepEqual([others.lines, stores.lines], [orders.lines, store.lines]);
    }),
    { seed: 1 },
  );
});

test("commands go on when all machines have resumed: those that don't are read first", async () => {
  const machines = { a: new FrozenBook(), b: new Book(), c: new FrozenBook() };
  for (const [name, { lines }] of Object.entries(machines)) {
    for (let nth = 0; nth < 5; nth++) lines.push(`${name}${nth}`);
  }
  let hasResumed = false;
  const read: string[] = [];
  for await (const chunk of combineMachines(machines).snapshot(() => {
    hasResumed = true;
  })) {
    if (!hasResumed) read.push(text(chunk).trim());
    else machines.a.lines.push("later");
  }
  const lines = read.filter((chunk) => /^[abc]\d$/.test(chunk));
  assert.deepEqual(lines, machines.b.lines);
  assert.ok(machines.a.lines.length > 10);
});

test("each machine keeps its own results, if all can", async () => {
  const results = (sign: number) => ({
    encode: (lines: number) => Uint8Array.of(sign, lines),
    decode: ([first = 0]: Uint8Array) => first,
  });
  const store = Object.assign(new Book(), { results: results(1) });
  const orders = Object.assign(new Book(), { results: results(2) });
  const other = Object.assign(new Book(), { results: undefined });
  const both = combineMachines({ store, orders });
  for (const [name, sign] of [
    ["store", 1],
    ["orders", 2],
  ] as const) {
    await both.apply(both.command(name, bytes("x")), AT);
    const kept = both.results?.encode(1) ?? bytes("");
    assert.deepEqual([...kept.slice(-2)], [sign, 1]);
    assert.equal(both.results?.decode(kept), sign);
  }
  assert.equal(combineMachines({ store, other }).results, undefined);
});

test("a machine learns the version of its snapshot, and may stop reading early", async () => {
  const snapshot = await readAll(
    combineMachines({ orders: new Book(3), store: new Book(1) }).snapshot(() => {}),
  );
  const [orders, store] = [new Book(4), new Book(1)];
  const reader = Object.assign(orders, {
    restore: async (chunks: AsyncIterable<Uint8Array>, _at: Moment, version: number) => {
      orders.restored = version;
      for await (const _chunk of chunks) break;
    },
  });
  await combineMachines({ orders: reader, store }).restore(cut(snapshot, 9), AT);
  assert.deepEqual([orders.restored, store.restored], [3, 1]);
});

test("a snapshot that lacks a machine, has another one or a newer version is refused before any is restored", async () => {
  const one = { orders: new Book(2) };
  const two = { ...one, store: new Book() };
  const cases = [
    [one, two, "A snapshot lacks machine store, which this member has"],
    [two, one, "A snapshot has machine store, which this member doesn't have"],
    [one, { orders: new Book(1) }, "A snapshot has version 2 of machine orders, this member has 1"],
  ] as const;
  for (const [from, to, message] of cases) {
    const snapshot = await readAll(combineMachines(from).snapshot(() => {}));
    await assert.rejects(async () => combineMachines(to).restore(cut(snapshot, 50), AT), {
      code: "MACHINE_VERSION",
      message: `${message}: start this member with the same machines and versions as the others`,
    });
    for (const { restores } of Object.values<Book>(to)) assert.equal(restores, 0);
  }
  for (const alone of ["", "x", "a single machine's state"]) {
    await assert.rejects(async () => combineMachines(one).restore(cut(bytes(alone), 50), AT), {
      code: "MACHINE_VERSION",
      message: /of a single machine/,
    });
  }
});

test("names and machines that can't be combined are refused with the reason", () => {
  const book = new Book();
  const refused: readonly [Record<string, VersionedMachine<number>>, RegExp][] = [
    [{ Orders: book }, /machines\.Orders: its name must have/],
    [{ "": book }, /its name must have/],
    [{ orders: new Book(0.5) }, /machines\.orders\.version: must be a whole number/],
    [
      { orders: Object.assign(new Book(), { position: () => AT }) },
      /machines\.orders: keeps its state itself/,
    ],
  ];
  for (const [machines, message] of refused) {
    assert.throws(() => combineMachines(machines), { code: "RAFT_CONFIG", message });
  }
  const one: { command(name: string, command: Uint8Array): Uint8Array } = combineMachines({ book });
  assert.throws(() => one.command("books", bytes("x")), { code: "RAFT_CONFIG" });
});

test("a node without a machine stops at the first command for it, and says which it lacks", async () => {
  const other = combineMachines({ store: new Book() });
  const orders = new Book();
  const replica = { machine: combineMachines({ orders }) };
  await inCluster({ size: 1, replica }, async (cluster) => {
    await cluster.start(1);
    await cluster.leader();
    await cluster.replica(1).propose(replica.machine.command("orders", bytes("first")));
    assert.deepEqual(orders.lines, ["first"]);

    cluster.replica(1).append(other.command("store", bytes("x")));

    const { code, message } = await cluster.failureOf(1);
    assert.equal(code, "MACHINE_VERSION");
    assert.match(message, /^A command is for machine store, which this member doesn't have: start/);
  });
});

/** Notes when it is told that something expires. */
class DueBook extends Book {
  deadline: number;
  readonly told: number[] = [];

  constructor(deadline: number) {
    super();
    this.deadline = deadline;
  }

  expire({ time }: Moment): void {
    this.told.push(time);
    this.deadline += 1000;
  }
}

test("the first deadline counts, and only machines that have reached theirs let something expire", async () => {
  const [soon, later] = [new DueBook(100), new DueBook(300)];
  const all = combineMachines({ soon, later, never: new Book() });
  assert.equal(all.deadline, 100);
  await all.expire?.({ ...AT, time: 150 });
  assert.deepEqual([soon.told, later.told, all.deadline], [[150], [], 300]);
  await all.expire?.({ ...AT, time: 2000 });
  assert.deepEqual([soon.told, later.told], [[150, 2000], [2000]]);
});

test("fault:bit-rot a wrong checksum at the end fails a restore, however the machine reads", async () => {
  const combined = combineMachines({ book: new Book() });
  const damage = new Error("payload checksum does not match");
  async function* damaged(): AsyncGenerator<Uint8Array> {
    yield* combined.snapshot(() => {});
    throw damage;
  }
  const restores: Book["restore"][] = [
    async (chunks) => await combined.restore(chunks, AT),
    async (chunks) => void (await readAll(chunks).catch(() => {})),
    async (chunks) => {
      for await (const _chunk of chunks) throw new Error("can't be parsed");
    },
  ];
  for (const restore of restores) {
    const machine = Object.assign(new Book(), { restore });
    await assert.rejects(restoreMachine(machine, damaged(), AT), damage);
  }
});
