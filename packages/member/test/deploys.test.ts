/** A release that changes a command without a new version doesn't change what was answered. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, machine, nextVersion } from "@holdfast/library";
import { foundedBy } from "@holdfast/testkit";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { afterPlaceholder } from "./old-entries.ts";

const shopAt = (price: number) =>
  machine({
    state: () => ({ takings: 0, stock: "" }),
    commands: {
      sell(state) {
        state.takings += price;
        return state.takings;
      },
      give(state) {
        state.takings += price;
      },
      quote: () => price,
      later: (_state, afterMs: number, at: At) => at.schedule("sale", { afterMs, command: "sell" }),
      fill(state, bytes: number) {
        state.stock = "x".repeat(bytes);
      },
    },
    queries: { takings: ({ takings }) => takings },
  });

type Shop = Awaited<ReturnType<typeof start>>;
const start = (stage: MemberScene, id: number, price: number) => stage.start(id, shopAt(price));
const troubleOf = ({ parts }: Pick<Shop, "parts">) =>
  parts.problems.find(({ isTrouble }) => isTrouble)?.text;
const syncsOf = (stage: MemberScene) => stage.disks.get(1)?.syncs;

function withOne(scene: (stage: MemberScene, shop: Shop) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    await scene(stage, await start(stage, 1, 10));
  });
}

/** Three sales at 10 that were saved, and one that the member has answered just before a kill. */
async function killedAfter(stage: MemberScene, shop: Shop, last: "sell" | "give" | "quote") {
  for (let sale = 0; sale < 3; sale++) await shop.cluster.do.sell();
  await stage.clock.sleep(5000);
  await shop.cluster.do[last]();
  await stage.kill(1);
}

test("application-20 alone, the past stays after a close or a pause, release after release", async () => {
  for (const stop of ["close", "kill", "crash"] as const) {
    await withOne(async (stage, first) => {
      let [shop, takings] = [first, 0];
      for (const price of [10, 12, 15]) {
        takings += price;
        assert.equal(await shop.cluster.do.sell(), takings);
        await (stop === "close" ? shop.cluster.close() : stage.clock.sleep(2000));
        await (stop === "crash" ? stage.crash(1) : stage.kill(1));
        shop = await start(stage, 1, price === 10 ? 12 : price + 3);
        assert.equal(shop.port.application.peek("takings", undefined), takings);
        if (price === 10)
          assert.match(String(shop.events[0]?.text), /"sell" now has another effect: it keeps/);
      }
      await stage.clock.sleep(5000);
      assert.deepEqual([await shop.cluster.ask.takings(), troubleOf(shop)], [37, undefined]);
    });
  }
});

test("application-20 a saved state is still used when the replay passes the one of an earlier release", () =>
  withOne(async (stage, first) => {
    let shop = first;
    for (const price of [12, 15, 20]) {
      await stage.clock.sleep(1000);
      await shop.cluster.do.sell();
      await stage.close(1);
      shop = await start(stage, 1, price);
    }
    assert.equal(await shop.cluster.ask.takings(), 37);
  }));

test("application-20 the log alone has the past afterwards, as a member that joins needs it", () =>
  withOne(async (stage, shop) => {
    await shop.cluster.do.sell();
    await stage.close(1);
    await start(stage, 1, 12);
    await stage.clock.sleep(1000);
    await stage.close(1);
    for (const name of ["state.dat", "applied.dat"]) await stage.disks.get(1)?.remove(name);
    assert.equal(await (await start(stage, 1, 12)).cluster.ask.takings(), 10);
  }));

test("application-20 no restart with changed code decides a dispute for one of the members", () =>
  withMembers(async (stage) => {
    const one = await start(stage, 1, 10);
    for (const id of [2, 3]) await start(stage, id, 10 * id);
    await one.cluster.do.give();
    await stage.clock.sleep(5000);
    await Promise.all([1, 2, 3].map((id) => stage.close(id)));
    const all = await stage.startAll(shopAt(12));
    await stage.clock.sleep(15_000);
    for (const shop of all) assert.match(String(troubleOf(shop)), /members differ/);
  }));

test("application-20 a client that asks again doesn't get the result that the replay has computed", () =>
  withOne(async (stage, shop) => {
    const opened = await shop.replica.clients.propose({
      kind: "open",
      client: 7,
      nth: 1,
      ttlMs: 60_000,
    });
    assert.ok(opened.kind === "opened");
    const command = shop.parts.call({ name: "sell", input: undefined, date: 0, version: 1 });
    const sale = { kind: "apply", session: opened.session, seq: 1, floor: 1, command } as const;
    await shop.cluster.do.sell();
    assert.equal((await shop.replica.clients.propose(sale)).kind, "applied");
    for (const [price, kind] of [
      [10, "applied"],
      [12, "result-lost"],
    ] as const) {
      await stage.close(1);
      assert.equal((await (await start(stage, 1, price)).replica.clients.propose(sale)).kind, kind);
    }
  }));

test("application-20 alone, a saved command may be removed, or throw now", async () => {
  const { sell: _, ...others } = shopAt(10).commands;
  const sell = () => assert.fail("no more sales");
  for (const commands of [others, { ...others, sell }]) {
    await withOne(async (stage, shop) => {
      await shop.cluster.do.sell();
      await shop.cluster.close();
      await stage.kill(1);
      const next = await stage.start(1, { ...shopAt(10), commands, onThrow: "stop" });
      await next.cluster.do.give();
      assert.deepEqual([await next.cluster.ask.takings(), next.failures], [20, []]);
    });
  }
});

test("application-19 alone, a member refuses a last command that its state or its result shows to differ", async () => {
  for (const last of ["sell", "give", "quote"] as const) {
    await withOne(async (stage, shop) => {
      await killedAfter(stage, shop, last);
      const changed = await start(stage, 1, 12);
      const message = new RegExp(`the command "${last}" .*earlier code.*adopt 1.*acceptState`);
      const refusal = { reason: "differs", message };
      assert.throws(() => changed.port.application.peek("takings", undefined), refusal);
      const began = stage.clock.now();
      await assert.rejects(changed.cluster.do.sell(), refusal);
      await assert.rejects(changed.cluster.ask.takings(), refusal);
      assert.ok(stage.clock.now() < began + 1000, "nothing is worth waiting for");
      await changed.cluster.kv.put("keys", "go on");
      await changed.cluster.lock("locks", () => {});
      await stage.clock.sleep(60_000);
      assert.match(String(troubleOf(changed)), message);
      const syncs = syncsOf(stage);
      await stage.clock.sleep(60_000);
      assert.equal(syncsOf(stage), syncs);

      for (const price of [12, 10]) {
        await stage.close(1);
        await start(stage, 1, price);
      }
      await stage.close(1);
      const next = await start(stage, 1, 12);
      assert.equal(await next.cluster.do.sell(), last === "quote" ? 42 : 52);
    });
  }
});

test("application-19 the command of a timer that a query has shown is not run again with another result", () =>
  withOne(async (stage, shop) => {
    await shop.cluster.do.later(5000);
    while ((await shop.cluster.ask.takings()) === 0) await stage.clock.sleep(10);
    await stage.kill(1);
    assert.match(String(troubleOf(await start(stage, 1, 12))), /the command "sell"/);
  }));

test("application-19 adopt and acceptState accept the new state, and the option accepts no later one", async () => {
  for (const way of ["adopt", "option"]) {
    await withOne(async (stage, shop) => {
      await killedAfter(stage, shop, "sell");
      let changed = await start(stage, 1, 12);
      if (way === "adopt") await changed.port.membership.adopt(1);
      else {
        stage.acceptState = Number(/acceptState: (\d+)/.exec(troubleOf(changed) ?? "")?.[1]);
        await stage.close(1);
        changed = await start(stage, 1, 12);
      }
      assert.equal(await changed.cluster.ask.takings(), 42);
      await changed.cluster.do.sell();
      await stage.kill(1);
      const again = await start(stage, 1, 15);
      await stage.clock.sleep(30_000);
      await assert.rejects(again.cluster.ask.takings(), { reason: "differs" });
    });
  }
});

test("application-17 no snapshot replaces the log from which the earlier code computes the past", () =>
  withOne(async (stage, shop) => {
    await killedAfter(stage, shop, "sell");
    // The first start has a snapshot due in the middle of its replay, the second one afterwards.
    for (const snapshotEveryBytes of [100, 10_000]) {
      stage.options = { snapshotEveryBytes };
      const changed = await start(stage, 1, 12);
      for (let put = 0; put < 5; put++) await changed.cluster.kv.put("key", "x".repeat(10_000));
      const refusal = { code: "SNAPSHOT_REFUSED", message: /"sell" .* start the earlier code/ };
      await assert.rejects(changed.replica.snapshot(), refusal);
      await stage.close(1);
    }
    const earlier = await start(stage, 1, 10);
    assert.equal(await earlier.cluster.do.sell(), 50);
    await stage.clock.sleep(1000);
    assert.ok(earlier.replica.status().snapshotIndex > 0);
  }));

test("application-17 a member that refuses its replay takes snapshots only while another has the past", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(shopAt(10));
    await one.cluster.do.sell();
    await stage.clock.sleep(3000);
    await one.cluster.do.sell();
    await Promise.all([1, 2, 3].map((id) => stage.kill(id)));
    const all = await stage.startAll(shopAt(12));
    await stage.clock.sleep(5000);
    for (const { replica } of all)
      await assert.rejects(replica.snapshot(), { code: "SNAPSHOT_REFUSED" });
    await stage.close(1);
    await start(stage, 1, 10);
    await stage.clock.sleep(15_000);
    assert.ok((await all[2].replica.snapshot()) > 0);
  }));

test("application-20 a saved state that is ahead of the log is never used, also once the log has grown", () =>
  withOne(async (stage, shop) => {
    await shop.cluster.do.sell();
    await stage.close(1);
    const diskNow = () => stage.disks.get(1) ?? assert.fail();
    const oldFiles = diskNow()
      .names()
      .filter((name) => name !== "state.dat")
      .map((name) => [name, diskNow().bytesOf(name).slice()] as const);
    const later = await start(stage, 1, 10);
    for (let sale = 0; sale < 9; sale++) await later.cluster.do.sell();
    await stage.close(1);
    for (const name of diskNow().names()) if (name !== "state.dat") await diskNow().remove(name);
    for (const [name, bytes] of oldFiles) {
      const file = await diskNow().create(name);
      file.write(0, bytes);
      await file.close();
    }
    const copy = await start(stage, 1, 10);
    await Promise.all(Array.from({ length: 40 }, () => copy.cluster.do.quote()));
    await stage.kill(1);
    assert.equal(await (await start(stage, 1, 10)).cluster.ask.takings(), 10);
  }));

test("application-20 members of a machine with its own snapshot keep the states that they have saved", () =>
  withMembers(async (stage) => {
    const opaqueAt = (price: number) =>
      machine({
        ...shopAt(price),
        snapshot: ({ takings }) => [Uint8Array.of(takings)],
        async restore(chunks) {
          let takings = 0;
          for await (const chunk of chunks) takings = chunk[0] ?? takings;
          return { takings, stock: "" };
        },
      });
    const [one] = await stage.startAll(opaqueAt(10));
    await one.cluster.do.give();
    await stage.clock.sleep(1000);
    await Promise.all([1, 2, 3].map((id) => stage.close(id)));
    const all = await stage.startAll(opaqueAt(12));
    await all[0].cluster.do.give();
    for (const { cluster } of all) assert.equal(await cluster.ask.takings(), 22);
  }));

test("application-19 a program that had no machine can add one after a kill", () =>
  withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    const bare = await stage.start(1);
    await bare.cluster.kv.put("key", "value");
    await stage.clock.sleep(1000);
    await bare.port.membership.adopt(1);
    await stage.kill(1);
    assert.equal(await (await start(stage, 1, 10)).cluster.do.sell(), 10);
  }));

test("application-9 with a version and previous, a changed command replays after any kill", () =>
  withOne(async (stage, shop) => {
    await killedAfter(stage, shop, "sell");
    const old = shopAt(10);
    const commands = { ...old.commands, sell: shopAt(12).commands.sell };
    const next = await stage.start(1, nextVersion(old, { commands }));
    assert.equal(await next.cluster.do.sell(), 52);
  }));

test("application-20 an idle member saves once, and a trickle of commands saves a large state rarely", async (t) => {
  for (const [bytes, savesMin, savesMax] of [
    [10, 30, 30],
    [3e6, 2, 3],
  ] as const) {
    await withOne(async (stage, shop) => {
      const renamed = t.mock.method(shop.replica.disk, "rename").mock;
      const saves = () =>
        renamed.calls.filter(({ arguments: [, to] }) => to === "state.dat").length;
      await shop.cluster.do.fill(bytes);
      for (let sale = 0; sale < 30; sale++) {
        await shop.cluster.do.sell();
        await stage.clock.sleep(2000);
      }
      assert.ok(saves() >= savesMin && saves() <= savesMax, `${saves()} saves`);
      await stage.clock.sleep(60_000);
      const count = saves();
      await shop.cluster.kv.put("keys", "are no reason");
      await stage.clock.sleep(60_000);
      await stage.close(1);
      await start(stage, 1, 10);
      await stage.clock.sleep(60_000);
      assert.equal(saves(), count);
    });
  }
});

test("application-20 alone, a state that is too large for the file goes into a snapshot", () =>
  withOne(async (stage, shop) => {
    await shop.cluster.do.fill(9e6);
    await shop.cluster.do.sell();
    await stage.close(1);
    assert.equal(await (await start(stage, 1, 12)).cluster.do.sell(), 22);
  }));

test("application-20 a state that was too large for the file is saved there once it has shrunk", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(shopAt(10));
    for (const bytes of [9e6, 100_000]) {
      await one.cluster.do.fill(bytes);
      await stage.clock.sleep(5000);
      assert.equal((stage.disks.get(1)?.bytesOf("state.dat").length ?? 0) > 100_000, bytes < 9e6);
    }
  }));

test("fault:disk-full close ends without saving, and the next start refuses changed code", () =>
  withOne(async (stage, shop) => {
    const disk = stage.disks.get(1) ?? assert.fail();
    await shop.cluster.do.fill(100_000);
    await shop.cluster.do.sell();
    disk.faults.capacityBytes = disk.usedBytes() + 10_000;
    await stage.close(1);
    assert.match(String(shop.events.at(-1)?.text), /could not save its state/);
    assert.deepEqual(
      stage.disks
        .get(1)
        ?.names()
        .filter((name) => name.startsWith("state")),
      [],
    );
    assert.match(String(troubleOf(await start(stage, 1, 12))), /"sell"/);
  }));

test("application-20 three members that close and start with changed code keep the past, also one that was behind", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll(shopAt(10));
    await one.cluster.do.sell();
    await stage.clock.sleep(3000);
    // The third misses a sale, and replays it with the new code.
    await stage.close(3);
    await two.cluster.do.sell();
    await Promise.all([stage.close(1), stage.close(2)]);
    const all = await stage.startAll(shopAt(12));
    for (const shop of all) assert.equal(await shop.cluster.ask.takings(), 20);
    assert.equal(await all[2].cluster.do.sell(), 32);
    await stage.clock.sleep(5000);
    assert.deepEqual(all.map(troubleOf), [undefined, undefined, undefined]);
    assert.deepEqual(
      [...stage.files.values()].map(({ size }) => size),
      [0, 0, 0],
    );
  }));

test("application-20 a rollout halts although the member has saved its state, which costs it no snapshot or log", () =>
  withMembers(async (stage) => {
    const [one, , three] = await stage.startAll(shopAt(10));
    await three.cluster.do.sell();
    await three.replica.snapshot();
    await three.cluster.do.sell();
    const { snapshotIndex, logStart } = three.replica.status();
    for (let restart = 0; restart < 3; restart++) {
      await stage.close(3);
      const changed = await start(stage, 3, 12);
      await one.cluster.do.sell();
      for (let ms = 0; ms < 7000; ms += 50) {
        assert.match(String(troubleOf(changed)), /doesn't serve while members 1 and 2 .*"sell"/);
        await stage.clock.sleep(50);
      }
    }
    await stage.close(3);
    const earlier = await start(stage, 3, 10);
    assert.equal(await earlier.cluster.ask.takings(), 50);
    await stage.clock.sleep(3000);
    const status = earlier.replica.status();
    assert.deepEqual(
      [troubleOf(earlier), status.snapshotIndex, status.logStart, earlier.events],
      [undefined, snapshotIndex, logStart, []],
    );
  }));

test("application-19 after a kill of all, none serves a command that only one has answered", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll(shopAt(10));
    await all[0].cluster.do.fill(1);
    await stage.clock.sleep(5000);
    const leader = all.find(({ replica }) => replica.status().role === "leader") ?? assert.fail();
    await leader.cluster.do.give();
    assert.deepEqual(all.map(({ state }) => state.takings).sort(), [0, 0, 10]);
    for (const price of [12, 10]) {
      await Promise.all([1, 2, 3].map((id) => stage.kill(id)));
      const asked = (await stage.startAll(shopAt(price))).map(({ cluster }) =>
        cluster.ask.takings().catch((error) => error.reason),
      );
      const answer = price === 10 ? 10 : "differs";
      assert.deepEqual(await Promise.all(asked), [answer, answer, answer]);
    }
  }));

test("application-20 no saved state wins if another member has answered a later command", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(shopAt(10));
    await one.cluster.do.sell();
    await stage.clock.sleep(3000);
    // The third has saved one sale. The others answer a second one, and have no time to save it.
    await stage.close(3);
    assert.equal(await one.cluster.do.sell(), 20);
    await Promise.all([stage.kill(1), stage.kill(2)]);
    const all = await stage.startAll(shopAt(12));
    await stage.clock.sleep(10_000);
    for (const { cluster } of all)
      await assert.rejects(cluster.ask.takings(), { reason: "differs" });
  }));

test("application-20 after a power failure, the reports in the log rule out an older saved state", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(shopAt(10));
    await one.cluster.do.sell();
    await stage.clock.sleep(3000);
    // These sales leave no pause for a save, and the power failure takes the record of answers.
    for (let sale = 0; sale < 60; sale++) {
      await one.cluster.do.sell();
      await stage.clock.sleep(50);
    }
    await Promise.all([1, 2, 3].map((id) => stage.crash(id)));
    const all = await stage.startAll(shopAt(12));
    await stage.clock.sleep(10_000);
    for (const { cluster } of all)
      await assert.rejects(cluster.ask.takings(), { reason: "differs" });
  }));

test("application-20 a rollout that was given up leaves no saved state of its version", () =>
  withMembers(async (stage) => {
    const old = { ...shopAt(10), atomic: false };
    const upgrade = (state: unknown) => ({
      ...(state as ReturnType<typeof old.state>),
      stock: "new",
    });
    const [one] = await stage.startAll(old);
    await one.cluster.do.sell();
    await stage.close(3);
    const first = await stage.start(3, afterPlaceholder(old, upgrade));
    await first.cluster.do.sell();
    await stage.close(3);

    // With `previous`, the second attempt has the state of version 1 until all members are ready.
    const second = await stage.start(3, nextVersion(old, { upgrade }));

    assert.equal(await second.cluster.ask.takings(), 20);
    assert.deepEqual(second.events, []);
  }));
