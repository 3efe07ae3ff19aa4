/** The services Lock and Election, and how etcd's recipes and ours wait for each other. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "@holdfast/node";
import { OutcomeUnknownError, ResultLostError } from "@holdfast/replica";
import { GrpcClient, RANGE, serve, TXN } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { open } from "holdfast";
import { Session } from "../src/auth/session.ts";
import * as messages from "../src/etcd/lock-messages.ts";
import { LockQueue } from "../src/etcd/lock-queue.ts";
import { HEADER_RESPONSE } from "../src/etcd/maintenance-messages.ts";
import { LEASE_GRANT } from "../src/etcd/remotes.ts";
import { Call } from "../src/rpc/call.ts";
import { type Scene, withApi } from "./api-scene.ts";
import type { FakeNode } from "./fake-node.ts";
import { newDir } from "./server-scene.ts";
import { base64, bytes, text } from "./text.ts";

const ELECTION = "v3electionpb.Election";
const LOCK = ["v3lockpb.Lock/Lock", messages.LOCK_REQUEST, messages.LOCK_RESPONSE] as const;
const UNLOCK = ["v3lockpb.Lock/Unlock", messages.UNLOCK_REQUEST, HEADER_RESPONSE] as const;
const CAMPAIGN = [
  `${ELECTION}/Campaign`,
  messages.CAMPAIGN_REQUEST,
  messages.CAMPAIGN_RESPONSE,
] as const;
const PROCLAIM = [`${ELECTION}/Proclaim`, messages.PROCLAIM_REQUEST, HEADER_RESPONSE] as const;
const RESIGN = [`${ELECTION}/Resign`, messages.RESIGN_REQUEST, HEADER_RESPONSE] as const;
const LEADER = [`${ELECTION}/Leader`, messages.LEADER_REQUEST, messages.LEADER_RESPONSE] as const;
const OBSERVE = [`${ELECTION}/Observe`, messages.LEADER_REQUEST, messages.LEADER_RESPONSE] as const;

const name = bytes("n");
const QUEUE = { kind: "range", key: bytes("n/"), rangeEnd: bytes("n0") } as const;

/** With the leases 1 to 4. */
function withLeases(story: (scene: Scene) => Promise<void>): Promise<void> {
  return withApi((scene) => {
    for (const id of [1n, 2n, 3n, 4n]) scene.node.apply({ kind: "lease-grant", id, ttl: 60 });
    return story(scene);
  });
}

function queueIs({ machine }: FakeNode, keys: string): Promise<unknown> {
  return eventually(`the queue is ${keys}`, () => {
    const found = machine.store.range(QUEUE, { user: "root", authRevision: 1e6 });
    return "kvs" in found && found.kvs.map(({ key }) => text(key)).join() === keys;
  });
}

function callOf(session?: Session): Call {
  const call = new Call("protobuf", { address: "" }, { metadata: () => undefined }, systemClock());
  call.session = session;
  return call;
}

test("a waiter that leaves or loses its lease is passed over, and leaves no key", async () => {
  await withLeases(async ({ node, grpc }) => {
    const { key } = await grpc.call(LOCK, { name, lease: 1n });
    const leaving = grpc.open(LOCK);
    leaving.end({ name, lease: 2n });
    const losing = grpc.call(LOCK, { name, lease: 3n });
    const last = grpc.call(LOCK, { name, lease: 4n });
    await queueIs(node, "n/1,n/2,n/3,n/4");

    node.apply({ kind: "lease-revoke", id: 3n });
    await assert.rejects(losing, { status: 2, message: "mutex: session is expired" });
    leaving.cancel();
    await queueIs(node, "n/1,n/4");
    const { header } = await grpc.call(UNLOCK, { key });

    assert.deepEqual(await last, { header, key: bytes("n/4") });
    await assert.rejects(grpc.call(LOCK, { name, lease: 9n }), { status: 5 });
  });
});

test("a member that lags gives no lock to a lease that has ended", async () => {
  await withLeases(async ({ node, grpc }) => {
    await grpc.call(LOCK, { name, lease: 1n });
    const waiting = grpc.call(LOCK, { name, lease: 2n });
    await queueIs(node, "n/1,n/2");
    let catchUp = (): void => {};
    node.gate = new Promise((resolve) => {
      catchUp = resolve;
    });
    const { reads } = node;

    node.apply({ kind: "lease-revoke", id: 1n });
    await eventually("it asks the majority", () => node.reads > reads);
    node.apply({ kind: "lease-revoke", id: 2n });
    catchUp();

    await assert.rejects(waiting, { message: "mutex: session is expired" });
  });
});

test("a call that is sent again keeps its place, even if the first one ends later", async () => {
  await withLeases(async ({ node, service, grpc }) => {
    const { key } = await grpc.call(LOCK, { name, lease: 1n });
    const lost = callOf();
    const first = new LockQueue(service, name, lost).acquire(2n, bytes(""));
    const other = grpc.call(LOCK, { name, lease: 3n });
    await queueIs(node, "n/1,n/2,n/3");
    const again = grpc.call(LOCK, { name, lease: 2n });
    await eventually("it has arrived", () => node.proposals === 4);

    lost.signal.fire();
    await assert.rejects(first);
    await grpc.call(UNLOCK, { key });

    await grpc.call(UNLOCK, await again);
    await other;
  });
});

test("a call that is sent again and ends at once takes the key out of the queue", async () => {
  await withLeases(async ({ node, service, grpc }) => {
    await grpc.call(LOCK, { name, lease: 1n });
    const [lost, again] = [callOf(), callOf()];
    const first = new LockQueue(service, name, lost).acquire(2n, bytes(""));
    await queueIs(node, "n/1,n/2");
    // Its put is applied, and its first read fails.
    node.peekFailure = new Error("no state");
    const ended = assert.rejects(first);
    const second = new LockQueue(service, name, again).acquire(2n, bytes(""));
    await assert.rejects(second);
    node.peekFailure = undefined;
    lost.signal.fire();

    await ended;
    await queueIs(node, "n/1");
  });
});

test("a call that fails doesn't take the lock from another call with the same lease", async () => {
  await withLeases(async ({ node, service, grpc }) => {
    const { key } = await grpc.call(LOCK, { name, lease: 1n });
    const campaign = grpc.call(CAMPAIGN, { name, lease: 2n, value: bytes("two") });
    await queueIs(node, "n/1,n/2");
    const lost = callOf();
    const late = new LockQueue(service, name, lost).acquire(2n, bytes("two"));
    await eventually("its put is applied", () => node.machine.store.revision === 4);
    // The member of the late call is cut off, so its deletion reaches the log after the grant.
    let heal = (): void => {};
    const healed = new Promise<void>((resolve) => {
      heal = resolve;
    });
    const propose = node.propose.bind(node);
    const proposed = new Promise<void>((resolve) => {
      node.propose = (...args) => {
        node.propose = propose;
        resolve();
        return healed.then(() => propose(...args));
      };
    });
    const left = assert.rejects(late);
    lost.signal.fire();
    await proposed;

    await grpc.call(UNLOCK, { key });
    await campaign;
    const { proposals } = node;
    heal();
    await left;

    await eventually("the deletion is applied", () => node.proposals > proposals);
    const { kv } = await grpc.call(LEADER, { name });
    assert.deepEqual([kv?.createRevision, kv?.lease, kv?.value], [3, 2n, bytes("two")]);
  });
});

test("a key that is written after its call has timed out is deleted", async () => {
  await withLeases(async ({ node, grpc }) => {
    const propose = node.propose.bind(node);
    node.propose = (command, options) => {
      let outcome: ReturnType<typeof propose> | undefined;
      Object.assign(node, { propose, outcome: () => (outcome ??= propose(command, options)) });
      return Promise.reject(new OutcomeUnknownError("timeout", "Timed out"));
    };

    await assert.rejects(grpc.call(LOCK, { name, lease: 1n }), { status: 14 });

    await eventually("a put and a deletion", () => node.machine.store.revision === 3);
    await queueIs(node, "");
  });
});

test("a key whose response is lost in a snapshot is deleted, unless another call may own it", async () => {
  await withLeases(async ({ node, grpc }) => {
    const propose = node.propose.bind(node);
    const lockInVain = (lease: bigint, meanwhile = (): void => {}) => {
      node.propose = async (command, options) => {
        node.propose = propose;
        const applied = await propose(command, options);
        meanwhile();
        throw new ResultLostError(applied);
      };
      return assert.rejects(grpc.call(LOCK, { name, lease }), /its response is lost/);
    };
    const lockAgain = (lease: bigint): void => {
      node.apply({ kind: "delete-range", key: bytes(`n/${lease}`) });
      node.apply({ kind: "put", key: bytes(`n/${lease}`), lease });
    };

    await lockInVain(1n, () => lockAgain(1n));
    await lockInVain(2n, () => {
      lockAgain(2n);
      node.apply({ kind: "compact", revision: node.machine.store.revision });
    });
    await lockInVain(3n);

    await queueIs(node, "n/1,n/2");
  });
});

test("a queue is used with the permissions of the caller, which may change while it waits", async () => {
  await withLeases(async ({ node, service }) => {
    const { store } = node.machine;
    const permission = { type: "readwrite", ...QUEUE } as const;
    for (const user of ["root", "ann"]) {
      node.apply({ kind: "user-add", name: user, options: { noPassword: true } });
      node.apply({ kind: "role-add", name: user });
      node.apply({ kind: "user-grant-role", user, role: user });
    }
    node.apply({ kind: "role-grant-permission", name: "ann", permission });
    node.apply({ kind: "auth-enable" });
    const root = { user: "root", authRevision: store.auth.revision };
    const [one, two] = [callOf(new Session(store, "ann")), callOf(new Session(store, "ann"))];
    const lock = (of: string, lease: bigint, call: Call) =>
      new LockQueue(service, bytes(of), call).acquire(lease, bytes(""));

    await assert.rejects(lock("other", 1n, one), { message: "etcdserver: permission denied" });
    await assert.rejects(lock("n", 1n, callOf()), { message: "etcdserver: user name is empty" });
    await lock("n", 1n, one);
    const waiting = lock("n", 2n, two);
    await queueIs(node, "n/1,n/2");
    store.apply({ kind: "role-add", name: "new" }, 0, root);
    two.signal.fire();

    await assert.rejects(waiting);
    await queueIs(node, "n/1");
  });
});

test("observers see each value of each leader, and a former leader can't proclaim", async () => {
  await withLeases(async ({ node, grpc, post }) => {
    await assert.rejects(grpc.call(LEADER, { name }), { message: "election: no leader" });
    await assert.rejects(grpc.call(RESIGN, { leader: undefined }), { status: 2 });
    const { leader } = await grpc.call(CAMPAIGN, { name, lease: 1n, value: bytes("a") });
    assert.deepEqual(leader, { name, key: bytes("n/1"), revision: 2, lease: 1n });
    const observer = grpc.open(OBSERVE);
    observer.end({ name });
    const observed = async () => text((await observer.next())?.kv?.value ?? bytes(""));
    assert.equal(await observed(), "a");
    const next = post("/v3/election/campaign", { name: base64("n"), value: base64("c") });
    await eventually("it waits with a lease of its own", () => node.machine.store.revision === 3);

    await grpc.call(PROCLAIM, { leader, value: bytes("b") });
    await grpc.call(RESIGN, { leader });

    assert.deepEqual([await observed(), await observed()], ["b", "c"]);
    assert.equal(((await next).body as { leader: { rev: string } }).leader.rev, "3");
    assert.deepEqual((await grpc.call(LEADER, { name })).kv?.value, bytes("c"));
    await assert.rejects(grpc.call(PROCLAIM, { leader, value: bytes("d") }), {
      message: "election: not leader",
    });
  });
});

test("observers see a new leader whose key was last written together with the old one's", async () => {
  await withLeases(async ({ node, grpc }) => {
    const puts = ["n/1", "n/2"].map((key) => ({ kind: "put", key: bytes(key) }) as const);
    for (const put of puts) node.apply(put);
    node.apply({ kind: "txn", success: puts });
    const observer = grpc.open(OBSERVE);
    observer.end({ name });
    await observer.next();

    node.apply({ kind: "delete-range", key: bytes("n/1") });
    node.apply({ kind: "put", key: bytes("n/2") });

    const { kv } = (await observer.next()) ?? assert.fail();
    assert.deepEqual([kv?.key, kv?.modRevision], [bytes("n/2"), 4]);
  });
});

test("each read of a queue ends its call, which frees the revision that it has kept", async (t) => {
  await withLeases(async ({ service, grpc }) => {
    const { mock } = t.mock.method(service.store.reads, "stream");
    await grpc.call(CAMPAIGN, { name, lease: 1n, value: bytes("a") });
    await grpc.call(LEADER, { name });

    const areOver = mock.calls.map(({ arguments: [, , , waiter] }) => waiter?.aborted);
    assert.deepEqual(areOver, [true, true, true]);
  });
});

test("a compaction takes no value of the leader from an observer", async () => {
  await withLeases(async ({ node, grpc }) => {
    await grpc.call(CAMPAIGN, { name, lease: 1n, value: bytes("a") });
    const observer = grpc.open(OBSERVE);
    observer.end({ name });
    await observer.next();
    for (const value of [bytes("b"), bytes("c")])
      node.apply({ kind: "put", key: bytes("n/1"), value, lease: 1n });
    node.apply({ kind: "compact", revision: 4 });
    for (const value of [bytes("b"), bytes("c")])
      assert.deepEqual((await observer.next())?.kv?.value, value);
  });
});

test("the library, the services and the recipe of etcd's clients share one queue", async (t) => {
  await using member = await open({ dir: newDir(t) });
  const grpc = new GrpcClient(`http://${(await serve(member, { listen: "127.0.0.1:0" })).address}`);
  t.after(() => grpc.close());
  const lease = 0x694d7c1f2e3a5b04n;
  const key = bytes(`n/${lease.toString(16)}`);
  const count = async () => (await grpc.call(RANGE, QUEUE)).count;
  const mine = await member.lock("n");

  // What etcdctl sends. It waits while the oldest key isn't its own.
  await grpc.call(LEASE_GRANT, { kind: "lease-grant", id: lease, ttl: 60 });
  const oldest = { ...QUEUE, sortTarget: "create", sortOrder: "ascend", limit: 1 } as const;
  const { responses } = await grpc.call(TXN, {
    kind: "txn",
    compare: [{ key, target: "create", result: "equal", operand: 0 }],
    success: [{ kind: "put", key, lease }, oldest],
  });
  assert.equal(responses[1]?.kind === "range" && responses[1].kvs[0]?.createRevision, mine.token);
  await mine.release();
  assert.equal(await member.tryLock("n"), undefined);

  const terms = member.lead("n")[Symbol.asyncIterator]();
  const term = terms.next();
  await eventually("the library waits", async () => (await count()) === 2);
  const campaign = grpc.call(CAMPAIGN, { name, lease: 0n, value: bytes("last") });
  await eventually("the service waits", async () => (await count()) === 3);
  await grpc.call(UNLOCK, { key });
  const { token } = (await term).value;
  assert.equal((await grpc.call(LEADER, { name })).kv?.createRevision, token);
  await terms.return?.();
  const { header, leader } = await campaign;
  assert.equal((await grpc.call(RANGE, { ...QUEUE, revision: header?.revision })).count, 1);
  assert.deepEqual(await member.holder("n"), { holder: "last", token: leader?.revision });
});
