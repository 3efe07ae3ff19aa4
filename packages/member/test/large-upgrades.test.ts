/** `upgrade` runs on a copy of a state of any size, and waits for the memory that this takes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Machine, machine, nextVersion, type UpgradeAt } from "@holdfast/library";
import { PeerPort } from "../src/peer-port/peer-port.ts";
import type { PeerAccess } from "../src/peers/peer-calls.ts";
import { type MemberScene, type SimulatedMember, withMembers } from "./member-scene.ts";

const COUNT = 40_000;
type Accounts = Map<string, { amount: number }>;

const v1 = machine({
  state: (): Accounts => new Map(),
  commands: {
    fill(accounts) {
      for (let id = 0; id < COUNT; id++) accounts.set(`customer number ${id}`, { amount: 5 });
    },
    version: (_accounts, _input, at) => at.version,
  },
  queries: {
    total: (accounts) => [...accounts.values()].reduce((sum, one) => sum + one.amount, 0),
  },
});

/** Converts in place, and throws halfway if `fails` says so. */
function inCents(version: number, fails: (at: UpgradeAt) => boolean = () => false) {
  return nextVersion(v1, {
    version,
    state: v1.state,
    upgrade(accounts, _from, at) {
      for (const [nth, account] of [...accounts.values()].entries()) {
        if (nth === COUNT / 2 && fails(at)) throw new Error("An odd record");
        account.amount *= 100;
      }
      return accounts;
    },
  });
}

async function deploy<C extends object, Q extends object>(
  stage: MemberScene,
  declared: Machine<Accounts, C, Q>,
) {
  for (const id of [1, 2, 3]) await stage.kill(id);
  const all = await stage.startAll(declared);
  await stage.clock.sleep(10_000);
  return all;
}

function withAccounts(scene: (stage: MemberScene) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    await (await stage.startAll(v1))[0].cluster.do.fill();
    await scene(stage);
  });
}

test("application-9 a failed upgrade of a large state changes nothing, and its trial is logged", () =>
  withAccounts(async (stage) => {
    for (const id of [1, 2, 3]) await stage.kill(id);
    const broken = await stage.startAll(inCents(2, () => true));
    // So that the next code, which lacks version 2, replays the entry.
    for (const { parts } of broken) parts.snapshots = undefined;
    await stage.clock.sleep(10_000);
    for (const { cluster } of broken) assert.equal(await cluster.ask.total(), 5 * COUNT);

    for (const { cluster } of await deploy(stage, inCents(3)))
      assert.equal(await cluster.ask.total(), 500 * COUNT);
  }));

test("application-9 neither does one that passes its trial, and fails only at the entry", () =>
  withAccounts(async (stage) => {
    for (const id of [1, 2, 3]) await stage.kill(id);
    let trialIndex: number | undefined;
    const fails = ({ index }: UpgradeAt): boolean => {
      trialIndex ??= index;
      return index > trialIndex;
    };
    const all = await stage.startAll(inCents(2, fails));
    await stage.clock.sleep(10_000);
    for (const { cluster, events } of all) {
      assert.deepEqual([await cluster.ask.total(), await cluster.do.version()], [5 * COUNT, 1]);
      assert.ok(
        events.some(({ thrown }) => thrown instanceof Error),
        "it has failed at the entry",
      );
    }
  }));

test("application-9 a version without upgrade takes over the state, and needs no memory", () =>
  withAccounts(async (stage) => {
    stage.memory = { heap: () => ({ usedBytes: 1e9, freeBytes: 0 }) };
    const [{ cluster, parts }] = await deploy(stage, nextVersion(v1, { activation: "manual" }));
    const { state } = parts.application;
    await cluster.activate(2);
    assert.ok(parts.application.state === state);
  }));

for (const activation of ["automatic", "manual"] as const) {
  test(`application-9 the ${activation} switch waits while one member lacks memory, and all say so`, () =>
    withAccounts(async (stage) => {
      const ports = new Map<number, PeerPort>();
      const call: PeerAccess["call"] = async (address, request) =>
        await (ports.get(Number(address)) ?? assert.fail("it is down")).operate(request, true);
      stage.options = { addresses: { 1: "1", 2: "2", 3: "3" } };
      let freeBytes = 1e6;
      const all: SimulatedMember<Accounts, typeof v1.commands, NonNullable<typeof v1.queries>>[] =
        [];
      for (const id of [1, 2, 3]) await stage.kill(id);
      for (const id of [1, 2, 3]) {
        stage.peers.set(id, { random: () => 1, hash: String, call });
        stage.memory = { heap: () => ({ usedBytes: 1e8, freeBytes: id === 3 ? freeBytes : 1e9 }) };
        const member = await stage.start(id, { ...inCents(2), activation });
        const { replica, port } = member;
        const answers = { status: () => ({}) };
        ports.set(
          id,
          new PeerPort({
            replica,
            clock: stage.clock,
            administration: port,
            member: port,
            answers,
          }),
        );
        all.push(member);
      }
      await stage.clock.sleep(10_000);
      const [one, , three] = all;
      assert(one !== undefined && three !== undefined);
      const activate = () => one.cluster.activate(2, { timeoutMs: 5000 });

      if (activation === "manual") await assert.rejects(activate(), /heap of member 3/);
      assert.equal(await one.cluster.do.version(), 1);
      assert.match(`${one.port.application.rollout}`, /version 2 .* heap of member 3 is too small/);
      assert.match(`${three.port.application.rollout}`, /its heap lacks \d+ MB: raise --max-old/);
      assert.deepEqual(
        three.events.map(({ kind }) => kind),
        ["heap"],
      );

      freeBytes = 5e7;
      await (activation === "manual" ? activate() : stage.clock.sleep(5000));
      for (const { cluster, port } of all)
        assert.deepEqual(
          [await cluster.ask.total(), port.application.rollout],
          [500 * COUNT, undefined],
        );
    }));
}
