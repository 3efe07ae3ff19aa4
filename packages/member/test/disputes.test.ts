/** A difference between members that have served stops all of them, until an operator chooses. */

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import {
  bytesOf,
  decodeChunks,
  encodeChunks,
  machine,
  nextVersion,
  Refused,
  type Unknown,
} from "@holdfast/library";
import {
  type Bank,
  bankAt,
  banks,
  codesOf,
  deposit,
  filesOf,
  idOf,
  said,
  statesIn,
} from "./bank-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const DIFFERS = { code: "NOT_DONE", reason: "differs" };

const shopUpTo = (limit: number) =>
  machine({
    state: () => ({ orders: [] as number[] }),
    commands: {
      order({ orders }, count: number) {
        if (count > limit) throw new Refused("That is too many");
        orders.push(count);
      },
    },
    queries: { orders: ({ orders }) => orders },
  });

/** A rollout has reached members 2 and 3, and member 1 accepts an order that they refuse. */
async function inRollout(stage: MemberScene) {
  const [old] = await stage.startAll(shopUpTo(1000));
  await old.cluster.do.order(1);
  const restart = (id: number, limit: number) =>
    stage.close(id).then(() => stage.start(id, shopUpTo(limit)));
  const all = [old];
  for (const id of [2, 3]) {
    all.push(await restart(id, 100));
    await stage.clock.sleep(5000);
  }
  await old.cluster.do.order(500);
  return { old, strict: all[1] ?? assert.fail(), restart };
}

/** The last member gets 1000 euros less than the others. */
async function inDispute(stage: MemberScene, everyBytes?: number) {
  const all = await banks(stage, everyBytes);
  all[2].state.euros -= 1000;
  await deposit(stage, all[0], 1);
  return all;
}

test("application-11 the error says who has acknowledged what, and its command keeps the order", () =>
  withMembers(async (stage) => {
    const { old, strict } = await inRollout(stage);
    await stage.clock.sleep(3000);

    const message = new RegExp(
      'member 1 has acknowledged 1 call of "order" since the last agreement; members 2 and 3 have ' +
        "acknowledged no command since the last agreement, and 1 command was refused or failed " +
        "there; .*adopt 1`",
    );
    await assert.rejects(strict.cluster.do.order(2), { ...DIFFERS, message });
    assert.match(String(strict.events.at(-1)?.text), message);

    await strict.port.repairs.adopt(1);
    for (const { cluster } of [old, strict]) assert.deepEqual(await cluster.ask.orders(), [1, 500]);
  }));

for (const pauseMs of [0, 3000]) {
  test(`application-16 if the rollout reaches the last member ${pauseMs} ms later, the error names its file`, () =>
    withMembers(async (stage) => {
      const { strict, restart } = await inRollout(stage);
      await stage.clock.sleep(pauseMs);
      // Otherwise it would have the last commands checked before it closes.
      if (pauseMs === 0) stage.network.isolate(1);
      const last = await restart(1, 100);
      stage.network.heal();
      await stage.clock.sleep(10_000);

      const [, file = ""] = /member adopt 1 --file ([\w-]+)`/.exec(said(strict)) ?? [];
      assert.deepEqual([strict, last].map(codesOf), ["differs", "differs-quarantined"]);
      await last.port.repairs.adoptFile(file);

      for (const { cluster } of [last, strict])
        assert.deepEqual(await cluster.ask.orders(), [1, 500]);
    }));
}

test("application-11 the log rests in a dispute, also if a member has restarted with changed code", () =>
  withMembers(async (stage) => {
    const { old, restart } = await inRollout(stage);
    await stage.clock.sleep(3000);
    const restarted = await restart(2, 100);
    await stage.clock.sleep(20_000);
    assert.equal(codesOf(restarted), "differs-quarantined");
    const { commit } = old.replica.coreStatus();

    await stage.clock.sleep(120_000);

    assert.equal(old.replica.coreStatus().commit, commit);
  }));

test("application-11 keys and locks go on in a dispute, without an election", () =>
  withMembers(async (stage) => {
    stage.priorities.set(2, 5);
    const all = await banks(stage);
    const lock = await all[2].cluster.lock("name");
    const { term } = all[0].replica.status();
    all[0].state.euros -= 1000;
    await deposit(stage, all[0], 1);

    await stage.clock.sleep(120_000);

    for (const one of all) {
      await one.cluster.kv.put("key", "value");
      assert.throws(() => one.port.application.peek("euros", undefined), DIFFERS);
      assert.deepEqual([codesOf(one), one.replica.status().term], ["differs", term]);
      assert.equal(statesIn(stage, one).length, 1);
    }
    assert.equal(lock.signal.aborted, false);
  }));

test("application-11 neither snapshots nor restarts nor an emptied directory end a dispute", () =>
  withMembers(async (stage) => {
    stage.founding = undefined;
    stage.options = { addresses: { 1: "1", 2: "2", 3: "3" }, replaceAfterMs: 2000 };
    const before = await inDispute(stage);
    const oddId = idOf(before[2]);
    for (const { replica } of before) await replica.snapshot();
    for (const id of [1, 2, 3]) await stage.crash(id);
    stage.disks.delete(oddId);

    const all = await stage.startAll(bankAt());
    await stage.clock.sleep(30_000);

    for (const one of all) assert.equal(one.state.euros, 11);
    for (const { cluster } of all) await assert.rejects(cluster.ask.euros(), DIFFERS);
    await all[0].port.membership.adopt(1);
    for (const { cluster } of all) assert.equal(await cluster.ask.euros(), 11);
  }));

test("application-11 a replay finds a dispute that no member has lived to append", (t) =>
  withMembers(async (stage) => {
    const all = await banks(stage);
    for (const { parts } of all) t.mock.method(parts.agreement.disputes, "find", () => {});
    all[2].state.euros -= 1000;
    await deposit(stage, all[0], 1);
    for (const id of [1, 2, 3]) await stage.kill(id);

    const sound = await stage.start(idOf(all[0]), bankAt());
    await stage.start(idOf(all[1]), bankAt());

    await assert.rejects(sound.cluster.ask.euros(), DIFFERS);
  }));

test("application-11 a finding that reaches the log after the adoption stops nothing", () =>
  withMembers(async (stage) => {
    const [leader, second] = await inDispute(stage);
    const { finding } = leader.parts.agreement.disputes.open.get("state") ?? assert.fail();
    await leader.port.repairs.adopt(idOf(leader));
    await stage.clock.sleep(3000);
    await stage.close(idOf(second));
    const again = await stage.start(idOf(second), bankAt());

    await leader.replica.propose(leader.parts.ledgerEntry(finding));

    for (const { cluster } of [leader, again]) assert.equal(await cluster.ask.euros(), 11);
  }));

test("application-16 a member that misses a dispute keeps its state before a snapshot replaces it", () =>
  withMembers(async (stage) => {
    const [leader, odd, away] = await banks(stage);
    stage.network.isolate(idOf(away));
    odd.state.euros -= 1000;
    await deposit(stage, leader, 5);
    for (const value of "abc") {
      await leader.cluster.kv.put("key", value);
      await leader.replica.snapshot();
    }

    stage.network.heal();
    await stage.clock.sleep(5000);

    await assert.rejects(away.cluster.ask.euros(), DIFFERS);
    const [name = ""] = statesIn(stage, away);
    const kept = await decodeChunks(Readable.from(filesOf(stage, away).get(name) ?? []));
    assert.deepEqual([kept, away.state.euros], [{ euros: 10, order: [10] }, 15]);
  }));

for (const isRestarted of [false, true]) {
  test(`application-16 a member that is ${isRestarted ? "down" : "cut off"} during an adoption keeps its state before a snapshot replaces it`, () =>
    withMembers(async (stage) => {
      const [leader, , odd] = await banks(stage);
      odd.state.euros -= 1000;
      await odd.cluster.do.deposit(1);
      const id = idOf(odd);
      if (isRestarted) await odd.replica.snapshot().then(() => stage.crash(id));
      else stage.network.isolate(id);
      await leader.port.repairs.adopt(idOf(leader));
      await deposit(stage, leader, 50);

      stage.network.heal();
      const back = isRestarted ? await stage.start(id, bankAt()) : odd;
      await stage.clock.sleep(5000);

      assert.equal(await back.cluster.ask.euros(), 61);
      const [name = assert.fail("there is no file")] = statesIn(stage, back);
      const kept = await decodeChunks(Readable.from(filesOf(stage, back).get(name) ?? []));
      assert.deepEqual(kept, { euros: -989, order: [10, 1] });
      assert.match(String(back.events.at(-1)?.text), new RegExp(`its own is in differing/${name}`));

      stage.network.isolate(id);
      await deposit(stage, leader, 50);
      stage.network.heal();
      assert.equal(await back.cluster.ask.euros(), 111);
      assert.deepEqual(statesIn(stage, back), [name], "a later snapshot needs no file");
    }));
}

test("application-16 a member whose replay has differed keeps its saved state before a snapshot replaces it", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    const id = idOf(odd);
    odd.state.euros -= 1000;
    await odd.cluster.do.deposit(1);
    stage.network.isolate(id);
    await stage.close(id);
    for (let nth = 0; nth < 2; nth++) await deposit(stage, leader, 50);

    stage.network.heal();
    const back = await stage.start(id, bankAt());
    await stage.clock.sleep(5000);

    const name = statesIn(stage, back).find((one) => one.endsWith("-saved")) ?? assert.fail();
    const kept = await decodeChunks(Readable.from(filesOf(stage, back).get(name) ?? []));
    assert.deepEqual([kept, back.state.euros], [{ euros: -989, order: [10, 1] }, 111]);
  }));

test("application-16 the error names a member that couldn't save its state", () =>
  withMembers(async (stage) => {
    stage.files.get(1)?.set("full", []);
    const { strict } = await inRollout(stage);
    await stage.clock.sleep(3000);

    assert.match(
      said(strict),
      /, and member 1 has not saved that state, so an adoption may destroy/,
    );
    assert.doesNotMatch(said(strict), /member [23] has not saved/);
  }));

test("application-11 a watch waits during a dispute, and then yields the adopted state", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    const watch = odd.cluster.watch.euros()[Symbol.asyncIterator]();
    await watch.next();
    odd.state.euros -= 1000;
    await deposit(stage, leader, 1);

    const next = watch.next();
    await stage.clock.sleep(10_000);
    await leader.port.repairs.adopt(idOf(leader));

    assert.equal((await next).value, 11);
    await watch.return?.();
  }));

test("application-11 with its own snapshot, a machine stops at the first results that differ", () =>
  withMembers(async (stage) => {
    const own = { snapshot: (state: object) => encodeChunks(state), restore: decodeChunks };
    const start = (id: number, rate: number) =>
      stage.start(id, { ...bankAt(rate), ...own } as never as ReturnType<typeof bankAt>);
    const all = [await start(1, 1), await start(2, 1), await start(3, 2)] as const;

    await all[0].cluster.do.rate();
    await stage.clock.sleep(60_000);

    for (const one of all) assert.match(said(one), /members differ in the results of rate/);
  }));

test("application-20 saved states that differ are a dispute, and each gets a file", () =>
  withMembers(async (stage) => {
    let drawn = 0;
    const raffle = machine({
      state: () => ({ winner: 0 }),
      commands: { draw: (state) => (state.winner = ++drawn) },
      queries: { winner: ({ winner }) => winner },
    });
    const before = await stage.startAll(raffle);
    await before[2].cluster.ask.winner();
    await stage.clock.sleep(5000);
    const winner = await before[2].cluster.do.draw();
    await stage.clock.sleep(100);
    for (const { parts } of before) parts.agreement.check = () => undefined;
    await Promise.all([1, 2, 3].map((id) => stage.close(id)));

    const all = await stage.startAll(raffle);
    await stage.clock.sleep(30_000);

    await assert.rejects(all[0].cluster.ask.winner(), DIFFERS);
    const [, file = ""] = /member 3 has that state in ([\w-]+)/.exec(said(all[0])) ?? [];
    await all[2].port.repairs.adoptFile(file);
    assert.equal(await all[0].cluster.ask.winner(), winner);
  }));

test("application-11 a dispute about the store ends when an emptied member has the same again", () =>
  withMembers(async (stage) => {
    stage.founding = undefined;
    stage.options = { addresses: { 1: "1", 2: "2", 3: "3" }, replaceAfterMs: 2000 };
    const [leader, , odd] = await banks(stage);
    const { store } = odd.parts.store;
    for (const key of "abc") store.apply({ kind: "put", key: bytesOf(key), value: bytesOf("") }, 0);
    await leader.cluster.kv.put("color", "red");
    await stage.clock.sleep(5000);
    const message = /members differ in the store .*have equal stores/;
    await assert.rejects(leader.cluster.kv.get("color"), { ...DIFFERS, message });
    await assert.rejects(leader.cluster.ask.euros(), DIFFERS);

    await stage.crash(idOf(odd));
    stage.disks.delete(idOf(odd));
    await stage.start(idOf(odd), bankAt());
    await stage.clock.sleep(30_000);

    assert.equal((await leader.cluster.kv.get("color"))?.value, "red");
    assert.ok((await leader.cluster.lock("name")).token > store.revision);
  }));

test("application-16 a state comes back from its file with its timers, unless that is damaged", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    await leader.cluster.do.later(100_000);
    odd.state.euros += 1000;
    await deposit(stage, leader, 1);
    await leader.port.repairs.adopt(idOf(leader));
    await stage.clock.sleep(120_000);
    assert.equal(odd.state.euros, 18);
    const [first = ""] = statesIn(stage, odd);
    const adopt = (name: string) => odd.port.repairs.adoptFile(name);
    await assert.rejects(adopt("state-1"), { detail: new RegExp(`: ${first},`) });
    const files = filesOf(stage, odd);
    const whole = files.get(first) ?? [];
    const flip = (chunk: Uint8Array) => chunk.map((byte, at) => byte ^ Number(at === 9));
    files.set(first, whole.map(flip));
    await assert.rejects(adopt(first), { detail: /it is damaged/ });

    files.set(first, whole);
    await adopt(first);
    await stage.clock.sleep(5000);

    for (const one of [leader, odd]) assert.deepEqual([one.state.euros, said(one)], [1018, ""]);
  }));

test("application-16 a file from before an upgrade is converted, and a store's revisions go on", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    odd.state.euros = 99;
    odd.parts.store.store.apply({ kind: "put", key: bytesOf("x"), value: bytesOf("y") }, 0);
    await Promise.all([leader.cluster.kv.put("early", "1"), deposit(stage, leader, 1)]);
    const names = statesIn(stage, odd);
    await leader.port.repairs.adopt(idOf(leader));
    const upgrade = (old: Bank["state"]) => ({ ...old, euros: old.euros * 100 });
    for (const id of [1, 2, 3]) await stage.crash(id);
    const all = await stage.startAll(nextVersion(bankAt(), { upgrade }));
    const { repairs } = all[idOf(odd) - 1]?.port ?? assert.fail();
    await all[0].cluster.kv.put("late", "2");
    await stage.clock.sleep(5000);
    const before = all[0].parts.store.store.revision;
    // As a file of version 0.3, which doesn't have the version of the machine.
    const files = filesOf(stage, odd);
    const [state = "", store = ""] = names.toSorted();
    files.delete(`${state}.info`);
    await assert.rejects(repairs.adoptFile(state), { detail: /rename it to state-\d+-v1/ });
    files.set(`${state}-v1`, files.get(state) ?? []).delete(state);

    for (const name of [`${state}-v1`, store]) await repairs.adoptFile(name);
    await stage.clock.sleep(5000);

    for (const { cluster, parts } of all) {
      const keys = (await cluster.kv.list({ prefix: "" })).map(({ key }) => key);
      const found = [await cluster.ask.euros(), keys, parts.problems];
      assert.deepEqual(found, [10_000, ["early", "x"], []]);
      assert.ok(parts.store.store.revision > before);
    }
  }));

test("application-11 no state is recommended while a member hasn't said what it has answered", () =>
  withMembers(async (stage) => {
    const { strict } = await inRollout(stage);
    await stage.kill(3);
    await stage.clock.sleep(5000);

    assert.match(said(strict), /member 3 has not given details yet; .*adopt ID`/);
  }));

test("application-14 a member that is killed before it reports begins the dispute at its return", () =>
  withMembers(async (stage) => {
    const { strict } = await inRollout(stage);
    await stage.kill(1);
    await stage.clock.sleep(5000);

    await stage.start(1, shopUpTo(1000));
    await stage.clock.sleep(5000);

    await assert.rejects(strict.cluster.ask.orders(), { ...DIFFERS, message: /adopt 1`/ });
  }));

test("application-11 with its own snapshot, a member finds a dispute far back in the log", () =>
  withMembers(async (stage) => {
    const own = { snapshot: (state: object) => encodeChunks(state), restore: decodeChunks };
    const start = (id: number, rate: number) =>
      stage.start(id, { ...bankAt(rate), ...own } as never as ReturnType<typeof bankAt>);
    const all = [await start(1, 1), await start(2, 1), await start(3, 2)] as const;
    await all[0].cluster.do.deposit(0);
    await stage.clock.sleep(5000);
    await all[2].cluster.do.rate();
    stage.network.isolate(3);
    await stage.clock.sleep(3000);
    for (let nth = 0; nth < 40; nth++) await deposit(stage, all[0], 1);

    stage.network.heal();
    await stage.clock.sleep(10_000);

    for (const one of all) assert.match(said(one), /members differ in the results of rate/);
  }));

test("application-12 an outcome counts as acknowledged, and is unknown after an adoption", () =>
  withMembers(async (stage) => {
    const [leader, , odd] = await banks(stage);
    odd.state.euros -= 1000;
    const abandon = async () => {
      const stop = new AbortController();
      const call = odd.cluster.with({ signal: stop.signal }).do.deposit(1);
      stage.clock.setTimer(0.1, () => stop.abort());
      return await call.then(
        () => assert.fail("it has succeeded"),
        (error: Unknown) => error,
      );
    };
    const [early, late] = [await abandon(), await abandon()];
    await early.outcome();
    await stage.clock.sleep(5000);
    assert.match(said(leader), new RegExp(`member ${idOf(odd)} has acknowledged 1 call`));

    await leader.port.repairs.adopt(idOf(leader));
    await odd.cluster.ask.euros();

    await assert.rejects(late.outcome(), { name: "Unknown" });
  }));
