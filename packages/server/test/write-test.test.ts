/** The write test: it must find every loss, and report nothing else as one. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Command } from "@holdfast/kv";
import { decodeCommand } from "@holdfast/kv";
import { OutcomeUnknownError } from "@holdfast/replica";
import { eventually } from "@holdfast/testkit";
import { ClusterClient } from "../src/page/cluster-client.ts";
import { PeerPorts } from "../src/page/peer-ports.ts";
import { WatchedServers } from "../src/page/watched-servers.ts";
import { TEST_PREFIX, WriteTest } from "../src/page/write-test.ts";
import { WriteTimes } from "../src/page/write-times.ts";
import type { FakeNode } from "./fake-node.ts";
import { openFakeServer } from "./page-scene.ts";
import { bytes, text } from "./text.ts";

const EVERYTHING = { key: bytes("\0"), rangeEnd: bytes("\0") };
const ALL = { key: bytes(TEST_PREFIX), rangeEnd: bytes("~test0") };

interface Scene {
  readonly node: FakeNode;
  readonly writes: WriteTest;
}

async function scene(t: TestContext, kept = 20): Promise<Scene> {
  const { node, address } = await openFakeServer(t, 1);
  const watching = { peers: new PeerPorts({}), onEvent() {} };
  const client = new ClusterClient(new WatchedServers([{ address }], watching, false));
  const writes = new WriteTest(client, { checkEveryMs: 50, kept });
  t.after(() => writes.stop());
  return { node, writes };
}

/** Changes the store without the test, as a bug would. */
function tamper(node: FakeNode, command: Command): void {
  node.apply(command);
}

function keysOf(node: FakeNode, range = ALL): string[] {
  const all = node.machine.store.range(range);
  return "kvs" in all ? all.kvs.map(({ key }) => text(key)) : [];
}

/** The kind of a command in the log, which names its state machine first. */
function kindOf(command: Uint8Array): Command["kind"] | undefined {
  return decodeCommand(command.subarray(1 + "store".length))?.kind;
}

async function acknowledges(writes: WriteTest, count: number): Promise<void> {
  const goal = writes.view().acknowledged + count;
  await eventually(`${count} writes are acknowledged`, () => writes.view().acknowledged >= goal);
}

test("acknowledged writes are counted, old keys are deleted, and nothing is lost", async (t) => {
  const { node, writes } = await scene(t);
  tamper(node, { kind: "put", key: bytes(`${TEST_PREFIX}1`), value: bytes("1") });
  tamper(node, { kind: "put", key: bytes("mine"), value: bytes("1") });
  writes.start();
  await acknowledges(writes, 100);
  assert.ok(keysOf(node).length <= 40, `${keysOf(node).length} keys are stored`);
  assert.ok(!keysOf(node).includes(`${TEST_PREFIX}1`));
  assert.equal(keysOf(node, EVERYTHING).length, keysOf(node).length + 1);

  writes.stop();
  const { acknowledged, isRunning } = writes.view();
  assert.equal(isRunning, false);
  writes.start();
  await acknowledges(writes, 20);
  const { lost, lostKeys } = writes.view();
  assert.ok(writes.view().acknowledged >= acknowledged + 20);
  assert.deepEqual([lost, lostKeys], [0, []]);
});

for (const [what, value] of [
  ["missing", undefined],
  ["changed", "0"],
] as const) {
  test(`a ${what} value is reported once with its key, and stops the test`, async (t) => {
    const { node, writes } = await scene(t, 1000);
    writes.start();
    await acknowledges(writes, 10);
    const victim = keysOf(node)[4] ?? "";
    const key = bytes(victim);
    if (value === undefined) tamper(node, { kind: "delete-range", key, rangeEnd: bytes("") });
    else tamper(node, { kind: "put", key, value: bytes(value) });
    await eventually("it is reported", () => writes.view().lost > 0);
    const { lost, lostKeys, isRunning } = writes.view();
    assert.deepEqual([lost, lostKeys, isRunning], [1, [victim], false]);

    writes.start();
    await acknowledges(writes, 10);
    assert.equal(writes.view().lost, 1, "it stays on record");
  });
}

test("a value that vanishes between its last read and its deletion is reported, too", async (t) => {
  const { node, writes } = await scene(t);
  const propose = node.propose.bind(node);
  let victim: string | undefined;
  node.propose = async (command, options) => {
    if (kindOf(command) === "delete-range" && victim === undefined) {
      [victim] = keysOf(node);
      const key = bytes(victim ?? "");
      if (victim !== undefined) tamper(node, { kind: "delete-range", key, rangeEnd: bytes("") });
    }
    return await propose(command, options);
  };
  writes.start();
  await eventually("it is reported", () => writes.view().lost > 0);
  assert.deepEqual(writes.view().lostKeys, [victim]);
});

test("writes with an unknown outcome count neither as acknowledged nor as lost", async (t) => {
  const { node, writes } = await scene(t);
  writes.start();
  await acknowledges(writes, 5);
  node.failure = new OutcomeUnknownError("timeout", "timeout");
  const { proposals } = node;
  await eventually("ten writes fail", () => node.proposals > proposals + 10);
  const { acknowledged } = writes.view();
  node.failure = undefined;
  await acknowledges(writes, 20);
  assert.ok(writes.view().acknowledged < acknowledged + 30, "failed writes don't count");
  assert.equal(writes.view().lost, 0);
});

test("each second has its count, median and 99th percentile, also without a write", () => {
  let now = 10_500;
  const times = new WriteTimes(() => now);
  assert.deepEqual(times.seconds(), []);
  for (let ms = 100; ms >= 1; ms--) times.add(ms);
  assert.deepEqual(times.seconds(), []);
  now = 12_900;
  times.add(7);
  now = 13_000;
  assert.deepEqual(times.seconds(), [
    { second: 10, count: 100, halfMs: 50, mostMs: 99 },
    { second: 11, count: 0, halfMs: null, mostMs: null },
    { second: 12, count: 1, halfMs: 7, mostMs: 7 },
  ]);
  now = 1_000_000;
  const { length, 0: first, [length - 1]: last } = times.seconds();
  assert.deepEqual([length, first?.second, last?.second], [90, 910, 999]);
});
