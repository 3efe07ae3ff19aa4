/** The order of a caller's commands and their time limits, alike on members and clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterPort, machine, readAnswer } from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const before = machine({
  state: () => ({ list: [] as number[] }),
  commands: { old: ({ list }, nth: number) => void list.push(nth) },
  queries: { list: ({ list }) => list },
});
const after = { ...before, commands: { ...before.commands, added: before.commands.old } };

const WAYS: Record<string, (stage: ClientScene, member: ClusterPort) => ClusterPort> = {
  member: (_stage, member) => member,
  client: (stage) => stage.connect(ADDRESSES.slice(0, 1)),
};

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, nth) => nth);
}

async function listOf({ application }: ClusterPort): Promise<unknown> {
  return readAnswer(await application.ask("list", undefined, {}));
}

for (const [way, portOf] of Object.entries(WAYS)) {
  test(`application-3 a ${way}'s commands keep their order while they wait for an upgrade`, () =>
    withClients(1, async (stage) => {
      const { port: member } = await stage.start(1, after);
      await Promise.all([stage.start(2, after), stage.start(3, before)]);
      const port = portOf(stage, member);
      const run = (name: string, nth: number, timeoutMs = 60_000) =>
        port.application.run(name, nth, { timeoutMs });
      await run("old", -2);
      // One that has given up holds nothing back, and one that all know doesn't wait.
      await assert.rejects(run("added", -9, 1000), { name: "NotDone", reason: "old-members" });
      const calls = [run("added", 0), run("old", -1)];
      for (const nth of upTo(200).slice(1)) {
        if (nth === 50) await stage.crash(3).then(() => stage.start(3, after));
        calls.push(run("added", nth));
        await stage.clock.sleep(20);
      }
      await Promise.all(calls);
      assert.deepEqual(await listOf(port), [-2, -1, ...upTo(200)]);
    }));

  test(`a ${way}'s commands keep their order while the member is overloaded`, () =>
    withClients(2, async (stage) => {
      stage.options = { proposalsMax: 10 };
      const [{ port: member }] = await stage.startAll(before);
      const port = portOf(stage, member);
      await listOf(port);
      const calls: Promise<unknown>[] = [];
      for (const nth of upTo(100)) {
        calls.push(port.application.run("old", nth, { timeoutMs: 60_000 }));
        if (nth % 15 === 0) await stage.clock.sleep(3);
      }
      await Promise.all(calls);
      assert.deepEqual(await listOf(port), upTo(100));
    }));

  test(`a ${way}'s commands keep their order when its leader is cut off and drops some`, async () => {
    for (const seed of [1, 2, 3, 4]) {
      await withClients(seed, async (stage) => {
        if (seed > 2) stage.options = { proposalsMax: 5 };
        const members = await stage.startAll(before);
        const [{ port: member }] = members;
        const port = portOf(stage, member);
        await listOf(port);
        for (const { replica } of members) replica.request({ kind: "transfer", to: 1 });
        const calls: Promise<unknown>[] = [];
        for (const nth of upTo(60)) {
          if (nth === 10) stage.network.isolate(1);
          if (nth === 50) stage.network.heal();
          calls.push(port.application.run("old", nth, { timeoutMs: 60_000 }));
          await stage.clock.sleep(100);
        }
        await Promise.all(calls);
        assert.deepEqual(await listOf(port), upTo(60), `seed ${seed}`);
      });
    }
  });

  for (const proposalsMax of [10_000, 20]) {
    test(`a ${way}'s commands keep their order while leaders change, ${proposalsMax} at a time`, () =>
      withClients(5, async (stage) => {
        stage.options = { proposalsMax };
        const members = await stage.startAll(before);
        const port = portOf(stage, members[0].port);
        await listOf(port);
        const calls: Promise<unknown>[] = [];
        for (const nth of upTo(600)) {
          const to = 1 + ((nth / 50) % 3);
          if (nth % 50 === 0)
            for (const one of members) one.replica.request({ kind: "transfer", to });
          if (nth % 150 === 75) for (const [one, ends] of stage.connections) one.break(ends);
          calls.push(port.application.run("old", nth, { timeoutMs: 60_000 }));
          await stage.clock.sleep(nth % 10 === 9 ? 20 : 0.5);
        }
        await Promise.all(calls);
        assert.deepEqual(await listOf(port), upTo(600));
      }));
  }

  test(`a ${way} doesn't propose a write whose time has run out`, () =>
    withClients(3, async (stage) => {
      const [{ port: member }] = await stage.startAll(before);
      const port = portOf(stage, member);
      await port.application.run("old", 0, {});
      const put = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) } as const;
      await assert.rejects(port.application.run("old", 1, { timeoutMs: 0 }), { name: "NotDone" });
      await assert.rejects(port.store.execute(put, { timeoutMs: 0 }), { name: "NotDone" });
      await stage.clock.sleep(1000);
      assert.deepEqual([await listOf(port), member.store.local.revision], [[0], 1]);
    }));
}

test("the long time limit after a member's start ends with its first success", () =>
  withClients(4, async (stage) => {
    const { cluster } = await stage.start(1, before);
    const first = cluster.do.old(0);
    await stage.clock.sleep(20_000);
    for (const id of [2, 3]) await stage.start(id, before);
    await first;
    for (const id of [2, 3]) await stage.crash(id);
    const calledAt = stage.clock.now();
    await assert.rejects(cluster.kv.get("key"), { name: "NotDone" });
    assert.equal(Math.round((stage.clock.now() - calledAt) / 1000), 5);
  }));
