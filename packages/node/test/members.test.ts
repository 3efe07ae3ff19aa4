/** Members come and go while commands are applied, on real nodes (thesis §4). */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { callAt, parseAddress } from "@holdfast/node";
import { joinedId } from "@holdfast/replica";
import { eventually, freePorts, TEST_SECRET } from "@holdfast/testkit";
import type { Logger } from "holdfast/replica";
import { numberedStatus } from "../src/member/numbers.ts";
import { callNode } from "../src/network/client-call.ts";
import { PLAIN_TCP, type Transport } from "../src/network/transport.ts";
import { openPlain, type PlainNode, plainMachine } from "./plain-node.ts";

type Counter = PlainNode<number, number, number>;

const counter = plainMachine({
  initial: () => 0,
  apply: (total: number, add: number) => ({ state: total + add, result: total + add }),
});
const TIMING = { electionTimeoutMs: 400, electionTimeoutMaxMs: 800, heartbeatMs: 60 };
const NO_LOG: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Opens nodes in a temporary directory. All are closed after the test. */
async function scene(t: TestContext, count: number, timing: object = {}, secret?: string) {
  const home = await mkdtemp(join(tmpdir(), "holdfast-members-"));
  const ports = await freePorts(count);
  const addressOf = (id: number): string => `127.0.0.1:${ports[id - 1]}`;
  const nodes = new Map<number, Counter>();
  t.after(async () => {
    await Promise.all(Array.from(nodes.values(), (node) => node.close()));
    await rm(home, { recursive: true, force: true });
  });
  /** `place` determines the directory and the address. */
  const start = async (id: number, knows: readonly number[], place = id): Promise<Counter> => {
    const others = knows.map((one) => [one, addressOf(one)] as const);
    const dir = join(home, `${place}`);
    const listen = addressOf(place);
    const peers = Object.fromEntries([...others, [id, listen]]);
    const node = await openPlain({
      id,
      dir,
      listen,
      peers,
      machine: counter,
      timing: { ...TIMING, ...timing },
      log: NO_LOG,
      secret,
    });
    nodes.set(id, node);
    return node;
  };
  /** A cluster of one, whose member lists the others, so that it may add them. */
  const startFirst = async (): Promise<Counter> => {
    await (await start(1, [])).close();
    return await start(
      1,
      ports.map((_, at) => at + 1),
    );
  };
  return { addressOf, start, startFirst };
}

/** Adds 1 again and again until `stop` is called, which resolves with the number of successes. */
function writing(node: Counter): () => Promise<number> {
  let isStopped = false;
  const work = (async (): Promise<number> => {
    let done = 0;
    while (!isStopped) {
      await node.propose(1, { timeoutMs: 20_000 });
      done++;
    }
    return done;
  })();
  return () => {
    isStopped = true;
    return work;
  };
}

function idsIn(node: Counter): readonly number[] {
  return node.members.list().map(({ id }) => id);
}

function votersIn(node: Counter): readonly number[] {
  const members = node.members.list();
  const isSettled = members.every(({ part }) => part === "voter" || part === "learner");
  return isSettled ? members.filter(({ part }) => part === "voter").map(({ id }) => id) : [];
}

function isVotersOf(node: Counter, ids: readonly number[]): boolean {
  return String(votersIn(node).toSorted()) === String(ids);
}

test("a cluster of one grows to three and shrinks to one, while commands are applied", async (t) => {
  const { addressOf, start, startFirst } = await scene(t, 3);
  const first = await startFirst();
  await first.propose(0);
  const stop = writing(first);

  const removed: Counter[] = [];
  for (const id of [2, 3]) {
    await first.members.add(id, addressOf(id));
    await eventually("the new member is missed, by its number", () =>
      first.status().unreachable.some(({ peer }) => peer === id),
    );
    removed.push(await start(id, [1]));
    const wanted = [1, 2, 3].slice(0, id);
    assert.deepEqual(idsIn(first), wanted);
    await eventually("the new members", () => isVotersOf(first, wanted));
  }
  // Any node takes the request. The last one also removes the leader.
  // On a busy machine, node 2 may not have answered lately.
  const unlessSilent = (error: { reason?: string }) => {
    assert.equal(error.reason, "unreachable");
    return false;
  };
  await eventually("member 2 leads", () => first.members.lead(2).then(() => true, unlessSilent));
  assert.equal(first.members.list().find(({ isLeader }) => isLeader)?.id, 2);
  await first.members.lead(2);
  await first.members.remove(2);
  await eventually("the new members", () => isVotersOf(first, [1, 3]));
  await first.members.remove(3);
  await eventually("the new members", () => isVotersOf(first, [1]));
  for (const node of removed) {
    await eventually("it says so", () => /^was removed/.test(node.status().trouble ?? ""));
  }

  const done = await stop();
  assert.ok(done > 10, `${done} commands`);
  assert.equal(await first.ask((total) => total), done);
});

test("D7 identity-6 a lost node is replaced by one with another address and no data", async (t) => {
  const { addressOf, start } = await scene(t, 4);
  const [first, , lost] = await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])));
  assert.ok(first !== undefined && lost !== undefined);
  await first.propose(1, { timeoutMs: 20_000 });
  await eventually("all have joined", () => isVotersOf(first, [1, 2, 3]));
  await lost.close();

  await first.members.replace(3, addressOf(4));
  const next = await start(3, [1, 2], 4);

  await eventually("member 3 is well", () => next.status().trouble === undefined);
  const { result } = await next.propose(1, { timeoutMs: 20_000 });
  assert.equal(result, 2);
  const member = first.members.list().find(({ id }) => id === 3);
  assert.equal(member?.address, addressOf(4));
});

test("a learner that has missed its removal can be added again with its directory", async (t) => {
  const { addressOf, start, startFirst } = await scene(t, 2);
  const first = await startFirst();
  await first.members.add(2, addressOf(2), { votes: false });
  const learner = await start(2, [1]);
  await learner.propose(1, { timeoutMs: 20_000 });
  await learner.close();
  await first.members.remove(2);
  await first.members.add(2, addressOf(2));
  await start(2, [1]);
  await eventually("it votes", () => isVotersOf(first, [1, 2]));
});

test("D13 a node that was removed can be added again with its directory, running or not", async (t) => {
  const { addressOf, start } = await scene(t, 3);
  const [first, second] = await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])));
  assert.ok(first !== undefined && second !== undefined);
  await first.propose(1, { timeoutMs: 20_000 });

  await first.members.remove(2);
  await first.members.add(2, addressOf(2));
  await eventually("it votes again", () => isVotersOf(first, [1, 2, 3]));
  await second.close();
  const restarted = await start(2, [1, 3]);
  assert.equal((await restarted.propose(1, { timeoutMs: 20_000 })).result, 2);

  // This time it misses both changes.
  await restarted.close();
  await first.members.remove(2);
  const add = { do: "add", id: 2, address: addressOf(2) } as const;
  assert.deepEqual(first.members.plan(add), ["1 3 +2 -> 1 2 3", "1 2 3"]);
  await first.members.add(2, addressOf(2));
  const last = await start(2, [1, 3]);
  await eventually("it votes again", () => isVotersOf(first, [1, 2, 3]));
  assert.equal((await last.propose(1, { timeoutMs: 20_000 })).result, 3);
});

test("D17 MEMBERS_REFUSED: a change that makes no sense is refused with the reason", async (t) => {
  const { addressOf, startFirst } = await scene(t, 2);
  const node = await startFirst();
  await node.propose(0);
  const refused = { code: "MEMBERS_REFUSED" };

  await assert.rejects(node.members.remove(1), {
    ...refused,
    message: "Member 1 is the only voter",
  });
  await assert.rejects(node.members.remove(7), { message: "The cluster has no member 7" });
  await assert.rejects(node.members.add(1, addressOf(1)), {
    message: "The cluster has a member 1 already",
  });
  await assert.rejects(node.members.lead(7), refused);
  assert.deepEqual(node.members.plan({ do: "add", id: 2, address: addressOf(2) }), [
    "1 +2 -> 1 2",
    "1 2",
  ]);
  assert.deepEqual(votersIn(node), [1]);
});

test("MEMBERS_REFUSED: a cluster that others can't reach takes no members", async (t) => {
  const { addressOf, start } = await scene(t, 2);
  const node = await start(1, []);
  await node.propose(0);
  const home = node.status().dir;
  await node.close();
  const options = { dir: home, id: 1, machine: counter, timing: TIMING, log: NO_LOG };
  const hidden = "0.0.0.0:0";
  const again = await openPlain({ ...options, listen: hidden, peers: { 1: hidden } });
  t.after(() => again.close());
  await eventually("the cluster has its address", () => {
    return again.members.list().some(({ address }) => address === hidden);
  });
  await assert.rejects(again.members.add(2, addressOf(2)), {
    code: "MEMBERS_REFUSED",
    message: /others can't reach member 1 at 0\.0\.0\.0:0: start it again with/,
  });
});

test("the status has the numbers that people know, also for nodes that have joined later", () => {
  const ids = {
    id: joinedId(1, 2 ** 40),
    leader: joinedId(2, 2 ** 41),
    refusedBy: [joinedId(3, 7)],
  };
  const { id, leader, refusedBy } = numberedStatus({ ...ids, peers: [] } as never);
  assert.deepEqual([id, leader, refusedBy], [1, 2, [3]]);
});

test("a node answers operators, and tells what is wrong with a request", async (t) => {
  const { addressOf, start } = await scene(t, 2);
  const node = await start(1, []);
  await node.propose(0);
  const address = addressOf(1);

  assert.deepEqual(await callAt(address, { call: "members" }), node.members.list());
  await assert.rejects(callAt(address, { call: "dance" }), {
    code: "CALL_REFUSED",
    message: "Unknown request: dance",
  });
  const change = { do: "demote", id: 1 };
  await assert.rejects(callAt(address, { call: "change-members", change }), {
    code: "CALL_REFUSED",
    message: "Unknown change of the members: demote",
  });
  await assert.rejects(callAt(addressOf(2), { call: "members" }), {
    code: "NOT_REACHED",
  });
});

const isLinux = process.platform === "linux";
test("a plain caller from another machine gets no data", { skip: !isLinux }, async (t) => {
  const { addressOf, start } = await scene(t, 1, {}, `none,${TEST_SECRET}`);
  const node = await start(1, []);
  await node.propose(7);
  const snapshot = { call: "snapshot" };
  // Linux answers on all addresses in 127.0.0.0/8.
  const fromOutside: Transport = {
    ...PLAIN_TCP,
    connect: (to, onReady) => connect({ ...to, localAddress: "127.0.0.2" }, onReady),
  };
  await assert.rejects(callNode(fromOutside, addressOf(1), snapshot), {
    code: "CALL_REFUSED",
    message: /gives its data only to programs on its machine/,
  });
  assert.equal(node.status().snapshotIndex, 0);

  const chunk = await callNode(PLAIN_TCP, addressOf(1), snapshot);
  assert.ok(chunk instanceof Uint8Array);
  assert.ok(node.status().snapshotIndex > 0);
});

test("CALL_REFUSED: bytes that are no request end the connection, and harm nobody", async (t) => {
  const { addressOf, start } = await scene(t, 1, {}, "none");
  const node = await start(1, []);
  const { host, port } = parseAddress(addressOf(1));
  const socket = connect({ host, port });
  socket.on("error", () => {});
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write(Buffer.from("HOLDFAST\u0003\u0003 and more", "latin1"));
  socket.end();
  await closed;
  assert.equal(await node.propose(1).then(({ result }) => result), 1);
});

test("transfer-6 a leader that is closed hands over, and nobody waits for an election", async (t) => {
  const { start } = await scene(t, 3, { electionTimeoutMs: 8000, electionTimeoutMaxMs: 16_000 });
  const nodes = await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])));
  await Promise.all(nodes.map((node) => node.propose(1, { timeoutMs: 60_000 })));
  const leader = nodes.find((node) => node.status().role === "leader");
  const other = nodes.find((node) => node !== leader);
  assert.ok(leader !== undefined && other !== undefined);

  const before = performance.now();
  await leader.close();
  await other.propose(1, { timeoutMs: 60_000 });

  const ms = performance.now() - before;
  assert.ok(ms < 8000, `${ms} ms without a leader`);
});

test("a program on the machine of a node at 127.0.1.1 gets its data", {
  skip: !isLinux,
}, async (t) => {
  const [[port], dir] = [await freePorts(1), await mkdtemp(join(tmpdir(), "holdfast-members-"))];
  // Debian gives this address to the name of the machine, and Linux dials it from 127.0.0.1.
  const listen = `127.0.1.1:${port}`;
  const node = await openPlain({ id: 1, dir, listen, peers: { 1: listen }, machine: counter });
  t.after(() => node.close().then(() => rm(dir, { recursive: true, force: true })));
  await node.propose(7);
  assert.ok((await callAt(listen, { call: "snapshot" })) instanceof Uint8Array);
});
