/** Members that differ notice it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeState, encodeValue, machine, STATE } from "@holdfast/library";
import { digestSlice } from "../src/consistency/state-digest.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { afterPlaceholder } from "./old-entries.ts";

/** `zone` stands for anything that is local to a process. */
const shopIn = (zone: string, step = 1) =>
  machine({
    state: () => ({ visits: 0, opened: "", items: new Map<number, { price: number }>() }),
    commands: {
      visit(state) {
        state.visits += step;
      },
      open(state) {
        state.opened = zone;
      },
      greet: () => zone,
      fill({ items }, count: number) {
        for (let nth = 0; nth < count; nth++) items.set(nth, { price: nth });
      },
      attach: (state) => void Object.assign(state, state.visits > 0 && { hook: [() => {}] }),
    },
    queries: {
      opened: ({ opened }) => opened,
      visits: ({ visits }) => visits,
      discount({ items }, nth: number) {
        // The check of a query ends after 50,000 objects.
        for (const item of items.values()) if (item.price === nth) item.price--;
      },
    },
  });

async function shops(stage: MemberScene, zones: string) {
  const [a = "", b = "", c = ""] = zones;
  const all = [
    await stage.start(1, shopIn(a)),
    await stage.start(2, shopIn(b)),
    await stage.start(3, shopIn(c)),
  ] as const;
  await all[0].cluster.do.visit();
  return all;
}

type Shop = Awaited<ReturnType<typeof shops>>[0];
const kindsOf = ({ events }: Shop) => events.map(({ kind }) => kind);

test("application-11 one member that differs stops the machine on all, wherever it is", async () => {
  for (const zones of ["baa", "aba", "aab", "abc"]) {
    await withMembers(async (stage) => {
      const all = await shops(stage, zones);
      await all[0].cluster.do.fill(20_000);
      await all[0].cluster.do.open();
      await stage.clock.sleep(10_000);
      for (const member of all) {
        const message = /members differ in state\.opened .*member adopt/;
        await assert.rejects(member.cluster.ask.visits(), { reason: "differs", message });
        assert.deepEqual(kindsOf(member), ["set-aside", "differs"]);
      }
      await all[0].port.repairs.adopt(2);
      await stage.clock.sleep(10_000);
      await stage.crash(3);
      const again = await stage.start(3, shopIn("z"));
      for (const { cluster, parts } of [all[0], all[1], again])
        assert.deepEqual([await cluster.ask.opened(), parts.problems], [zones[1], []]);
    });
  }
});

test("an adoption from a member that is down fails, and says so", () =>
  withMembers(async (stage) => {
    const all = await shops(stage, "aaa");
    await stage.crash(2);
    const failure = { code: "UNKNOWN", message: /member 2 has not arrived/ };
    await assert.rejects(all[0].port.repairs.adopt(2), failure);
  }));

test("application-11 results that differ are reported, and calls go on once the states prove equal", async () => {
  for (const items of [0, 100_000]) {
    await withMembers(async (stage) => {
      const all = await shops(stage, "aab");
      await all[0].cluster.do.fill(items);
      await stage.clock.sleep(5000);
      // These callers don't wait for each other, so some command always has other results.
      const calls: Promise<string>[] = [];
      for (let nth = 0; nth < 500; nth++) {
        calls.push(all[2].cluster.do.greet());
        await stage.clock.sleep(10);
      }
      assert.deepEqual(new Set(await Promise.all(calls)), new Set("b"));
      for (const { events, parts } of all) {
        assert.match(String(events[0]?.text), /in the results of greet .* states proved equal/);
        assert.deepEqual(parts.problems, []);
      }
    });
  }
});

test("application-11 results that differ are a dispute if their member never shows its state", (t) =>
  withMembers(async (stage) => {
    const all = await shops(stage, "aab");
    await all[0].cluster.do.fill(100_000);
    await stage.clock.sleep(5000);
    const { digests } = all[2].parts;
    const check = digests.check.bind(digests);
    t.mock.method(digests, "check", (...[entry, index]: Parameters<typeof check>) =>
      entry.urgentFor === undefined ? check({ ...entry, from: undefined }, index) : undefined,
    );
    await all[2].cluster.do.greet();
    await stage.clock.sleep(5000);

    await assert.rejects(all[0].cluster.ask.visits(), { message: /comparing its state/ });
    await stage.clock.sleep(30_000);

    const message = /members differ in the results of greet/;
    await assert.rejects(all[0].cluster.ask.visits(), { reason: "differs", message });
  }));

test("a query that changes the far end of a large state is noticed in an idle cluster", () =>
  withMembers(async (stage) => {
    const all = await shops(stage, "aaa");
    await all[0].cluster.do.fill(100_000);
    await stage.clock.sleep(20_000);
    const { lastIndex } = all[0].replica.status();
    await all[1].cluster.ask.opened();
    await stage.clock.sleep(60_000);
    assert.equal(all[0].replica.status().lastIndex, lastIndex, "an idle cluster stays idle");
    await all[1].cluster.ask.discount(99_999);
    await stage.clock.sleep(10_000);
    await assert.rejects(all[0].cluster.ask.opened(), { message: /differ in state\.items/ });
  }));

test("a store of 9 MB is hashed every 5 s, and a difference shows by then", () =>
  withMembers(async (stage) => {
    const all = await shops(stage, "aaa");
    const put = ({ parts }: Shop, nth: number, value: Uint8Array) =>
      parts.store.store.apply({ kind: "put", key: Uint8Array.of(120, nth), value }, 0);
    const megabyte = new Uint8Array(1e6);
    for (const one of all) for (let nth = 0; nth < 9; nth++) put(one, nth, megabyte);
    const writeFor = async (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        await all[0].cluster.kv.put("color", "red");
        await stage.clock.sleep(1000);
      }
    };
    await writeFor(12);
    const hashes = all.map(({ parts }) =>
      parts.digests.checks.filter((one) => one.own.has("store")),
    );
    assert.deepEqual(
      hashes.map(({ length }) => length),
      [3, 3, 3],
    );
    for (const one of all) put(one, 0, Uint8Array.of(one === all[2] ? 1 : 0));
    await writeFor(5).catch((error) => assert.equal(error.reason, "differs"));
    assert.match(String(all[2].parts.problems[0]?.text), /differ in the store/);
  }));

test("machine-1 a member lets commands go on before its state is written to a snapshot", () =>
  withMembers(async (stage) => {
    const [{ cluster, parts }] = await shops(stage, "aaa");
    await cluster.do.fill(1000);
    let [bytes, heldBytes] = [0, Number.NaN];
    const resume = (): void => {
      heldBytes = bytes;
    };
    for await (const chunk of parts.combined.snapshot(resume)) bytes += chunk.length;
    assert.ok(heldBytes < 500 && bytes > 5000, `${heldBytes} of ${bytes} bytes`);
  }));

test("changed code that replays old entries is noticed, although all members agree", () =>
  withMembers(async (stage) => {
    await shops(stage, "aaa");
    await stage.clock.sleep(3000);
    const restartAll = async (step: number) => {
      await Promise.all([1, 2, 3].map((id) => stage.kill(id)));
      const all = await stage.startAll(shopIn("a", step));
      await stage.clock.sleep(10_000);
      return all;
    };
    const same = await restartAll(1);
    assert.deepEqual(same.map(kindsOf), [[], [], []]);
    // No member saves its state after this one.
    await same[0].cluster.do.visit();
    const changed = await restartAll(2);
    for (const { cluster, parts } of changed) {
      await assert.rejects(cluster.ask.visits(), { reason: "differs" });
      assert.match(String(parts.problems[0]?.text), /in state\.visits .* before its restart/);
    }
    await changed[0].port.repairs.adopt(1);
    await stage.clock.sleep(3000);
    assert.deepEqual((await restartAll(2)).map(kindsOf), [[], [], []]);
  }));

test("a higher version alone doesn't hide that changed code replays old entries", () =>
  withMembers(async (stage) => {
    await shops(stage, "aaa");
    await stage.clock.sleep(3000);
    for (const [step, kinds] of [
      [1, []],
      [2, ["differs", "upgraded", "saved-state"]],
    ] as const) {
      await stage.crash(1);
      await stage.crash(2);
      await stage.crash(3);
      const [one] = await stage.startAll({ ...shopIn("a", step), version: 2 });
      await stage.clock.sleep(10_000);
      assert.deepEqual([kindsOf(one), one.state.visits], [kinds, 1]);
    }
  }));

test("an upgrade that depends on when it runs makes one member unready, but never all", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll({ ...shopIn("a"), atomic: false });
    for (const { cluster, replica } of all) {
      await cluster.do.visit();
      await replica.snapshot();
    }
    const upgrade = (old: Shop["state"]) => ({ ...old, opened: `at ${old.visits}` });
    const later: Shop[] = [];
    for (const id of [1, 2]) {
      await stage.crash(id);
      later.push(await stage.start(id, afterPlaceholder(shopIn("a"), upgrade)));
      await stage.clock.sleep(5000);
    }
    const troubles = later.map(({ parts }) => parts.problems.map(({ isTrouble }) => isTrouble));
    assert.deepEqual([troubles, all[2].events], [[[], [true]], []]);
  }));

test("a later command that makes the state unstorable is reported with the path", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll({ ...shopIn("a"), atomic: false });
    for (const name of ["attach", "visit", "attach"] as const) await one.cluster.do[name]();
    await stage.clock.sleep(10_000);
    assert.match(String(one.events[0]?.text), /state\.hook\[0\]: a function can't be stored/);
    await one.cluster.do.visit();
  }));

test("application-10 the slices of a state cover all of it, and are the same after a restore", () => {
  const roundOf = (state: object) => {
    const all: unknown[] = [];
    for (let from: readonly number[] | undefined = []; from !== undefined; ) {
      const { marks, next } = digestSlice(state, from);
      all.push([...marks]);
      from = next;
    }
    return all;
  };
  const rows = Array.from(
    { length: 9000 },
    (_, nth) => [nth, { at: new Date(nth), tags: new Set([nth]) }] as const,
  );
  const [bytes, list] = [new Uint8Array(9), Array.from({ length: 130_000 }, (_, nth) => nth / 7)];
  const state = { list, nested: { map: new Map(rows) }, bytes, text: "a", none: Number.NaN };
  const before = roundOf(state);
  assert.ok(before.length > 2, `${before.length} slices`);
  assert.deepEqual(roundOf(decodeState(encodeValue(state, STATE)) as object), before);
  const changes = [
    ...[0, 79_993, 79_994, 79_995, 79_996, 79_997, 129_999].map(
      (at) => () => list.fill(-0, at, at + 1),
    ),
    () => rows[8999]?.[1].at.setTime(0),
    () => rows[8000]?.[1].tags.add(-1),
    () => state.nested.map.delete(5) && state.nested.map.set(...(rows[5] as never as [5, never])),
    () => bytes.fill(1, 8),
    () => Object.assign(state, { text: "b" }),
  ];
  const seen = new Set([JSON.stringify(before)]);
  for (const change of changes) {
    change();
    seen.add(JSON.stringify(roundOf(state)));
  }
  assert.equal(seen.size, changes.length + 1);
  const loop = { friends: [] as object[] };
  loop.friends.push(loop, loop);
  assert.match(
    String(digestSlice(loop, []).flaw),
    /^state\.friends\[0\]: an object that refers to itself/,
  );
});

test("a machine that is added later is no difference, and a member without it holds up nobody", async () => {
  await withMembers(async (stage) => {
    const [bare] = await stage.startAll();
    await bare.cluster.kv.put("before", "the machine");
    await stage.clock.sleep(5000);
    const all: Shop[] = [];
    for (const id of [1, 2, 3]) {
      await stage.crash(id);
      all.push(await stage.start(id, shopIn("a")));
      await stage.clock.sleep(5000);
    }
    await all[0]?.cluster.do.visit();
    await stage.clock.sleep(5000);
    assert.deepEqual(all.flatMap(kindsOf), []);

    // It doesn't know what was committed, so it greets the others before it stops.
    await stage.crash(3);
    const forgetful = await stage.start(3);
    await stage.clock.sleep(5000);
    assert.match(String(forgetful.failures), /has reached version 1/);
    await all[0]?.cluster.do.visit();
    assert.equal(await all[1]?.cluster.ask.visits(), 2);
  });
});
