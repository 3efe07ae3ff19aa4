/** A real server whose values have left memory, through gRPC and the gateway. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { KeyValue, WatchResponse } from "@holdfast/kv";
import { openMember } from "@holdfast/node";
import { GrpcClient, RANGE, serve, TXN, WATCH } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { newDir, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const COUNT = 300;
const KEYS = { key: bytes("k"), rangeEnd: bytes("l") };
const keyAt = (nth: number) => bytes(`k${1000 + nth}`);
const valueAt = (nth: number) => `<${1000 + nth}>`.padEnd(10_000, ".");
const VALUES = Array.from({ length: COUNT }, (_, nth) => valueAt(nth));
const textOf = (kv: KeyValue | undefined) => Buffer.from(kv?.value ?? []).toString();

function optionsFor(dir: string) {
  const sizes = { cacheBytes: 0, packSizes: { thresholdBytes: 1, packBytes: 1e6 } };
  const peers = { 1: "127.0.0.1:7999" };
  return { id: 1, dir, listen: "127.0.0.1:0", peers, log: QUIET, ...sizes };
}

function damage(dir: string, mark: string) {
  for (const name of readdirSync(dir).filter((one) => one.endsWith(".pack"))) {
    const pack = readFileSync(join(dir, name));
    const at = pack.indexOf(mark);
    if (at >= 0) writeFileSync(join(dir, name), pack.fill(0, at + 99, at + 100), { flag: "r+" });
  }
}

async function filled(t: TestContext, stride = 1) {
  const dir = newDir(t);
  const member = await openMember(optionsFor(dir));
  t.after(() => member.close());
  const url = `http://${(await serve(member, { listen: "127.0.0.1:0" })).address}`;
  const grpc = new GrpcClient(url);
  t.after(() => grpc.close());
  const post = (path: string, body: object) =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  const puts = VALUES.map((_, nth) => (nth * stride) % COUNT).map(
    (nth) => ({ kind: "put", key: keyAt(nth), value: bytes(valueAt(nth)) }) as const,
  );
  await eventually("it leads", () => member.status().trouble === undefined);
  for (let at = 0; at < COUNT; at += 20)
    await grpc.call(TXN, { kind: "txn", success: puts.slice(at, at + 20) });
  await eventually("all values are on disk", async () => {
    await (await post("maintenance/snapshot", {})).arrayBuffer();
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return metrics.includes(`holdfast_store_on_disk_bytes ${COUNT * 10_000}\n`);
  });
  return { dir, grpc, post };
}

test("long ranges and long revisions are read from the disk while they are sent", async (t) => {
  const { grpc, post } = await filled(t);
  const range = await grpc.call(RANGE, { kind: "range", ...KEYS });
  assert.deepEqual(range.kvs.map(textOf), VALUES);
  const json = await (await post("kv/range", { key: base64("k"), range_end: base64("l") })).json();
  assert.deepEqual(
    Object(json).kvs.map(({ value }: { value: string }) => value),
    VALUES.map((value) => base64(value)),
  );
  const byValue = {
    kind: "range",
    ...KEYS,
    sortTarget: "value",
    sortOrder: "descend",
    limit: 2,
  } as const;
  assert.deepEqual((await grpc.call(RANGE, byValue)).kvs.map(textOf), VALUES.slice(-2).reverse());
  const compare = [{ ...KEYS, target: "value", result: "greater", operand: bytes("<0") } as const];
  assert.equal((await grpc.call(TXN, { kind: "txn", compare })).succeeded, true);
  await grpc.call(TXN, { kind: "txn", success: [{ kind: "delete-range", ...KEYS }] });

  for (const fragment of [false, true]) {
    const stream = grpc.open(WATCH);
    const rest = { startRevision: 1, progressNotify: false, filters: [], prevKv: true, watchId: 0 };
    stream.send({ create: { ...KEYS, ...rest, fragment } });
    const events: NonNullable<WatchResponse["events"]>[number][] = [];
    while (events.length < 2 * COUNT)
      events.push(...((await stream.next())?.events ?? assert.fail()));
    stream.cancel();
    const values = events.map(({ kv, prevKv }) => textOf(prevKv ?? kv));
    assert.deepEqual(values, [...VALUES, ...VALUES]);
  }
});

test("a long response to a transaction is sent in parts, with every kind of operation", async (t) => {
  const { grpc } = await filled(t);
  const range = { kind: "range", ...KEYS, limit: 200 } as const;
  const success = [
    { kind: "txn", success: [range, { ...range, countOnly: true }] },
    { kind: "put", key: keyAt(0), prevKv: true },
    { kind: "put", key: bytes("new") },
    { kind: "delete-range", ...KEYS, key: keyAt(1), prevKv: true },
  ] as const;

  const { succeeded, responses, header } = await grpc.call(TXN, { kind: "txn", success });

  const [inner, put, added, deletion] = responses.map(Object);
  const [page, counted] = inner.responses;
  assert.deepEqual(page.kvs.map(textOf), VALUES.slice(0, 200));
  assert.deepEqual([succeeded, page.more, counted.count, counted.kvs], [true, true, COUNT, []]);
  assert.deepEqual([put.prevKv, ...deletion.prevKvs].map(textOf), VALUES);
  assert.deepEqual([added.kind, added.prevKv, deletion.deleted], ["put", undefined, COUNT - 1]);
  assert.equal(deletion.header.revision, header?.revision);
});

test("cache-12 a write that would sort too much is an invalid argument, with the remedy", async (t) => {
  const { grpc } = await filled(t);
  const sort = { kind: "range", ...KEYS, sortTarget: "value", limit: 1 } as const;
  const success = [{ kind: "put", key: bytes("new") }, ...Array(30).fill(sort)];

  const refused = { status: 3, message: /read them in a separate call/ };
  await assert.rejects(grpc.call(TXN, { kind: "txn", success }), refused);
});

test("a damaged value is unavailable, and the others are served", async (t) => {
  const { dir, grpc, post } = await filled(t);
  damage(dir, "<1200>");
  const unavailable = { status: 14, message: /can't be read from the disk/ };

  await assert.rejects(grpc.call(RANGE, { kind: "range", key: keyAt(200) }), unavailable);

  await assert.rejects(grpc.call(RANGE, { kind: "range", ...KEYS }), { status: 14 });
  assert.equal((await post("kv/range", { key: base64("k1200") })).status, 503);
  assert.equal(
    textOf((await grpc.call(RANGE, { kind: "range", key: keyAt(201) })).kvs[0]),
    valueAt(201),
  );
  const stream = grpc.open(WATCH);
  const rest = { startRevision: 1, progressNotify: false, filters: [], prevKv: false, watchId: 0 };
  stream.send({ create: { key: keyAt(200), rangeEnd: new Uint8Array(0), ...rest } });
  await stream.next();
  await assert.rejects(stream.next(), unavailable);
});

test("a start whose log needs a damaged value begins again by itself, with the older data", async (t) => {
  const options = optionsFor(newDir(t));
  const value = valueAt(0);
  {
    await using member = await openMember(options);
    const { address } = await serve(member, { listen: "127.0.0.1:0" });
    await member.kv.put("key", value);
    const backup = await fetch(`http://${address}/v3/maintenance/snapshot`, { method: "POST" });
    await backup.arrayBuffer();
    await member.kv.txn({ if: [{ key: "key", value }], do: [{ put: "key", value: "swapped" }] });
  }
  damage(options.dir, "<1000>");

  await using member = await openMember(options);

  assert.equal((await member.kv.get("key"))?.value, "swapped");
});

test("cache-3 scattered values are read in batches, and a damaged one is never sent", async (t) => {
  const { dir, grpc } = await filled(t, 113);
  // Only repeated ranges have enough reads to start the thread.
  for (let round = 0; round < 20; round++) {
    const { kvs } = await grpc.call(RANGE, { kind: "range", ...KEYS, limit: 100 });
    assert.deepEqual(kvs.map(textOf), VALUES.slice(0, 100));
  }
  damage(dir, "<1050>");
  await assert.rejects(grpc.call(RANGE, { kind: "range", ...KEYS, limit: 100 }));
});
