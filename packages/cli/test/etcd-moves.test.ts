/** Ways between etcd and Holdfast: imports, and backups that clients of etcd save. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import * as etcd from "@holdfast/server";
import { serve } from "@holdfast/server";
import { eventually, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { Endpoint } from "../src/import/endpoint.ts";
import { ALL_KEYS } from "../src/import/source.ts";
import { MARK, Target } from "../src/import/target.ts";
import { runHere } from "./in-process.ts";

const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

/** A cluster of one. As a source, it stands in for etcd. */
async function openStore(t: TestContext) {
  const member = await open({ dir: tmpDir(t), log: QUIET });
  const { address } = await serve(member, { listen: "127.0.0.1:0" });
  const grpc = new etcd.GrpcClient(`http://${address}`);
  const all = async () => (await grpc.call(etcd.RANGE, ALL_KEYS)).kvs;
  return {
    member,
    address,
    grpc,
    put: (key: string, value: string, lease = 0n) => grpc.call(etcd.PUT, putOf(key, value, lease)),
    grant: (id: bigint, ttl: number) =>
      grpc.call(etcd.LEASE_GRANT, { kind: "lease-grant", id, ttl }),
    ttlOf: async (id: bigint) =>
      (await grpc.call(etcd.TIME_TO_LIVE, { id, keys: false })).grantedTtl,
    has: async (key: string) => (await member.kv.get(key)) !== undefined,
    content: async () => (await all()).map(({ key, value, lease }) => `${key} ${value} ${lease}`),
    async [Symbol.asyncDispose]() {
      grpc.close();
      await member.close();
    },
  };
}

function putOf(key: string, value: string, lease = 0n) {
  return { kind: "put", key: Buffer.from(key), value: Buffer.from(value), lease } as const;
}

/** A way to `address` that can be cut. */
async function openLink(t: TestContext, address: string) {
  const sockets: Socket[] = [];
  let isCut = false;
  const server = createServer((near) => {
    if (isCut) return void near.destroy();
    const far = connect(Number(address.split(":")[1]), "127.0.0.1");
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}).setNoDelay());
    near.pipe(far).pipe(near);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const setCut = (cut: boolean): void => {
    isCut = cut;
    if (cut) for (const socket of sockets) socket.destroy();
  };
  t.after(() => {
    setCut(true);
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, setCut };
}

test("an import follows its source through a lost connection and a compaction", async (t) => {
  await using from = await openStore(t);
  await using to = await openStore(t);
  const link = await openLink(t, from.address);
  for (const id of [1n, 2n, 3n]) await from.grant(id, 100 + Number(id));
  await Promise.all(Array.from({ length: 40 }, (_, at) => from.put(`k${at}`, "old")));
  const holder = await from.put("job/2", "first", 2n);
  await from.put("job/1", "second", 1n);
  const running = runHere(["import", "--from", link.address, "--to", to.address]);
  await eventually("the copy", async () => (await to.content()).length === 43);
  assert.equal((await to.member.holder("job"))?.holder, "first");

  const pairs = Array.from({ length: 128 }, (_, at) => putOf(`pair${at}`, "both"));
  await from.grpc.call(etcd.TXN, { kind: "txn", success: pairs });
  await eventually("the transaction", () => to.has("pair0"));
  const [first, last] = [await to.member.kv.get("pair0"), await to.member.kv.get("pair127")];
  assert.equal(first?.revision, last?.revision);

  await from.grant(4n, 2);
  await from.put("short", "", 4n);
  await eventually("the key of a short lease", async () => {
    await from.grpc.call(etcd.KEEP_ALIVE, { kind: "lease-keep-alive", id: 4n });
    return await to.has("short");
  });
  link.setCut(true);
  await to.grant(5n, 2);
  await eventually("a younger lease has ended", async () => (await to.ttlOf(5n)) === 0);
  assert.ok(await to.has("short"));
  await from.member.kv.delete("k1");
  const revision = (await from.put("k2", "new")).header?.revision ?? 0;
  await from.grpc.call(etcd.COMPACT, { kind: "compact", revision });
  link.setCut(false);
  await eventually("the second copy", async () => !(await to.has("k1")));
  await from.grpc.call(etcd.LEASE_REVOKE, { kind: "lease-revoke", id: 3n });
  await from.put("last", "write");
  process.emit("SIGHUP", "SIGHUP");

  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, stderr);
  assert.match(stderr, /compacted; copying all keys again/);
  assert.match(stdout, /Imported 170 keys and 2 leases.*Users, roles/s);
  assert.deepEqual(await to.content(), await from.content());
  assert.deepEqual([await to.ttlOf(1n), await to.ttlOf(3n)], [101, 0]);
  assert.ok(((await to.member.holder("job"))?.token ?? 0) > revision);
  const watch = to.grpc.open(etcd.WATCH);
  const options = { progressNotify: false, filters: [], prevKv: false, watchId: 0 };
  watch.send({ create: { ...ALL_KEYS, ...options, startRevision: holder.header?.revision ?? 0 } });
  await watch.next();
  assert.ok(((await watch.next())?.compactRevision ?? 0) > revision);
});

test("an import changes nothing unless its target is empty or may be replaced", async (t) => {
  await using from = await openStore(t);
  await using to = await openStore(t);
  const link = await openLink(t, from.address);
  link.setCut(true);
  await from.put("new", "1");
  await to.put("old", "1");
  const run = (source: string, ...flags: string[]) =>
    runHere(["import", "--from", source, "--to", to.address, "--once", ...flags]);

  assert.match((await run(from.address)).stderr, /isn't empty .*--replace/);
  assert.match((await run(to.address, "--replace")).stderr, /the same cluster/);
  assert.match((await run(link.address, "--replace")).stderr, /--from http.*check the URL/);
  assert.match((await run(from.address, "--from-user=root")).stderr, /password-file is missing/);
  assert.equal((await to.put("old", "2")).header?.revision, 3);

  assert.equal((await run(`${link.address},${from.address}`, "--replace")).code, 0);
  assert.deepEqual(await to.content(), await from.content());
  const read = to.grpc.call(etcd.RANGE, { ...ALL_KEYS, revision: 2 });
  await assert.rejects(read, /has been compacted/);
});

test("an import takes the largest writes of its source, and other callers keep their limits", async (t) => {
  await using from = await openStore(t);
  await using to = await openStore(t);
  let largest = "x".repeat(etcd.DEFAULT_LIMITS.requestBytesMax - 10);
  while (!(await from.put("big", largest).catch(() => false))) largest = largest.slice(1);
  await from.grant(-1n, 9e9);
  await from.grpc.call(etcd.PUT, { ...putOf("big", "", -1n), ignoreValue: true });
  // Only the library writes these. A page ends with such a key.
  await Promise.all(Array.from({ length: 14 }, (_, at) => from.put(`c${at}`, "")));
  for (const end of "123") await from.member.kv.put("d".repeat(2_097_000) + end, "");
  const running = runHere(["import", "--from", from.address, "--to", to.address]);
  await eventually("the copy", () => to.has(`${"d".repeat(2_097_000)}3`));

  await from.member.kv.put("e", "x".repeat(8_380_000));
  const success = Array.from({ length: 64 }, (_, outer) => ({
    kind: "txn" as const,
    success: Array.from({ length: 64 }, (_, at) => putOf(`f${outer}/${at}`, "x".repeat(365))),
  }));
  await from.grpc.call(etcd.TXN, { kind: "txn", success });
  process.emit("SIGHUP", "SIGHUP");

  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, stderr);
  assert.doesNotMatch(stdout, /too large for one transaction/);
  assert.ok(String(await to.content()) === String(await from.content()));
  await assert.rejects(to.put("big", `${largest}x`), /too large/);
  const tooMany = success.flatMap((inner) => inner.success).slice(0, 129);
  await assert.rejects(to.grpc.call(etcd.TXN, { kind: "txn", success: tooMany }), /too many/);
});

test("a write in chunks must be a transaction of limited size, and ends the one before", async (t) => {
  await using to = await openStore(t);
  const write = (bytes: Uint8Array, count: number) => {
    const stream = to.grpc.open(etcd.IMPORT_WRITE);
    for (let sent = 0; sent < count; sent++) stream.send({ bytes });
    return stream;
  };
  const stalled = assert.rejects(write(Buffer.of(0xff), 1).next(), /Another write/);
  await to.put("between", "the two");

  await assert.rejects(to.grpc.call(etcd.IMPORT_WRITE, { bytes: Buffer.of(0xff) }), /TxnRequest/);
  await stalled;
  await assert.rejects(write(Buffer.alloc(1 << 20), 10).next(), /too large/);
});

test("a write of an import can arrive late or twice, and is split if it must be", async (t) => {
  await using to = await openStore(t);
  const endpoint = new Endpoint({ flag: "to", urls: [`http://${to.address}`] });
  t.after(() => endpoint.close());
  const call = endpoint.call.bind(endpoint);
  const sent: (() => Promise<unknown>)[] = [];
  endpoint.call = async (remote, request) => {
    sent.push(() => call(remote, request));
    await call(remote, request);
    return await call(remote, request);
  };
  const changeOf = (key: string, value: string) => ({
    ...putOf(key, value),
    version: 1,
    createRevision: 0,
    modRevision: 0,
  });
  const target = new Target(endpoint);
  await target.begin();
  await target.write([[changeOf("k", "old")]]);
  await target.write([[changeOf("k", "new")]]);
  for (const again of sent.slice(0, -1)) await again();
  assert.equal((await to.member.kv.get("k"))?.value, "new");

  endpoint.call = call;
  await target.write([["a", "b"].map((key) => changeOf(key, "x".repeat(4_300_000)))]);
  assert.deepEqual([await to.has("a"), await to.has("b"), target.splitRevisions], [true, true, 1]);
  await target.checkAlone();
  await to.put("k", "of a client");
  await assert.rejects(target.checkAlone(), /Another client has written "k"/);
  await to.put(MARK, "another");
  await assert.rejects(target.checkAlone(), /Another import has begun/);
  await assert.rejects(target.write([[changeOf("k", "")]]), /Another import has begun/);
});

test("a snapshot from etcd's API has the checksum that etcdctl wants, and is restored", async (t) => {
  const dir = tmpDir(t);
  const [file, to] = [join(dir, "saved.db"), join(dir, "new")];
  await using old = await open({ dir: join(dir, "old") });
  const { address } = await serve(old, { listen: "127.0.0.1:0" });
  await old.kv.put("color", "red");

  const response = await fetch(`http://${address}/v3/maintenance/snapshot`, { method: "POST" });
  const lines = (await response.text()).trim().split("\n");
  const results = lines.map((line) => JSON.parse(line).result as Record<string, string>);
  const blobs = results.map(({ blob = "" }) => Buffer.from(blob, "base64"));
  const saved = Buffer.concat(blobs);
  assert.equal(saved.length % 512, 32);
  assert.deepEqual(createHash("sha256").update(saved.subarray(0, -32)).digest(), blobs.at(-1));
  const remaining = Number(results[0]?.["remaining_bytes"] ?? 0);
  assert.equal((blobs[0]?.length ?? 0) + remaining + 32, saved.length);

  writeFileSync(file, saved.subarray(0, -1));
  assert.match((await runHere(["snapshot", "verify", file])).stderr, /length does not match/);
  writeFileSync(file, saved);
  const { code, stderr } = await runHere(["snapshot", "restore", file, to]);
  assert.equal(code, 0, stderr);
  await using restored = await open({ dir: to });
  assert.equal((await restored.kv.get("color"))?.value, "red");
});

test("a snapshot of etcd itself is refused with the way to its data", async (t) => {
  const file = join(tmpDir(t), "etcd.db");
  const page = Buffer.alloc(4096);
  page.writeUInt32LE(0xed0cdaed, 16);
  writeFileSync(file, page);

  const { code, stderr } = await runHere(["snapshot", "restore", file, join(tmpDir(t), "new")]);

  assert.equal(code, 1);
  assert.match(stderr, /^.*: etcd.db is a snapshot of etcd.*holdfast import --from URL\n$/);
});
