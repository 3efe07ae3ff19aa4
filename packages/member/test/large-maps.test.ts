/** Large maps, watches and bursts take many short turns, and show only whole revisions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValue } from "@holdfast/kv";
import {
  bytesOf,
  ClusterHandle,
  decodePacket,
  machine,
  type SharedMap,
  type StorePort,
} from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

/** More than are changed in place. */
const KEYS = 12_000;
const PER_TURN_MAX = 2500;

/** Counts work, and finds the most of it between two turns. */
class Work {
  most = 0;
  /** Called before each turn. */
  onTurn: () => void = () => {};
  #count = 0;

  constructor({ clock }: ClientScene) {
    const soon = clock.soon.bind(clock);
    clock.soon = (run) =>
      soon(() => {
        this.#count = 0;
        this.onTurn();
        run();
      });
  }

  add(count = 1): void {
    this.#count += count;
    this.most = Math.max(this.most, this.#count);
  }

  /** A map reads `createRevision` when it parses a value. 100 bytes count like an item. */
  countParsing(store: StorePort): void {
    const counted = (kv: KeyValue): KeyValue =>
      Object.defineProperty({ ...kv }, "createRevision", {
        get: () => {
          this.add(1 + kv.value.length / 100);
          return kv.createRevision;
        },
      });
    const range = store.range.bind(store);
    store.range = async (request, options) => {
      const answer = await range(request, options);
      return { ...answer, kvs: answer.kvs.map(counted) };
    };
  }
}

async function memberAndClient(stage: ClientScene) {
  const [member] = await stage.startAll();
  const port = stage.connect(ADDRESSES.slice(0, 1));
  const { clock } = stage;
  const platform = {
    clock,
    date: () => clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => BigInt(stage.random.word()) + 1n,
    holder: "client",
  };
  const client = new ClusterHandle({ port, platform, machine: undefined, close: async () => {} });
  return { member, client, port };
}

/** In one revision. */
async function putAll(store: StorePort, keys: readonly string[], json: string): Promise<void> {
  const value = bytesOf(json);
  const success = keys.map(
    (key) => ({ kind: "put", key: bytesOf(`seats/${key}`), value }) as const,
  );
  await store.execute({ kind: "txn", success });
}

/** The second half sorts before the first, and neither is in order. */
const names = Array.from({ length: KEYS }, (_, nth) => `${nth < KEYS / 2 ? "b" : "a"}${nth}`);
const halves = [names.slice(0, KEYS / 2), names.slice(KEYS / 2)];
const inOrder = halves.flatMap((half) => half.toSorted());

function summaryOf(map: SharedMap<number>): string {
  const [first] = map.values();
  return `${map.size} ${first} ${map.get("b0")} ${map.get(`a${KEYS - 1}`)}`;
}

test("a large map opens in short turns, on a member and on a client", () =>
  withClients(1, async (stage) => {
    const { member, client, port } = await memberAndClient(stage);
    for (const half of halves) await putAll(member.port.store, half, "1");
    await putAll(member.port.store, inOrder.slice(0, 20), `"${"x".repeat(100_000)}"`);
    const work = new Work(stage);
    work.countParsing(member.port.store);
    assert.deepEqual([...(await member.cluster.map("seats")).keys()], inOrder);
    assert.ok(work.most > 0 && work.most <= PER_TURN_MAX, `${work.most} on the member`);

    Reflect.deleteProperty(member.port.store, "range");
    work.countParsing(port.store);
    assert.deepEqual([...(await client.map("seats")).keys()], inOrder);
    assert.ok(work.most <= PER_TURN_MAX, `${work.most} on the client`);
  }));

test("a map has no time limit while its pages arrive", () =>
  withClients(2, async (stage) => {
    const { member, client } = await memberAndClient(stage);
    const keys = names.slice(0, 600);
    await putAll(member.port.store, keys, `"${"x".repeat(10_000)}"`);
    await client.kv.get("connected");
    for (const connection of stage.connections.keys()) connection.msPerMb = 2000;
    const began = stage.clock.now();
    assert.equal((await client.map("seats")).size, keys.length);
    assert.ok(stage.clock.now() - began > 10_000);
  }));

test("a large change and a reload show at once, and their readers get turns", () =>
  withClients(3, async (stage) => {
    const { member, client } = await memberAndClient(stage);
    const { store } = member.port;
    for (const half of halves) await putAll(store, half, "1");
    const map = await client.map<number>("seats");
    const work = new Work(stage);
    const seen = new Set<string>();
    work.onTurn = () => seen.add(summaryOf(map));
    const copy = new Map(map);
    void (async () => {
      for await (const { key, value } of map.changes()) {
        work.add();
        if (value === undefined) copy.delete(key);
        else copy.set(key, value);
      }
    })();
    await putAll(store, names, "2");
    await stage.clock.sleep(1000);

    stage.isOpen = false;
    for (const [connection, ends] of stage.connections) connection.break(ends);
    await putAll(store, names, "3");
    await member.cluster.kv.delete({ prefix: "seats/b" });
    await member.cluster.kv.put("other", "");
    await member.cluster.kv.compact();
    stage.isOpen = true;
    await stage.clock.sleep(20_000);
    seen.add(summaryOf(map));
    assert.deepEqual([...seen], ["12000 1 1 1", "12000 2 2 2", "6000 3 undefined 3"]);
    assert.deepEqual([...map.keys()], inOrder.slice(KEYS / 2));
    assert.deepEqual([...copy], [...map]);
    assert.ok(work.most <= PER_TURN_MAX, `${work.most} changes in a turn`);
  }));

test("keys that one transaction creates are in the same order as after a reload", () =>
  withClients(4, async (stage) => {
    const { member, client } = await memberAndClient(stage);
    const map = await member.cluster.map("seats");
    await putAll(member.port.store, ["c", "a", "b"], "1");
    await member.cluster.kv.delete("seats/a");
    await putAll(member.port.store, ["b", "d", "a"], "2");
    await map.set("0", 3);
    assert.deepEqual([...map.keys()], ["b", "c", "a", "d", "0"]);
    assert.deepEqual([...(await client.map("seats"))], [...map]);
  }));

test("a watch hands over a large revision in short turns", () =>
  withClients(5, async (stage) => {
    const { member } = await memberAndClient(stage);
    await putAll(member.port.store, names, "1");
    const work = new Work(stage);
    const keys: string[] = [];
    for await (const { key } of member.cluster.kv.watch({ prefix: "seats/" }, { revision: 1 })) {
      work.add();
      if (keys.push(key.slice("seats/".length)) === KEYS) break;
    }
    assert.deepEqual(keys, names);
    assert.ok(work.most <= PER_TURN_MAX, `${work.most} changes in a turn`);
  }));

test("a client gets a large revision in small packets, and whole after a lost connection", () =>
  withClients(7, async (stage) => {
    const { member, port } = await memberAndClient(stage);
    await putAll(member.port.store, names, "1");
    let requests = 0;
    stage.onSend = (packet) => {
      if (decodePacket(packet)?.[1] !== "more" || ++requests !== 2) return;
      for (const [connection, ends] of stage.connections) connection.break(ends);
    };
    const stop = new AbortController();
    const request = { key: bytesOf("seats/"), rangeEnd: bytesOf("seats0"), startRevision: 2 };
    for await (const { events } of port.store.watch(request, stop.signal)) {
      const keys = events.map(({ kv }) => Buffer.from(kv.key).toString().slice("seats/".length));
      assert.deepEqual(keys, names);
      stop.abort();
    }
    assert.ok(requests >= 2 + KEYS / PER_TURN_MAX, `${requests} requests for the next part`);
  }));

test("close fires the signals of thousands of locks in short turns", () =>
  withClients(8, async (stage) => {
    const [{ cluster }] = await stage.startAll();
    const locks = await Promise.all(names.slice(0, 2600).map((name) => cluster.lock(name)));
    const work = new Work(stage);
    for (const { signal } of locks) signal.addEventListener("abort", () => work.add());
    await cluster.close();
    assert.ok(locks.every(({ signal }) => signal.aborted));
    assert.ok(work.most <= PER_TURN_MAX, `${work.most} signals in a turn`);
  }));

test("commands that have waited for the first leader go on in short turns, in order", () =>
  withClients(6, async (stage) => {
    const counter = machine({ state: () => ({ count: 0 }), commands: { add: (s) => ++s.count } });
    const [{ cluster, parts }] = await stage.startAll(counter);
    const work = new Work(stage);
    const call = parts.call.bind(parts);
    parts.call = (command) => {
      work.add();
      return call(command);
    };
    const counts = Array.from({ length: 4000 }, (_, nth) => nth + 1);
    assert.deepEqual(await Promise.all(counts.map(() => cluster.do.add())), counts);
    assert.ok(work.most > 0 && work.most <= PER_TURN_MAX, `${work.most} commands in a turn`);
  }));
