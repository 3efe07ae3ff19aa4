/** Clients without a disk and a vote, on production replicas in virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ClientPort,
  machine,
  NotDone,
  nextVersion,
  Recipes,
  readAnswer,
  Unknown,
} from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, by: number) => (state.total += by) },
  queries: { total: (state) => state.total },
});

const HOUR_MS = 3_600_000;
/** Heartbeats are nearly all the work of simulating an idle hour. */
const FEW_HEARTBEATS = { heartbeatMs: 900 };

const add = async (client: ClientPort, by: number, options = {}): Promise<unknown> =>
  readAnswer(await client.application.run("add", by, options));
const total = async (client: ClientPort): Promise<unknown> =>
  readAnswer(await client.application.ask("total", undefined, {}));
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

const recipesOf = ({ store }: ClientPort, { clock }: ClientScene): Recipes =>
  new Recipes({
    store,
    clock,
    date: () => clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => 5n,
    holder: "client",
  });

test("a client runs commands, asks, and uses the store", () =>
  withClients(1, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect(ADDRESSES.slice(1, 2));

    const sums = await Promise.all(Array.from({ length: 100 }, () => add(client, 1)));
    assert.deepEqual(sums.at(-1), 100);
    assert.equal(await total(client), 100);
    assert.deepEqual(client.members, [ADDRESSES[0], ADDRESSES[1], ADDRESSES[2]]);

    const put = { kind: "put", key: bytes("a"), value: bytes("1") } as const;
    assert.equal((await client.store.execute(put)).kind, "put");
    const { kvs, revision } = await client.store.range({ key: bytes("a") });
    assert.deepEqual([kvs[0]?.value, revision], [bytes("1"), 2]);
  }));

test("a command is carried out once, although its answer is lost again and again", () =>
  withClients(2, async (stage) => {
    const [one] = await stage.startAll(counter);
    const client = stage.connect();
    await add(client, 1);

    for (let nth = 0; nth < 20; nth++) {
      const sum = add(client, 1, { timeoutMs: 60_000 });
      await stage.clock.sleep(stage.random.below(4));
      for (const [connection, ends] of stage.connections) connection.break(ends);
      assert.equal(await sum, nth + 2);
    }
    assert.equal(one.state.total, 21);
  }));

test("a client that begins with as many calls as it can have still opens its session", () =>
  withClients(20, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const totals = Array.from({ length: 9999 }, () => total(client));
    assert.equal(await add(client, 1), 1);
    await Promise.all(totals);
  }));

test("a command whose answer is too large was carried out all the same", () =>
  withClients(22, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const all = { key: bytes("a"), rangeEnd: bytes("b") };
    const value = new Uint8Array(1 << 20);
    for (let nth = 0; nth < 17; nth++) {
      await client.store.execute({ kind: "put", key: bytes(`a${nth}`), value });
    }
    const success = [
      { kind: "put", key: bytes("done") } as const,
      { kind: "range", ...all } as const,
    ];
    const error = { code: "UNKNOWN", message: /more than 16 MiB: ask for less/ };
    await assert.rejects(client.store.execute({ kind: "txn", success }), error);
    assert.equal((await client.store.range({ key: bytes("done") })).count, 1);
    await assert.rejects(client.store.range(all), { code: "NOT_DONE", reason: "too-large" });
  }));

test("a call that is too large is refused, and disturbs no others", () =>
  withClients(24, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const large = new Uint8Array(18 << 20);
    const refused = { code: "NOT_DONE", reason: "too-large", message: /more than 16 MiB/ };
    await Promise.all([
      assert.rejects(client.application.run("add", large, {}), refused),
      assert.rejects(client.application.ask("total", large, {}), refused),
      add(client, 1),
    ]);
    assert.equal(await add(client, 1), 2);
  }));

test("an unknown outcome becomes certain", () =>
  withClients(3, async (stage) => {
    const [, , three] = await stage.startAll(counter);
    const client = stage.connect();
    await add(client, 1);
    await stage.crash(1);
    await stage.crash(2);

    const error = await add(client, 1, { timeoutMs: 500 }).catch((error: unknown) => error);
    assert.ok(error instanceof Unknown);
    await stage.start(1, counter);
    await stage.start(2, counter);

    const isDone = await error.outcome().then(
      () => true,
      (error: unknown) => assert.ok(error instanceof NotDone),
    );
    assert.equal(await total(client), isDone === true ? 2 : 1);
    assert.equal(three.state.total, isDone === true ? 2 : 1);
  }));

test("without a member, a call says why each can't be reached", () =>
  withClients(4, async (stage) => {
    const client = stage.connect(ADDRESSES.slice(0, 2));
    await assert.rejects(add(client, 1), (error: Error) => {
      assert.ok(error instanceof NotDone);
      assert.equal(error.message, "No member can be reached");
      assert.match(`${error.detail}`, /^host\d:\d: connection refused; host/);
      return true;
    });
  }));

test("a command that the members don't know is refused with the remedy", () =>
  withClients(5, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    await assert.rejects(client.application.run("subtract", 1, {}), {
      name: "NotDone",
      reason: "unknown-name",
      message: /no command "subtract"/,
    });
    await assert.rejects(client.application.ask("average", 1, {}), { name: "NotDone" });
  }));

test("a new command waits until every member knows it; a client that can't wait learns why", () =>
  withClients(13, async (stage) => {
    const later = machine({
      ...counter,
      version: 2,
      commands: { ...counter.commands, reset: (state) => (state.total = 0) },
    });
    await stage.start(1, counter);
    for (const id of [2, 3]) await stage.start(id, later);
    const client = stage.connect(ADDRESSES.slice(1));
    const reset = (timeoutMs: number): Promise<unknown> =>
      client.application.run("reset", undefined, { timeoutMs });
    const message = /older program don't know the command "reset": update member 1/;
    await assert.rejects(reset(3000), { name: "NotDone", reason: "old-members", message });

    const waiting = reset(60_000);
    const before = stage.packets;
    await stage.clock.sleep(30_000);
    assert.ok(stage.packets - before < 200, "the client asks less and less often");
    await stage.crash(1);
    await stage.start(1, later);
    await waiting;
  }));

test("sessions-4 a command that waits for an upgrade holds up no others", () =>
  withClients(26, async (stage) => {
    const later = machine({
      ...counter,
      version: 2,
      commands: { ...counter.commands, reset: (state) => (state.total = 0) },
    });
    await stage.start(1, counter);
    const two = await stage.start(2, later);
    await stage.start(3, later);
    const client = stage.connect(ADDRESSES.slice(1, 2));
    const { clients } = two.replica;
    const propose = clients.propose.bind(clients);
    const behind: number[] = [];
    Object.assign(clients, {
      propose: (command: Parameters<typeof propose>[0], options: Parameters<typeof propose>[1]) => {
        if (command.kind === "apply") behind.push(command.seq - command.floor);
        return propose(command, options);
      },
    });
    await add(client, 1);
    const timeoutMs = Number.POSITIVE_INFINITY;
    const waiting = client.application.run("reset", undefined, { timeoutMs });
    for (let nth = 0; nth < 100; nth++) {
      await stage.clock.sleep(100);
      await add(client, 1);
    }
    // Numbers that are too far above the floor can't be used.
    assert.ok(Math.max(...behind) < 20, `${Math.max(...behind)} others`);
    await stage.crash(1);
    await stage.start(1, later);
    await waiting;
    assert.equal(await total(client), 0);
  }));

test("overload-1 queries that wait for an upgrade hold up no other reads", () =>
  withClients(27, async (stage) => {
    const later = nextVersion(counter, { queries: { double: (state) => 2 * state.total } });
    await stage.start(1, counter);
    for (const id of [2, 3]) await stage.start(id, later);
    const client = stage.connect(ADDRESSES.slice(1, 2));
    await add(client, 1);
    const double = async (): Promise<unknown> =>
      readAnswer(await client.application.ask("double", undefined, { timeoutMs: 60_000 }));

    const waiting = Promise.all(Array.from({ length: 100 }, double));

    assert.equal(await total(client), 1);
    assert.equal((await client.store.range({ key: bytes("a") })).count, 0);
    await stage.crash(1);
    await stage.start(1, later);
    assert.deepEqual(new Set(await waiting), new Set([2]));
  }));

test("application-6 a client's call with a lease is refused once another can hold it", () =>
  withClients(14, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const holder = { key: bytes("till/1"), token: 2 };
    const refused = { message: /not held any more/ };
    const ask = async (): Promise<unknown> =>
      readAnswer(await client.application.ask("total", undefined, { holder }));
    await assert.rejects(ask(), refused);
    await assert.rejects(add(client, 1, { holder }), refused);
    await client.store.execute({ kind: "put", key: holder.key });
    assert.equal(await add(client, 1, { holder }), 1);
    assert.equal(await ask(), 1);
  }));

test("watches go on after lost connections, without a gap", () =>
  withClients(6, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const writer = stage.connect();
    const end = new AbortController();
    const totals: unknown[] = [];
    const revisions: number[] = [];
    const watching = Promise.all([
      (async () => {
        const answers = client.application.watch("total", undefined, end.signal);
        for await (const answer of answers) totals.push(readAnswer(answer));
      })(),
      (async () => {
        const changes = client.store.watch({ key: bytes("k"), startRevision: 1 }, end.signal);
        for await (const { events } of changes) {
          revisions.push(...events.map(({ kv }) => kv.modRevision));
        }
      })(),
    ]);

    for (let nth = 1; nth <= 30; nth++) {
      await add(writer, 1);
      await writer.store.execute({ kind: "put", key: bytes("k") });
      if (nth % 5 > 0) continue;
      for (const [connection, ends] of stage.connections) connection.break(ends);
    }
    await stage.clock.sleep(5000);
    end.abort();
    await watching;

    assert.equal(totals.at(-1), 30);
    assert.equal(new Set(totals).size, totals.length, "each answer comes once");
    assert.deepEqual(
      revisions,
      Array.from({ length: 30 }, (_, nth) => nth + 2),
    );
  }));

test("a watch reports nothing twice, although the next member is behind the last one", () =>
  withClients(21, async (stage) => {
    await stage.startAll(counter);
    const writer = stage.connect();
    const client = stage.connect();
    const stop = new AbortController();
    const revisions: number[] = [];
    const watching = (async () => {
      const changes = client.store.watch({ key: bytes("k"), startRevision: 1 }, stop.signal);
      for await (const { events } of changes) {
        revisions.push(...events.map(({ kv }) => kv.modRevision));
      }
    })();

    for (const behind of [1, 2, 3]) {
      const others = [1, 2, 3].filter((id) => id !== behind);
      const cut = stage.network.cut(others.map((from) => ({ from, to: behind })));
      await writer.store.execute({ kind: "put", key: bytes("k") }, { timeoutMs: 60_000 });
      for (let nth = 0; nth < 6; nth++) {
        for (const [connection, ends] of stage.connections) connection.break(ends);
        await stage.clock.sleep(60);
      }
      cut.lift();
      await stage.clock.sleep(3000);
    }
    stop.abort();
    await watching;
    assert.deepEqual(revisions, [2, 3, 4]);
  }));

test("sessions-6 a client that was idle for hours goes on in a new session", () =>
  withClients(7, async (stage) => {
    stage.config = FEW_HEARTBEATS;
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client, 1);
    await stage.clock.sleep(1.1 * HOUR_MS);
    assert.equal(await add(client, 1), 2);
  }));

test("sessions-11 a command is in doubt if its session ends between two tries", () =>
  withClients(8, async (stage) => {
    stage.config = FEW_HEARTBEATS;
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client, 1);

    const sum = add(client, 1, { timeoutMs: Number.POSITIVE_INFINITY });
    const outcome = assert.rejects(sum, {
      code: "UNKNOWN",
      message: /earlier tries may have been/,
    });
    stage.isOpen = false;
    for (const [connection, ends] of stage.connections) connection.break(ends);
    await stage.clock.sleep(1.1 * HOUR_MS);
    stage.isOpen = true;
    await outcome;
    assert.ok([2, 3].includes(Number(await add(client, 1))));
  }));

test("idle clients cost a packet every 16 seconds, and a change of the leader moves none", () =>
  withClients(9, async (stage) => {
    const members = await stage.startAll(counter);
    const clients = Array.from({ length: 50 }, () => stage.connect());
    await Promise.all(clients.map(total));
    const served = clients.map(({ member }) => member);
    for (const address of ADDRESSES) assert.ok(served.includes(address), "all members have some");

    const before = stage.packets;
    await stage.clock.sleep(60_000);
    assert.ok(stage.packets - before <= 50 * 2 * 4);

    const leader = members.find(({ replica }) => replica.status().role === "leader");
    leader?.replica.request({ kind: "transfer" });
    await Promise.all(clients.map((client) => add(client, 1)));
    assert.deepEqual(
      clients.map(({ member }) => member),
      served,
    );
  }));

test("a client that closes waits for the answers to its calls", () =>
  withClients(10, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const sum = add(client, 1);
    await client.close();
    assert.equal(await sum, 1);
    await assert.rejects(add(client, 1), { name: "NotDone", reason: "closed" });
  }));

test("a client leaves a member that has lost the others", () =>
  withClients(11, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client, 1);
    const { member } = client;
    const lost = 1 + ADDRESSES.indexOf(member ?? "");
    for (const other of [1, 2, 3].filter((id) => id !== lost)) {
      stage.network.cut([
        { from: lost, to: other },
        { from: other, to: lost },
      ]);
    }
    await stage.clock.sleep(3000);
    assert.equal(await add(client, 1), 2);
    assert.notEqual(client.member, member);
  }));

test("a large answer may take its time", () =>
  withClients(25, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const value = new Uint8Array(5e6);
    for (const key of ["a1", "a2", "a3"]) {
      await client.store.execute({ kind: "put", key: bytes(key), value });
    }
    const [connection] = [...stage.connections.keys()].filter(({ isBroken }) => !isBroken);
    assert.ok(connection);
    connection.msPerMb = 1000;
    const all = { key: bytes("a"), rangeEnd: bytes("b") };
    const { count } = await client.store.range(all, { timeoutMs: 60_000 });
    assert.equal(count, 3);
    assert.equal(connection.isBroken, false);
  }));

test("calls succeed and locks stay when the client's member is suddenly silent", () =>
  withClients(23, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const recipes = recipesOf(client, stage);
    const lock = await recipes.lock("till");
    for (let nth = 1; nth <= 10; nth++) {
      // Like a machine that loses its power.
      for (const [connection] of stage.connections) connection.isStalled = true;
      assert.equal(await add(client, 1), nth);
      await stage.clock.sleep(stage.random.below(5000));
    }
    for (let nth = 1; nth <= 10; nth++) {
      for (const [connection] of stage.connections) connection.isStalled = true;
      await stage.clock.sleep(8000 + stage.random.below(5000));
    }
    assert.equal(lock.signal.aborted, false);
    await recipes.close();
  }));

test("locks-2 a client keeps its lock while its member dies and its connections break", () =>
  withClients(12, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    const recipes = recipesOf(client, stage);
    const lock = await recipes.lock("till", { ttlMs: 10_000 });
    for (const id of [1, 2, 3]) {
      await stage.crash(id);
      await stage.clock.sleep(5000);
      await stage.start(id, counter);
      for (const [connection, ends] of stage.connections) connection.break(ends);
      await stage.clock.sleep(2000);
      assert.equal(lock.signal.aborted, false);
    }
    await recipes.close();
  }));
