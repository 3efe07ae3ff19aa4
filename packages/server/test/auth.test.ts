/** Signing in, the life of tokens, and what users may do with keys, watches and leases. */

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { EMPTY_REQUEST } from "@holdfast/kv";
import { systemClock } from "@holdfast/node";
import { KEEP_ALIVE, PUT, WATCH } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { Gate } from "../src/auth/gate.ts";
import { Passwords } from "../src/auth/passwords.ts";
import { JOB_PATHS } from "../src/http/job-actions.ts";
import { Call } from "../src/rpc/call.ts";
import { Calls } from "../src/rpc/calls.ts";
import { systemHost } from "../src/system-host.ts";
import { type Scene, withApi } from "./api-scene.ts";
import {
  ALICES,
  addUsers,
  DENIED,
  EMPTY,
  gateway,
  INVALID,
  type Post,
  signIn,
  succeed,
} from "./auth-scene.ts";
import { FakeNode } from "./fake-node.ts";
import { ask } from "./requests.ts";
import { base64, bytes } from "./text.ts";

interface Users extends Scene {
  readonly root: Post;
  readonly alice: Post;
  /** That of alice. */
  readonly token: string;
}

const passwords = new Passwords(systemHost(16));
const FAILED = "etcdserver: authentication failed, invalid user ID or password";
const OWN = { key: base64("a/1") };
const OTHER = { key: base64("b") };

function withUsers(story: (scene: Users) => Promise<void>, now = Date.now): Promise<void> {
  const begin = async (scene: Scene) => {
    const { url } = scene;
    await addUsers(gateway(url));
    await succeed(gateway(url), "auth/enable");
    const token = await signIn(url, "alice");
    const root = gateway(url, await signIn(url, "root"));
    await story(Object.assign(scene, { root, alice: gateway(url, token), token }));
  };
  return withApi(begin, { host: { ...systemHost(), date: now }, passwords });
}

async function errorOf(answer: ReturnType<Post>): Promise<unknown> {
  return (await answer)["error"];
}

/** Makes `node` a follower that gets these changes only when it goes through the leader. */
function lag(node: FakeNode, changes: () => void): void {
  let isBehind = true;
  const catchUp = () => {
    if (isBehind) changes();
    isBehind = false;
  };
  const [read, propose] = [node.read.bind(node), node.propose.bind(node)];
  node.read = (look) => {
    catchUp();
    return read(look);
  };
  node.propose = (...args) => {
    catchUp();
    return propose(...args);
  };
}

test("J16 a user gets only its keys, also by nested transactions, leases and history", async () => {
  await withUsers(async ({ root, alice, url, token, grpc }) => {
    await succeed(alice, "kv/put", OWN);
    await grpc.call(PUT, { kind: "put", key: bytes("a/2") }, { token });
    await succeed(gateway(url, `Bearer ${token}`), "kv/range", ALICES);
    for (const [ID, key] of [OWN, OTHER].entries()) {
      await succeed(root, "lease/grant", { ID: ID + 1, TTL: 60 });
      await succeed(root, "kv/put", { ...key, lease: ID + 1 });
    }
    const nested = (inner: object) => ({ failure: [{ request_txn: { success: [inner] } }] });
    const refused: [string, object][] = [
      ["kv/range", { ...ALICES, range_end: base64("\0") }],
      ["kv/txn", nested({ request_range: OTHER })],
      ["kv/txn", nested({ request_put: OTHER })],
      ["kv/put", { ...OWN, lease: 2 }],
      ["lease/timetolive", { ID: 2, keys: true }],
      ["lease/revoke", { ID: 2 }],
      ["lease/keepalive", { ID: 2 }],
      ["../history", OTHER],
      ["auth/user/get", { name: "root" }],
    ];
    for (const [path, body] of refused)
      assert.equal(await errorOf(alice(path, body)), DENIED, path);
    await succeed(alice, "../history", OWN);
    await succeed(alice, "lease/timetolive", { ID: 2 });
    assert.deepEqual((await alice("lease/timetolive", { ID: 1, keys: true }))["keys"], [OWN.key]);
    assert.deepEqual((await alice("lease/leases"))["leases"], [{ ID: "1" }]);
    assert.deepEqual((await alice("auth/user/get", { name: "alice" }))["roles"], ["alice"]);
    assert.deepEqual((await root("auth/user/list"))["users"], ["alice", "root"]);
    const wide = await alice("watch", { create_request: { ...OWN, range_end: base64("\0") } });
    assert.equal(Object(wide["result"]).cancel_reason, DENIED);
  });
});

test("a token ends when it is unused, and with its password or user", async () => {
  let now = 1e12;
  const story = async ({ url, token, alice, root, node }: Users) => {
    const anyone = gateway(url);
    const login = (name: string, password: string) =>
      anyone("auth/authenticate", { name, password });
    await succeed(root, "auth/user/add", { name: "bare", options: { no_password: true } });
    for (const name of ["alice", "bare", "unknown"]) {
      assert.equal(await errorOf(login(name, "")), FAILED);
    }
    const [, ...rest] = token.split(".");
    const claim = (name: string) => [Buffer.from(name).toString("base64url"), ...rest.slice(0, 2)];
    const unsigned = createHmac("sha256", "").update(claim("bare").join(".")).digest("base64url");
    for (const wrong of [["x"], [...claim("root"), rest[2]], [...claim("bare"), unsigned]]) {
      assert.equal(await errorOf(gateway(url, wrong.join("."))("kv/range", OWN)), INVALID);
    }
    const hashed = root("auth/user/add", { name: "bob", hashedPassword: "JDJhJDEw" });
    assert.match(String(await errorOf(hashed)), /^hashedPassword isn't supported/);

    for (let round = 0; round < 3; round++) {
      now += 299_000;
      await succeed(alice, "kv/range", OWN);
    }
    assert.equal(await errorOf(root("kv/range", OWN)), INVALID);
    await succeed(root, "auth/authenticate", { name: "root", password: "root:secret" });

    const admin = gateway(url, await signIn(url, "root"));
    await succeed(admin, "auth/user/changepw", { name: "alice", password: "alice:secret" });
    assert.equal(await errorOf(alice("kv/range", OWN)), INVALID);
    const again = gateway(url, await signIn(url, "alice"));
    await succeed(again, "kv/range", OWN);
    await succeed(admin, "auth/user/delete", { name: "alice" });
    assert.equal(await errorOf(again("kv/range", OWN)), INVALID);

    await succeed(admin, "auth/disable");
    const { reads } = node;
    await succeed(again, "kv/range", { ...OTHER, serializable: true });
    assert.equal(node.reads, reads);
    assert.match(String(await errorOf(login("root", ""))), /authentication is not enabled/);
  };
  await withUsers(story, () => now);
});

test("no one signs in with an empty password, by token or by HTTP Basic", async () => {
  await withUsers(async ({ url, root, alice }) => {
    await succeed(root, "auth/user/changepw", { name: "alice", password: "" });
    await succeed(root, "auth/user/add", { name: "empty" });
    await succeed(root, "auth/user/add", { name: "bare", options: { no_password: true } });
    await succeed(root, "auth/user/changepw", { name: "bare", password: "bare:secret" });
    assert.equal(await errorOf(alice("kv/range", OWN)), INVALID);
    for (const name of ["alice", "empty", "bare"]) {
      for (const password of ["", "\0", `${name}:secret`]) {
        const basic = gateway(url, `Basic ${base64(`${name}:${password}`)}`);
        assert.equal(await errorOf(basic("lease/leases")), FAILED);
        assert.equal(await errorOf(gateway(url)("auth/authenticate", { name, password })), FAILED);
      }
    }
  });
});

test("each request on a stream extends its token, but doesn't bring it back", async () => {
  let now = 1e12;
  const story = async ({ grpc, token, alice, root }: Users) => {
    const [renewals, watches] = [grpc.open(KEEP_ALIVE, { token }), grpc.open(WATCH, { token })];
    const renew = () => {
      renewals.send({ kind: "lease-keep-alive", id: 1n });
      return renewals.next();
    };
    const askProgress = () => {
      watches.send({ progress: {} });
      return watches.next();
    };
    const askStatus = () => alice("auth/status");
    for (const use of [renew, askProgress, renew, askProgress, askStatus]) {
      await use();
      now += 299_000;
    }
    await succeed(alice, "kv/range", OWN);
    assert.equal(await errorOf(root("kv/range", OWN)), INVALID);

    now += 301_000;
    await renew();
    assert.equal(await errorOf(alice("kv/range", OWN)), INVALID);
  };
  await withUsers(story, () => now);
});

test("tokens and their streams don't come back with auth, or with a new user of their name", async () => {
  await withUsers(async ({ url, grpc, token, alice, root }) => {
    const renewals = grpc.open(KEEP_ALIVE, { token });
    renewals.send({ kind: "lease-keep-alive", id: 1n });
    await renewals.next();
    await succeed(root, "auth/disable");
    await succeed(root, "auth/enable");
    for (const post of [alice, root]) assert.equal(await errorOf(post("kv/put", OWN)), INVALID);
    await assert.rejects(renewals.next(), { message: INVALID });

    const admin = gateway(url, await signIn(url, "root"));
    const again = gateway(url, await signIn(url, "alice"));
    await succeed(again, "kv/put", OWN);
    await succeed(admin, "auth/user/delete", { name: "alice" });
    await succeed(admin, "auth/user/add", { name: "alice", password: "alice:secret" });
    assert.equal(await errorOf(again("lease/leases")), INVALID);
  });
});

test("a password that is checked while auth is disabled gets no token that works", async (t) => {
  await withUsers(async ({ url, root }) => {
    const verify = t.mock.method(passwords, "verify", async () => {
      await succeed(root, "auth/disable");
      return true;
    });
    const alice = gateway(url, await signIn(url, "alice"));
    verify.mock.restore();
    await succeed(root, "auth/enable");
    assert.equal(await errorOf(alice("kv/put", OWN)), INVALID);
  });
});

test("a member that is behind catches up before it judges a token", async () => {
  await withUsers(async ({ node: leader, token }) => {
    const { users } = leader.machine.store.auth.state;
    const addAll = (node: FakeNode) => {
      for (const { name, hashedPassword } of users) {
        node.apply({ kind: "user-add", name, hashedPassword });
        node.apply({ kind: "role-add", name });
        node.apply({ kind: "user-grant-role", user: name, role: name });
      }
      const permission = { type: "readwrite", key: bytes("a/1") } as const;
      node.apply({ kind: "role-grant-permission", name: "alice", permission });
    };
    for (const knowsUsers of [false, true]) {
      await withApi(async ({ node, url }) => {
        if (knowsUsers) addAll(node);
        lag(node, () => {
          if (!knowsUsers) addAll(node);
          node.apply({ kind: "auth-enable" });
        });
        const alice = gateway(url, token);
        await succeed(alice, "kv/put", OWN);

        const asRoot = (command: Parameters<FakeNode["apply"]>[0]) => () =>
          void node.machine.store.apply(command, 0, { user: "root", authRevision: 0 });
        lag(node, asRoot({ kind: "role-add", name: `unrelated` }));
        await succeed(alice, "kv/put", OWN);
        lag(node, asRoot({ kind: "user-change-password", name: "alice", hashedPassword: "x" }));
        assert.equal(await errorOf(alice(knowsUsers ? "kv/put" : "kv/range", OWN)), INVALID);
      });
    }
  });
});

test("a member that has missed the start of auth serves only the certificates of users", async () => {
  const behind = (name?: string) => {
    const node = new FakeNode();
    node.apply({ kind: "user-add", name: "root", options: { noPassword: true } });
    node.apply({ kind: "user-grant-role", user: "root", role: "root" });
    lag(node, () => node.apply({ kind: "auth-enable" }));
    const service = node.serve();
    const call = new Call(
      "json",
      { address: "", name },
      { metadata: () => undefined },
      systemClock(),
    );
    const run = (method: string, answer: () => unknown) => {
      const row = { name: method, paths: [], request: EMPTY_REQUEST, response: EMPTY_REQUEST };
      const calls = new Calls(service, new Gate(service));
      return calls.answer<object, object>(
        { ...row, kind: "unary", answer: answer as never },
        {},
        call,
      );
    };
    return { service, call, run };
  };
  const key = bytes("k");
  const [writer, reader] = [behind("root"), behind("root")];
  await writer.run("Put", () => writer.service.execute({ kind: "put", key }, writer.call));
  await reader.run("Range", () => reader.service.range({ key }, reader.call, { bytesMax: 99 }));
  const added = behind().run("etcdserverpb.Cluster/MemberAdd", () => ({}));
  await assert.rejects(added, { message: EMPTY });
  const { run, service, call } = behind("stranger");
  const grant = () => service.execute({ kind: "lease-grant", id: 1n, ttl: 5 }, call);
  await assert.rejects(run("LeaseGrant", grant), { message: DENIED });
});

test("a member that is behind does nothing for an old password, or for no one", async () => {
  await withUsers(async ({ node, url, root }) => {
    const { store } = node.machine;
    await succeed(root, "lease/grant", { ID: 1, TTL: 60 });
    const { hashedPassword } = store.auth.state.users[0] ?? assert.fail();
    const asRoot = (command: Parameters<FakeNode["apply"]>[0]) =>
      store.apply(command, 0, { user: "root", authRevision: 0 });
    // So it can't catch up before it admits a call.
    node.standing.hasLeader = false;
    const writes: [string, object][] = [
      ["auth/disable", {}],
      ["kv/compaction", { revision: 1 }],
      ["lease/revoke", { ID: 1 }],
      ["lease/keepalive", { ID: 1 }],
      ["maintenance/alarm", { action: "ACTIVATE", alarm: "NOSPACE" }],
    ];
    for (const [path, body] of writes) {
      lag(node, () => asRoot({ kind: "user-change-password", name: "root", hashedPassword: "x" }));
      assert.equal(await errorOf(root(path, body)), INVALID, path);
      asRoot({ kind: "user-change-password", name: "root", hashedPassword });
    }
    for (const path of ["lease/leases", "lease/timetolive"]) {
      asRoot({ kind: "auth-disable" });
      lag(node, () => node.apply({ kind: "auth-enable" }));
      assert.equal(await errorOf(gateway(url)(path, { ID: 1 })), EMPTY, path);
    }
  });
});

test("a member that is behind acts on no schedule for a caller who has lost the right", async () => {
  await withUsers(async ({ node, url, root, token }) => {
    const asRoot = (command: Parameters<FakeNode["apply"]>[0]) =>
      node.machine.store.apply(command, 0, { user: "root", authRevision: 0 });
    const statusOf = async (path: string, authorization: string) =>
      (await ask(url + path, { headers: { authorization }, body: '{"name":"report"}' })).status;
    for (const path of JOB_PATHS) {
      await succeed(root, "auth/user/grant", { user: "alice", role: "root" });
      assert.equal(await statusOf(path, token), 404, path);
      lag(node, () => asRoot({ kind: "user-revoke-role", name: "alice", role: "root" }));
      assert.equal(await statusOf(path, token), 403, path);
    }
    for (const path of JOB_PATHS) {
      asRoot({ kind: "auth-disable" });
      lag(node, () => node.apply({ kind: "auth-enable" }));
      assert.equal(await statusOf(path, ""), 401, path);
    }
  });
});

test("streams survive other changes of auth, and end with their permission", async () => {
  await withUsers(async ({ grpc, token, root, alice }) => {
    const watches = grpc.open(WATCH, { token });
    const renewals = grpc.open(KEEP_ALIVE, { token });
    const range = { key: bytes("a/"), rangeEnd: bytes("a0"), filters: [] };
    const rest = { startRevision: 0, prevKv: false, progressNotify: false, watchId: 0 };
    watches.send({ create: { ...range, ...rest } });
    assert.equal((await watches.next())?.created, true);
    await succeed(alice, "lease/grant", { ID: 1, TTL: 60 });

    await succeed(root, "auth/role/add", { name: "unrelated" });
    await succeed(alice, "kv/put", { ...OWN, lease: 1 });
    assert.equal((await watches.next())?.events?.length, 1);
    renewals.send({ kind: "lease-keep-alive", id: 1n });
    assert.equal((await renewals.next())?.ttl, 60);

    await succeed(root, "auth/role/revoke", { role: "alice", ...ALICES });
    assert.equal((await watches.next())?.cancelReason, DENIED);
    renewals.send({ kind: "lease-keep-alive", id: 1n });
    await assert.rejects(renewals.next(), { status: 7 });
    await succeed(root, "auth/user/changepw", { name: "alice", password: "new" });
    await assert.rejects(watches.next(), { status: 16, message: INVALID });
  });
});

test("enabling auth ends the streams of those who haven't signed in", async () => {
  await withApi(
    async ({ url, grpc, node, api }) => {
      await addUsers(gateway(url));
      const renewals = grpc.open(KEEP_ALIVE);
      renewals.send({ kind: "lease-keep-alive", id: 1n });
      await renewals.next();
      const events = await fetch(`${url}/events`);

      await succeed(gateway(url), "auth/enable");
      node.eventLog.add({ at: 1, node: 2, kind: "other", text: "secret" });

      await assert.rejects(renewals.next(), { message: EMPTY });
      await eventually("the events end", () => api.eventReaders === 0);
      assert.doesNotMatch(await events.text(), /secret/);
    },
    { passwords },
  );
});

test("hashes are salted, the same password is checked once, and few checks may wait", async () => {
  const hash = await passwords.hash("p");
  assert.notEqual(await passwords.hash("p"), hash);
  // More than may wait.
  const checks = Array.from({ length: 200 }, () => passwords.verify("u", "p", hash));
  assert.ok((await Promise.all(checks)).every(Boolean));
  assert.equal(await passwords.verify("u", "q", hash), false);
  const guesses = Array.from({ length: 129 }, (_, at) => passwords.verify("u", `${at}`, hash));
  await assert.rejects(Promise.all(guesses), { message: "etcdserver: too many requests" });
});
