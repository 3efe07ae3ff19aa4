/** Clients of real members. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { CertificateAuthority, eventually, freePorts, tmpDir } from "@holdfast/testkit";
import { type Client, connect, type Logger, machine, open } from "holdfast";

const NO_LOG: Logger = { debug() {}, info() {}, warn() {}, error() {} };
const lists = machine({
  state: () => ({}),
  commands: {},
  queries: { read: (_state, _key: string): number[] => [] },
});

test("a client locks, maps and watches like a member", async (t) => {
  const dir = await mkdtemp(join(tmpdir(), "holdfast-client-"));
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const counter = machine({
    state: () => ({ total: 0 }),
    commands: { add: (state, by: number) => (state.total += by) },
    queries: { total: (state) => state.total },
  });
  const member = await open({ dir, listen: address, machine: counter, log: NO_LOG });
  const client = await connect({ members: [address], machine: counter, log: NO_LOG });
  t.after(async () => {
    await client.close();
    await member.close();
    await rm(dir, { recursive: true, force: true });
  });

  const lock = await client.lock("order:42");
  const waiting = member.lock("order:42");
  assert.equal(await client.with({ lease: lock }).do.add(2), 2);
  await lock[Symbol.asyncDispose]();
  const next = await waiting;
  assert.ok(next.token > lock.token);
  await next[Symbol.asyncDispose]();

  const flags = await client.map<string>("flags");
  await (await member.map<string>("flags")).set("checkout", "new");
  await eventually("the client sees the change", () => flags.get("checkout") === "new");

  const totals: number[] = [];
  for await (const total of client.watch.total()) {
    totals.push(total);
    if (total === 2) void member.do.add(1);
    else break;
  }
  assert.deepEqual(totals, [2, 3]);
  assert.deepEqual(client.status(), { member: address, members: [address], trouble: undefined });
});

test("with TLS, a client needs a certificate of the same CA", async (t) => {
  const dir = await mkdtemp(join(tmpdir(), "holdfast-client-tls-"));
  const ca = new CertificateAuthority(dir);
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const options = { machine: lists, log: NO_LOG };
  const tls = ca.sign("member");
  const member = await open({ ...options, dir: join(dir, "data"), listen: address, tls });
  const clients: Client<object, NonNullable<(typeof lists)["queries"]>>[] = [];
  t.after(async () => {
    await Promise.all([...clients, member].map((one) => one.close()));
    await rm(dir, { recursive: true, force: true });
  });
  const ask = async (more: object): Promise<unknown> => {
    const client = await connect({ ...options, members: [address], ...more });
    clients.push(client);
    return await client.with({ timeoutMs: 2000 }).ask.read("all");
  };

  assert.deepEqual(await ask({ tls: ca.sign("client", { names: "DNS:worker.example" }) }), []);
  await assert.rejects(ask({}), { detail: /it uses TLS, so the option tls is needed here, too/ });
  const stranger = new CertificateAuthority(dir, "other-ca").sign("stranger");
  await assert.rejects(ask({ tls: stranger }), {
    detail: /its certificate isn't signed by the CA/,
  });
});

test("who can't be reached is named, with the reason", async (t) => {
  const [port] = await freePorts(1);
  const stranger = createServer((socket) =>
    socket.on("error", () => {}).end("HTTP/1.1 400\r\n\r\n"),
  );
  stranger.listen(0, "127.0.0.1");
  await once(stranger, "listening");
  const { port: other } = stranger.address() as { readonly port: number };
  const client = await connect({
    members: [`127.0.0.1:${port}`, `127.0.0.1:${other}`],
    machine: lists,
    log: NO_LOG,
  });
  t.after(async () => {
    await client.close();
    stranger.close();
  });
  await assert.rejects(client.with({ timeoutMs: 1000 }).ask.read("all"), (error) => {
    const { message, detail } = Object(error);
    assert.equal(message, "No member can be reached");
    assert.match(detail, new RegExp(`127.0.0.1:${port}: connect ECONNREFUSED`));
    assert.match(detail, new RegExp(`127.0.0.1:${other}: another program listens there`));
    return true;
  });

  await assert.rejects(connect({ members: [] }), { code: "HOLDFAST_CONFIG", field: "members" });
  await assert.rejects(connect({ members: ["a:1", "b"] }), { field: "members[1]" });
});

test("events() tells which member serves the client, what it has lost, and when it has trouble", async (t) => {
  const dir = tmpDir(t);
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  const client = await connect({ members: [listen], log: NO_LOG });
  const kinds: string[] = [];
  const reading = (async () => {
    for await (const { kind, text, isTrouble } of client.events()) {
      kinds.push(kind);
      if (kind !== "trouble") continue;
      assert.equal(isTrouble, true);
      assert.match(
        text,
        /^This client can't reach the cluster: 127.0.0.1:\d+: connect ECONNREFUSED/,
      );
    }
  })();
  for (const _start of [1, 2]) {
    await eventually("it has trouble", () => kinds.at(-1) === "trouble");
    await using _member = await open({ dir, listen, log: NO_LOG });
    await eventually("it is connected", () => kinds.at(-1) === "connected");
  }
  await eventually("it has trouble again", () => kinds.at(-1) === "trouble");
  await client.close();
  await reading;
  const outage = ["connected", "disconnected", "trouble"];
  assert.deepEqual(kinds, ["trouble", ...outage, ...outage]);
});

test("a client reads more than fits into one answer", async (t) => {
  const dir = tmpDir(t);
  await using member = await open({ dir });
  const { address } = member.status();
  await using client = await connect({ members: [address] });
  const keys = Array.from({ length: 60 }, (_, at) => `k${10 + at}`);
  for (const key of keys) await member.kv.put(`all/${key}`, "x".repeat(400_000));
  const items = await client.kv.list({ prefix: "all/k" });
  assert.deepEqual(
    items.map(({ key }) => key),
    keys.map((key) => `all/${key}`),
  );
  assert.deepEqual([...(await client.map("all")).keys()], keys);
  assert.deepEqual(client.status().members, [address], "no address that is only for listening");
});
