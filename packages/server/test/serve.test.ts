/** One member with several ways in: its handle, clients, and HTTP. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreMachine } from "@holdfast/kv";
import { openServer, type StatusPage, serve } from "@holdfast/server";
import { eventually, freePorts } from "@holdfast/testkit";
import { connect, machine, open } from "holdfast";
import { combineMachines, openNode } from "holdfast/replica";
import { newDir, QUIET } from "./server-scene.ts";
import { base64 } from "./text.ts";

const ANY = { listen: "127.0.0.1:0" };
const counter = machine({
  state: () => ({ sum: 0 }),
  commands: { add: (state, n: number) => (state.sum += n) },
});

async function post(address: string, path: string, body: object) {
  const options = { method: "POST", body: JSON.stringify(body) };
  const response = await fetch(`http://${address}/v3/kv/${path}`, options);
  assert.equal(response.status, 200);
  return (await response.json()) as { kvs?: { value: string }[] };
}

test("HTTP and the handle share one store, with one limit for its history", async (t) => {
  const member = await open({ dir: newDir(t), historyBytesMax: 1e6 });
  t.after(() => member.close());
  const { address } = await serve(member, ANY);
  const storeNow = async () =>
    ((await (await fetch(`http://${address}/status`)).json()) as StatusPage).store;

  await member.kv.put("color", "red");
  const { kvs } = await post(address, "range", { key: base64("color") });
  assert.equal(kvs?.[0]?.value, base64("red"));
  const put = (digit: number) =>
    post(address, "put", { key: base64("k"), value: base64(`${digit}`.repeat(50_000)) });
  for (let digit = 0; digit < 10; digit++) await put(digit);
  assert.equal((await member.kv.get("k"))?.value[0], "9");
  assert.equal((await storeNow()).compactedRevision, -1);

  for (let at = 0; at < 40; at++) await put(at % 10);

  await eventually("a compaction", async () => (await storeNow()).historyBytes < 1.1e6);
  const { compactedRevision, revision } = await storeNow();
  assert.ok(compactedRevision > 20 && compactedRevision < revision - 5, `${compactedRevision}`);
});

test("at the quota, a put gets etcd's answer, and the member says why", async (t) => {
  await assert.rejects(open({ dir: newDir(t), quotaBytes: 0 }), { field: "quotaBytes" });
  const member = await open({ dir: newDir(t), quotaBytes: 1000, log: QUIET });
  t.after(() => member.close());
  const { address } = await serve(member, ANY);
  await member.kv.put("a", "x".repeat(900));

  const body = JSON.stringify({ key: base64("b") });
  const response = await fetch(`http://${address}/v3/kv/put`, { method: "POST", body });

  const error = "etcdserver: mvcc: database space exceeded";
  assert.deepEqual(
    [response.status, await response.json()],
    [429, { error, message: error, code: 8 }],
  );
  assert.match(member.explain().join(), /^Member 1 holds 965 bytes of its quota of 1.0 kB/);
  assert.match(
    member.metrics(),
    /^holdfast_store_bytes 965\n(.*\n)+holdfast_store_quota_bytes 1000$/m,
  );
  assert.equal(member.status().trouble, undefined);
});

test("a server closes alone or with its member, and a mistake leaves the member running", async (t) => {
  const member = await open({ dir: newDir(t), machine: counter });
  t.after(() => member.close());
  const [first, second] = [await serve(member, ANY), await serve(member, ANY)];
  const mistakes: [unknown, unknown, RegExp][] = [
    [member, undefined, /^options: must be an object/],
    [member, { listen: 7001 }, /^listen: must be an address like/],
    [member, { ...ANY, port: 1 }, /^port: unknown option/],
    [member, { ...ANY, clientNames: "db" }, /^clientNames: must be a list/],
    [member, { listen: first.address }, /is in use/],
    [Promise.resolve(member), ANY, /^member: must be the result of await open/],
  ];
  for (const [given, options, message] of mistakes) {
    await assert.rejects(serve(given as never, options as never), { message });
  }

  await assert.rejects(openServer({ clinet: "" } as never), /^.*clinet: unknown.* client, /);
  await assert.rejects(openServer({ client: [] } as never), { field: "client" });

  await first.close();
  await assert.rejects(fetch(`http://${first.address}/health`));
  assert.equal(await member.do.add(1), 1);
  assert.equal((await fetch(`http://${second.address}/health`)).status, 200);

  await member.close();
  await assert.rejects(fetch(`http://${second.address}/health`));
  await assert.rejects(serve(member, ANY), { code: "NOT_DONE", reason: "closed" });
});

test("a member with nothing but the store gets no command and no snapshot of a machine", async (t) => {
  const [one = "", two = "", three = ""] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const peers = { 1: one, 2: two, 3: three };
  const node = (id: 1 | 2 | 3) => ({
    id,
    dir: newDir(t),
    listen: peers[id],
    peers,
    log: QUIET,
    // The third never leads.
    timing: id === 3 ? { electionTimeoutMs: 60_000, electionTimeoutMaxMs: 90_000 } : {},
    snapshot: { everyEntries: 5, trailingEntries: 0, kept: 1 },
  });
  const last = node(3);
  const store = new StoreMachine({ hashSeed: 1, pause: async () => {} });
  const openOld = () => openNode({ ...last, machine: combineMachines({ store }) });
  const openNew = (options: typeof last) =>
    openServer({ ...options, client: "127.0.0.1:0", machine: counter, requestTimeoutMs: 60_000 });
  const [founder, ...servers] = await Promise.all([openOld(), openNew(node(1)), openNew(node(2))]);
  t.after(() => Promise.all([founder, ...servers].map((one) => one.close())));
  const client = await connect({ members: [one, two], machine: counter, log: QUIET });
  t.after(() => client.close());
  // Member 3 can't decode the short form in which the library logs a put, so these go over HTTP.
  const put = (key: string) => post(servers[0].address, "put", { key: base64(key) });
  await put("first");
  const { lastIndex } = founder.status();
  await founder.close();
  await eventually("the log has left it behind", async () => {
    await put("more");
    return servers.every((server) => server.status().logStart > lastIndex + 5);
  });

  const old = await openOld();
  t.after(() => old.close());
  t.after(() => old.close());
  await assert.rejects(client.with({ timeoutMs: 1000 }).do.add(1), {
    reason: "old-members",
    message: /waits until all members have the machine: update, start or remove member 3/,
  });
  await eventually("it has a snapshot", () => old.status().snapshotIndex > lastIndex + 5);
  assert.equal(old.status().state, "running");

  await old.close();
  servers.push(await openNew(last));
  assert.equal(await client.do.add(2), 2);
});
