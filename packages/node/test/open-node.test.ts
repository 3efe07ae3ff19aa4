/**
 * openPlain on real directories and loopback TCP: the README's example, crashes, restarts, closing,
 * invalid options.
 */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, freePorts, tmpDir } from "@holdfast/testkit";
import { type Machine, type NodeOptions, openNode } from "holdfast/replica";
import { openPlain, type PlainMachine, type PlainNode, plainMachine } from "./plain-node.ts";

const journal = plainMachine({
  initial: (): string[] => [],
  apply: (lines: string[], line: string) => ({ state: lines, result: lines.push(line) }),
});
type Journal = PlainNode<string, number, string[]>;
type JournalOptions = NodeOptions<PlainMachine<string, number, string[]>>;

const TIMING = { electionTimeoutMs: 150, electionTimeoutMaxMs: 300, heartbeatMs: 40 };

/** Options of a new cluster of `count` nodes. */
async function clusterOptions(
  context: TestContext,
  count: number,
): Promise<readonly JournalOptions[]> {
  const dir = tmpDir(context);
  const ports = await freePorts(count);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  return ports.map((port, i) => ({
    id: i + 1,
    dir: join(dir, `${i + 1}`),
    listen: `127.0.0.1:${port}`,
    peers,
    machine: journal,
    timing: TIMING,
  }));
}

async function leaderOf(nodes: readonly Journal[]): Promise<Journal> {
  let leader: Journal | undefined;
  await eventually("a leader that most follow", () => {
    leader = nodes.find((node) => {
      const { id } = node.status();
      const followers = nodes.filter((one) => one.status().leader === id);
      return node.status().role === "leader" && followers.length > nodes.length / 2;
    });
    return leader !== undefined;
  });
  assert(leader !== undefined);
  return leader;
}

test("the README's example, with one node", async (context) => {
  const dir = tmpDir(context);
  const [port] = await freePorts(1);

  const counter = plainMachine({
    initial: () => 0,
    apply: (total: number, add: number) => ({ state: total + add, result: total + add }),
  });
  {
    await using node = await openPlain({
      id: 1,
      dir,
      listen: `127.0.0.1:${port}`,
      peers: { 1: `127.0.0.1:${port}` },
      machine: counter,
      timing: TIMING,
    });
    assert.equal((await node.propose(5)).result, 5);
    const { result } = await node.propose(7, { signal: AbortSignal.timeout(5000) });
    assert.equal(result, 12);
    assert.equal(
      node.peek((total) => total),
      12,
    );
  }
  // The directory and the port are free again, and the total is still there.
  await using again = await openPlain({
    id: 1,
    dir,
    listen: `127.0.0.1:${port}`,
    peers: { 1: `127.0.0.1:${port}` },
    machine: counter,
    timing: TIMING,
  });
  assert.equal((await again.propose(1)).result, 13);
});

test("three nodes: all accept commands, and two continue while one is away", async (context) => {
  const options = await clusterOptions(context, 3);
  const nodes = await Promise.all(options.map((one) => openPlain(one)));
  context.after(() => Promise.all(nodes.map((node) => node.close())));
  await leaderOf(nodes);

  const results = await Promise.all(nodes.map((node, i) => node.propose(`from ${i + 1}`)));
  assert.deepEqual(results.map(({ result }) => result).sort(), [1, 2, 3]);

  const leader = await leaderOf(nodes);
  const gone = leader.status().id;
  await leader.close();
  const rest = nodes.filter((node) => node !== leader);
  const next = await leaderOf(rest);
  assert.equal((await next.propose("without it")).result, 4);

  const mine = options[gone - 1];
  assert(mine !== undefined);
  const back = await openPlain(mine);
  nodes.push(back);
  assert.equal((await back.propose("back again", { timeoutMs: 10_000 })).result, 5);
  const lines = back.peek((all) => [...all]);
  assert.equal(lines.length, 5);
  assert.deepEqual(lines.slice(3), ["without it", "back again"]);
  for (const node of rest) {
    await eventually("all have the same", () => node.peek((all) => all.length) === 5);
    assert.deepEqual(
      node.peek((all) => [...all]),
      lines,
    );
  }
});

test("three nodes: one that was away for long catches up with a snapshot over TCP", async (context) => {
  const snapshot = { everyEntries: 50, trailingEntries: 0 };
  const options = (await clusterOptions(context, 3)).map((one) => ({ ...one, snapshot }));
  const nodes = await Promise.all(options.map((one) => openPlain(one)));
  context.after(() => Promise.all(nodes.map((node) => node.close())));
  const leader = await leaderOf(nodes);
  const away = nodes.find((node) => node !== leader);
  assert(away !== undefined);
  await away.close();
  let lines = 0;
  // A leader keeps its log for a peer that it considers reachable, so this may take several
  // snapshots.
  await eventually("the log is cut", async () => {
    const batch = Array.from({ length: 50 }, () => leader.propose("x".repeat(5000)));
    lines += (await Promise.all(batch)).length;
    return leader.status().logStart > 100;
  });

  const mine = options[away.status().id - 1];
  assert(mine !== undefined);
  const back = await openPlain(mine);
  nodes.push(back);
  await eventually("it has all", () => back.peek((all) => all.length) === lines);
  assert.equal(back.status().snapshotIndex > 100, true);
});

test("snapshot: the entries kept in the log are limited in number and bytes", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  for (const [policy, trailing] of [
    [{ trailingEntries: 7 }, 7],
    [{ trailingEntries: 7, trailingBytes: 5000 }, 4],
  ] as const) {
    const snapshot = { everyEntries: 0, everyBytes: 0, kept: 1, ...policy };
    const node = await openPlain({ ...first, snapshot });
    for (let i = 0; i < 20; i++) await node.propose("x".repeat(1000));
    const index = await node.snapshot();
    await eventually("the log is cut", () => node.status().logStart === index - trailing);
    await node.close();
  }
});

test("close() settles pending proposals and releases the directory", async (context) => {
  const options = await clusterOptions(context, 3);
  const [first] = options;
  assert(first !== undefined);
  const node = await openPlain(first);
  const waiting = node.propose("nobody leads");
  const rejected = assert.rejects(waiting, { code: "RAFT_NOT_COMMITTED", reason: "closed" });
  await assert.rejects(openPlain(first), { code: "DIR_IN_USE" });
  assert.equal(node.close(), node.close());
  await node.close();
  await rejected;
  assert.equal(node.status().state, "closed");
  await (await openPlain(first)).close();
});

test("a second node is rejected until the first one has closed", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  const node = await openPlain(first);
  await node.propose("it leads");
  // Their write to the disk takes longer than the second node's attempt to lock the directory.
  const waiting = Promise.allSettled(
    Array.from({ length: 24 }, () => node.propose("x".repeat(500_000))),
  );
  const closing = node.close();
  await assert.rejects(openPlain(first), { code: "DIR_IN_USE" });
  await closing;
  await waiting;
  const second = await openPlain(first);
  assert.ok((await second.propose("after it")).result > 1);
  await second.close();
});

test("signal: an aborted signal prevents opening, and aborting it later closes the node", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  await assert.rejects(openPlain({ ...first, signal: AbortSignal.abort() }), {
    name: "AbortError",
  });
  const controller = new AbortController();
  const node = await openPlain({ ...first, signal: controller.signal });
  controller.abort();
  await eventually("it is closed", () => node.status().state === "closed");
  await node.close();
});

test("signal: an abort during the replay of the log doesn't wait for its end", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  const node = await openPlain(first);
  await Promise.all(["a", "b", "c"].map((line) => node.propose(line)));
  await node.close();
  const controller = new AbortController();
  let applied = 0;
  const apply = (lines: string[]) => {
    applied++;
    controller.abort();
    return { state: lines, result: 0 };
  };
  const machine = plainMachine({ initial: (): string[] => [], apply });

  const opened = openPlain({ ...first, machine, signal: controller.signal });

  await assert.rejects(opened, { name: "AbortError" });
  assert.equal(applied, 1);
  await (await openPlain(first)).close();
});

test("signal: it doesn't keep closed nodes in memory", async (context) => {
  const [first] = await clusterOptions(context, 1);
  const { signal } = new AbortController();
  for (let round = 0; round < 3; round++) {
    await (await openPlain({ ...first, signal } as JournalOptions)).close();
  }
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("a port in use or another node's directory gives a specific error, and nothing stays open", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  const { port } = new URL(`tcp://${first.listen}`);
  const otherServer = createServer().listen(Number(port), "127.0.0.1");
  await new Promise((resolve) => otherServer.once("listening", resolve));
  await assert.rejects(openPlain(first), { code: "ADDRESS_IN_USE" });
  await new Promise((resolve) => otherServer.close(resolve));
  await (await openPlain(first)).close();
  const peers = { 2: first.listen };
  await assert.rejects(openPlain({ ...first, id: 2, peers }), { code: "STORE_IDENTITY" });
  await (await openPlain(first)).close();
});

test("a machine that throws stops the node and calls onFailure; close() releases the directory", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  const failures: Error[] = [];
  const throwing = plainMachine({
    initial: (): string[] => [],
    apply: (lines: string[], line: string) => {
      assert.notEqual(line, "poison");
      return { state: lines, result: lines.push(line) };
    },
  });
  const node = await openPlain({
    ...first,
    machine: throwing,
    onFailure: (error) => failures.push(error),
  });
  await node.propose("fine");
  await assert.rejects(node.propose("poison"), { code: "RAFT_OUTCOME_UNKNOWN" });
  assert.equal(node.status().state, "failed");
  assert.deepEqual(
    failures.map((error) => "code" in error && error.code),
    ["MACHINE_FAILED"],
  );
  await node.close();
  const fixed = await openPlain(first);
  await eventually("the entry is applied", () => fixed.peek((lines) => lines.length) === 2);
  await fixed.close();
});

test("a byte-level machine works", async (context) => {
  const [first] = await clusterOptions(context, 1);
  assert(first !== undefined);
  const seen: string[] = [];
  const machine = {
    apply: (command: Uint8Array) => seen.push(Buffer.from(command).toString()),
    snapshot: () => [Buffer.from(seen.join("\n"))],
    restore: () => {},
  };
  const node = await openNode({ ...first, machine });
  assert.equal((await node.propose(Buffer.from("raw"))).result, 1);
  assert.equal(
    node.peek((own) => own === machine),
    true,
  );
  await node.close();
});

const GOOD: NodeOptions<Machine<number>> = {
  id: 1,
  dir: "/nonexistent/holdfast",
  listen: "127.0.0.1:7001",
  peers: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002" },
  machine: { apply: () => 0, snapshot: () => [], restore: () => {} },
};

const WRONG: readonly [field: string, options: Partial<Record<keyof JournalOptions, unknown>>][] = [
  ["id", { id: 0 }],
  ["id", { id: "1" }],
  ["dir", { dir: "" }],
  ["listen", { listen: "7001" }],
  ["peers", { peers: { 2: "127.0.0.1:7002" } }],
  ["peers", { peers: { ...GOOD.peers, x: "127.0.0.1:7003" } }],
  ["peers.2", { peers: { ...GOOD.peers, 2: "nowhere" } }],
  ["peers.2", { peers: { ...GOOD.peers, 2: "127.0.0.1:7001" } }],
  ["peers.2", { peers: { ...GOOD.peers, 2: "localhost:07001" } }],
  ["machine", { machine: {} }],
  ["machine", { machine: { apply: () => 0 } }],
  ["machine", { machine: { apply: () => 0, snapshot: () => [] } }],
  ["snapshot.everyEntries", { snapshot: { everyEntries: -1 } }],
  ["snapshot.trailingBytes", { snapshot: { trailingBytes: 0.5 } }],
  ["snapshot.kept", { snapshot: { kept: 0 } }],
  ["limits.proposalsMax", { limits: { proposalsMax: 0 } }],
  ["limits.commandBytesMax", { limits: { commandBytesMax: 0.5 } }],
  ["timing.heartbeatMs", { timing: { heartbeatMs: 5000 } }],
  ["log", { log: { warn: () => {} } }],
  ["tls", { tls: null }],
  ["tls.keyFile", { tls: { certificateFile: "a.crt", caFile: "ca.crt" } }],
];

/** Misspelled options, as users without a type checker may write them. */
const MISSPELLED = {
  peer: { peer: {} },
  "timing.heartbeat": { timing: { heartbeat: 5 } },
  "tls.cert": { tls: { cert: "a.crt" } },
};
for (const [field, wrong] of Object.entries(MISSPELLED)) {
  test(`openNode: an unknown option is rejected: ${field}`, async () => {
    const options = { ...GOOD, ...wrong } as typeof GOOD;
    await assert.rejects(openNode(options), { code: "HOLDFAST_CONFIG", field });
  });
}

for (const [field, wrong] of WRONG) {
  test(`openNode: an invalid ${field} is named in the error: ${JSON.stringify(wrong)}`, async () => {
    const options = { ...GOOD, ...wrong } as typeof GOOD;
    await assert.rejects(openNode(options), (error: Error & { code?: string; field?: string }) => {
      assert.equal(error.code, "HOLDFAST_CONFIG");
      assert.equal(error.field, field);
      assert.match(error.message, new RegExp(`^${field}: `));
      return true;
    });
  });
}
