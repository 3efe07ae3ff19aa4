/** Each row of the table in docs/reference/security.md, on real members with auth enabled. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { callAt, parseAddress } from "@holdfast/node";
import { GrpcClient, PageServer, PUT, serve, serveInternally } from "@holdfast/server";
import { CertificateAuthority, eventually, freePorts, TEST_SECRET } from "@holdfast/testkit";
import { connect, machine, open, share, type TlsOptions } from "holdfast";
import { Gate } from "../src/auth/gate.ts";
import { etcdMethods } from "../src/etcd/methods.ts";
import { memberRoutes } from "../src/http/member-routes.ts";
import type { Route } from "../src/http/routes.ts";
import { liveRoutes } from "../src/page/page-routes.ts";
import { addUsers, DENIED, EMPTY, gateway, signIn, succeed } from "./auth-scene.ts";
import { FakeNode } from "./fake-node.ts";
import { ask, pemOf } from "./requests.ts";
import { newDir, openAlone, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const ROWS = readFileSync(
  new URL("../../../../docs/reference/security.md", import.meta.url),
  "utf8",
)
  .split("\n")
  .map((line) => line.split("|").map((cell) => cell.trim()))
  .map(([, port, what = "", who]) => ({ port, who, names: what.match(/(?<=`)[\w/.-]+(?=`)/g) }));

const OPERATORS = [
  "backups",
  "status",
  "look",
  "store",
  "machine",
  "state",
  "names",
  "problems",
  "lock-ages",
  "keys",
  "history",
  "snapshot",
  "plan-members",
  "priority",
  "init",
  "candidacy",
  "space",
  "values",
  "renew",
  "adopt",
  "adopt-file",
];
/** It accepts the secret, but dials plain TCP. Plain callers have the rights of `none`. */
const PLAIN = { secret: `none,${TEST_SECRET}` };
const NO_MESSAGE = { encode: () => new Uint8Array(0), decode: () => ({}) };
const counter = machine({
  state: () => ({ sum: 0 }),
  commands: { add: (state, n: number) => (state.sum += n) },
  queries: { sum: (state) => state.sum },
});

function whoMay(port: string, name: string): string | undefined {
  const rows = ROWS.filter((row) => row.port === port && row.names?.includes(name));
  assert.equal(rows.length, 1, `security.md needs one row for ${name} on the ${port} port`);
  return rows[0]?.who;
}

async function openTwo(t: TestContext, tls?: TlsOptions) {
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const members = { 1: first, 2: second };
  const timing = { heartbeatMs: 50, electionTimeoutMs: 400 };
  const openOne = async (id: number, dir: string) => {
    const options = { id, dir, members, timing, machine: counter, log: QUIET, ...PLAIN };
    const member = await open({ ...options, ...(tls && { tls }) });
    t.after(() => member.close());
    return member;
  };
  const dir = newDir(t);
  const [one, two] = await Promise.all([openOne(1, dir), openOne(2, newDir(t))]);
  await two.with({ timeoutMs: 30_000 }).do.add(1);
  return { one, two, dir, first };
}

/** A follower's change of the members goes to the leader's port for peers. */
async function assertMembersPass({ one, two }: Awaited<ReturnType<typeof openTwo>>) {
  const [leader, follower] = one.status().role === "leader" ? [one, two] : [two, one];
  await follower.members.add(3, `127.0.0.1:${(await freePorts(1))[0]}`, { votes: false });
  await eventually("a third member", () => leader.members.list().length === 3);
}

async function assertRefused(t: TestContext, address: string, message: RegExp, tls?: TlsOptions) {
  const [at, access] = [address, { ...PLAIN, tls }];
  for (const call of [...OPERATORS, "change-members"]) {
    assert.equal(whoMay("peer", call), "root");
    await assert.rejects(callAt(at, { call, pass: "0".repeat(64) }, access), { message }, call);
  }
  for (const call of ["members", "roster"]) assert.equal(whoMay("peer", call), "anyone");
  // Of the numbers by which members know each other, it may show none.
  const { members: listed } = Object(await callAt(at, { call: "roster" }, access));
  assert.match(JSON.stringify(listed), /^\[\{"id":1,"tag":\d{1,10},/);
  assert.equal(Object(await callAt(at, { call: "members" }, access)).length, 2);
  assert.equal(whoMay("peer", "who"), "anyone");
  // It passes the guard, and is unknown only because these members have a list.
  await assert.rejects(callAt(at, { call: "who" }, access), { reason: "unknown-call" });
  assert.equal(whoMay("peer", "connect"), "root");
  const options = { members: [address], machine: counter, log: QUIET, ...access };
  const client = await connect(options);
  t.after(() => client.close());
  await eventually("the reason", () => message.test(client.status().trouble ?? ""));
  await assert.rejects(client.with({ timeoutMs: 20 }).do.add(1), {
    code: "NOT_DONE",
    detail: message,
  });
}

/** A resumed session would skip the check of a certificate that has expired since. */
async function assertNotResumed(address: string, tls: TlsOptions): Promise<void> {
  const options = { ...parseAddress(address), ...pemOf(tls) };
  const before = connectTls(options).resume();
  const [session] = await once(before, "session");
  const after = connectTls({ ...options, session });
  await once(after, "secureConnect");
  const isResumed = after.isSessionReused();
  for (const socket of [before, after]) socket.destroy();
  assert.equal(isResumed, false, address);
}

async function assertMethods(t: TestContext, url: string, alice: string): Promise<void> {
  const service = new FakeNode().serve();
  const grpc = new GrpcClient(url);
  t.after(() => grpc.close());
  for (const { name, paths, access = "root" } of etcdMethods(service, new Gate(service))) {
    assert.equal(whoMay("client", name.replace(/^grpc.*\.|^.*\//, "")), access, name);
    const refusals = {
      anyone: [],
      user: [["", EMPTY]],
      root: [
        ["", EMPTY],
        [alice, DENIED],
      ],
    };
    for (const [token = "", message] of refusals[access]) {
      await assert.rejects(
        grpc.call([name, NO_MESSAGE, NO_MESSAGE], {}, { token }),
        { message },
        name,
      );
      for (const path of paths) assert.equal((await gateway(url, token)(path))["error"], message);
    }
  }
}

async function assertRoutes(url: string, metrics: string, alice: string): Promise<void> {
  const routes: [string, Pick<Route, "method">][] = [
    ...memberRoutes(new FakeNode().serve(), () => ""),
    ...liveRoutes(() => assert.fail()),
    ["/", { method: "GET" }],
  ];
  const statuses = { anyone: [200, 200, 200], user: [401, 200, 200], root: [401, 403, 200] };
  for (const [path, { method }] of routes) {
    // The checks of /readyz and the like share its row.
    const who = whoMay("client", path.replace(/^(\/\w+z)\/.*/, "$1")) as keyof typeof statuses;
    const body = method === "POST" ? JSON.stringify({ key: base64("a/1"), name: "a" }) : undefined;
    const seen: number[] = [];
    for (const authorization of ["", alice, `Basic ${base64("root:root:secret")}`]) {
      seen.push((await ask(url + path, { headers: { authorization }, body })).status);
    }
    // This cluster has no schedule, so whoever passes the guard of a job's route is told that.
    const passed = path.startsWith("/jobs/") ? 404 : 200;
    assert.deepEqual(seen, statuses[who].with(-1, passed), path);
    assert.equal((await ask(metrics + path, { body })).status, who === "anyone" ? 200 : 404, path);
  }
  assert.equal(whoMay("metrics", "/metrics"), "anyone");
  const page = await fetch(url, { headers: { authorization: `Basic ${base64("root:wrong")}` } });
  assert.match(page.headers.get("www-authenticate") ?? "", /^Basic /);
  await page.body?.cancel();
}

test("J16 without TLS, auth guards each method and route, and closes the port for peers", async (t) => {
  const cluster = await openTwo(t);
  const { one, two, first, dir } = cluster;
  const metrics = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const server = await serveInternally(one, {
    listen: "127.0.0.1:0",
    etcd: { listenMetrics: [metrics] },
  });
  const url = `http://${server.address}`;
  const other = `http://${(await serve(two, { listen: "127.0.0.1:0" })).address}`;
  const early = await connect({ members: [first], machine: counter, log: QUIET, ...PLAIN });
  t.after(() => early.close());
  await early.do.add(1);
  const lease = await two.lock("before");
  await addUsers(gateway(url));
  let isEnabling = true;
  const writes = (async () => {
    while (isEnabling) await two.kv.put("own", "value");
  })();
  await succeed(gateway(url), "auth/enable").finally(() => {
    isEnabling = false;
  });
  await writes;
  await two.kv.get("own");

  await assert.rejects(early.do.add(1), { code: "NOT_DONE", reason: "forbidden" });
  const alice = await signIn(other, "alice");
  await assertMethods(t, url, alice);
  await assertRoutes(url, metrics, alice);
  await assertRefused(t, first, /serves only members: use their secret/);

  assert.equal(whoMay("none", "open"), "the program, as root");
  assert.equal((await two.kv.get("own"))?.value, "value");
  assert.equal(await two.with({ lease }).do.add(1), 3);
  await (await two.map("things")).set("one", 1);
  const headers = { authorization: await signIn(url, "root") };
  await eventually("the page shows both members", async () => {
    const page = Object(await (await fetch(`${other}/live/store`, { headers })).json());
    return (
      page.machines?.length === 2 && /before.*things/.test(JSON.stringify([page.locks, page.maps]))
    );
  });
  await lease.release();
  await assertMembersPass(cluster);

  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) =>
    one.isFile(),
  );
  const disk = Buffer.concat(
    files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))),
  );
  assert.deepEqual([disk.includes("scrypt1$"), disk.includes(":secret")], [true, false]);
});

test("with auth, the secret and the directory count as root, but a page doesn't lend them", async (t) => {
  const dir = newDir(t);
  const member = await open({ dir, machine: counter, log: QUIET });
  t.after(() => member.close());
  const post = gateway(`http://${(await serve(member, { listen: "127.0.0.1:0" })).address}`);
  await addUsers(post);
  await succeed(post, "auth/enable");
  const { address } = member.status();

  await using worker = await share({ dir, machine: counter, log: QUIET });
  await using client = await connect({ members: [address], machine: counter, log: QUIET });

  assert.deepEqual([await worker.do.add(1), await client.do.add(1)], [1, 2]);
  const servers = [{ address, kind: "peer" } as const];
  const page = await PageServer.open({ address: { host: "127.0.0.1", port: 0 }, servers });
  t.after(() => page.close());
  const body = JSON.stringify({ key: base64("b") });
  assert.equal((await ask(`${page.url}v3/kv/range`, { body })).status, 403);
});

test("a member that catches up with auth drops the changes that strangers have asked for", async (t) => {
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const timing = { heartbeatMs: 20, electionTimeoutMs: 200 };
  const options = { timing, machine: counter, log: QUIET, ...PLAIN };
  const founder = { id: 1, dir: newDir(t), ...options };
  await (await open({ ...founder, members: { 1: first } })).close();
  const one = await open({ ...founder, members: { 1: first, 2: second } });
  t.after(() => one.close());
  const server = await serveInternally(one, { listen: "127.0.0.1:0" });
  const post = gateway(`http://${server.address}`);
  await succeed(post, "auth/user/add", { name: "root", options: { no_password: true } });
  await succeed(post, "auth/user/grant", { user: "root", role: "root" });
  await one.do.add(1);
  await one.members.add(2, second, { votes: false });
  const learner = { id: 2, dir: newDir(t), members: { 1: first, 2: second }, ...options };
  const before = await open(learner);
  await before.ask.sum().finally(() => before.close());
  await succeed(post, "auth/enable");
  server.setCutOff(true);
  const two = await open(learner);
  t.after(() => two.close());

  const at = second;
  const change = { do: "add", id: 3, address: "127.0.0.1:1", votes: false } as const;
  const calls = Promise.allSettled([
    callAt(at, { call: "change-members", change }, PLAIN),
    callAt(at, { call: "adopt", id: 1 }, PLAIN),
  ]);
  await callAt(at, { call: "members" }, PLAIN);
  server.setCutOff(false);

  assert.deepEqual(
    (await calls).map(({ status }) => status),
    ["rejected", "rejected"],
  );
  assert.equal(one.members.list().length, 2);
});

test("a server that ignores the names in certificates has no port for root's", async (t) => {
  const ca = new CertificateAuthority(newDir(t));
  const [own, root] = [ca.sign("member"), ca.sign("root", { usage: "clientAuth" })];
  const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const ports = { listen, peers: { 1: listen }, client: "https://127.0.0.1:0" };
  const etcd = { ignoresCertificateNames: true };
  const plain = await openAlone(t, { ...ports, tls: own, clientTls: own, etcd, log: QUIET });
  const url = plain.replace("http", "https");
  const post = gateway(url, undefined, pemOf(root));
  await succeed(post, "auth/user/add", { name: "root", password: "r" });
  await succeed(post, "auth/user/grant", { user: "root", role: "root" });
  await succeed(post, "auth/enable");

  const grpc = new GrpcClient(url, pemOf(root));
  t.after(() => grpc.close());
  const put = { kind: "put", key: bytes("k") } as const;
  await assert.rejects(grpc.call(PUT, put), { message: EMPTY });
  assert.equal((await post("auth/user/list"))["error"], EMPTY);
  assert.equal((await ask(`${url}/store`, pemOf(root))).status, 401);
  const at = listen;
  await assert.rejects(callAt(at, { call: "snapshot" }, { tls: root }), {
    message: /--client-cert-auth/,
  });

  const { token } = await post("auth/authenticate", { name: "root", password: "r" });
  await grpc.call(PUT, put, { token: String(token) });
  await callAt(at, { call: "status" }, { tls: own });
});

test("with TLS, the name in a certificate is the user, and only root's opens the port for peers", async (t) => {
  const ca = new CertificateAuthority(newDir(t));
  const own = ca.sign("member");
  const root = ca.sign("root", { usage: "clientAuth" });
  const alice = ca.sign("alice", { usage: "clientAuth" });
  const cluster = await openTwo(t, own);
  const { one, first } = cluster;
  const server = await serve(one, { listen: "https://127.0.0.1:0", clientTls: own });
  const url = `https://${server.address}`;
  const asRoot = gateway(url, undefined, pemOf(root));
  await addUsers(asRoot);
  await succeed(asRoot, "auth/enable");

  const grpc = new GrpcClient(url, pemOf(alice));
  t.after(() => grpc.close());
  await grpc.call(PUT, { kind: "put", key: bytes("a/1") });
  await assert.rejects(grpc.call(PUT, { kind: "put", key: bytes("b") }), { message: DENIED });
  await succeed(asRoot, "auth/user/list");
  assert.equal((await gateway(url, undefined, pemOf(own))("lease/grant"))["error"], DENIED);

  for (const address of [server.address, first]) await assertNotResumed(address, alice);
  await assertRefused(t, first, /needs a member's certificate, or/, alice);
  const client = await connect({ members: [first], machine: counter, log: QUIET, tls: root });
  t.after(() => client.close());
  await client.kv.put("b", "by root");
  assert.equal((await client.kv.get("b"))?.value, "by root");
  assert.equal(await client.do.add(1), 2);
  assert.ok((await callAt(first, { call: "snapshot" }, { tls: root })) instanceof Uint8Array);

  assert.equal(whoMay("page", "/live"), "no one");
  const servers = [{ address: first, kind: "peer" } as const];
  const page = await PageServer.open({
    address: { host: "127.0.0.1", port: 0 },
    servers,
    access: { tls: root },
  });
  t.after(() => page.close());
  for (const path of ["v3/kv/range", "v3/kv/put", "history"]) {
    const body = JSON.stringify({ key: base64("b") });
    assert.equal((await ask(`${page.url}${path}`, { body })).status, 403, path);
  }
  assert.equal((await ask(`${page.url}store`)).status, 503);
  await assertMembersPass(cluster);
});
