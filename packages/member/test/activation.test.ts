/** A version with manual activation waits for a call. The recipe `activation` adds the faults. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Machine, machine, nextVersion } from "@holdfast/library";
import { type MemberScene, withMembers } from "./member-scene.ts";

const v1 = machine({
  state: () => ({ euros: 0 }),
  commands: { add: (state, euros: number) => (state.euros += euros) },
});
const v2 = nextVersion(v1, {
  activation: "manual",
  upgrade({ euros }) {
    if (euros < 0) throw new Error("In debt");
    return { cents: 100 * euros };
  },
  commands: {
    add: (state, euros: number) => (state.cents += 100 * euros),
    clear: (state) => (state.cents = 0),
  },
});
const SOON = { timeoutMs: 2000 };

/** Resolves with member 1, which restarts last. */
async function deploy<S extends object, C extends object, Q extends object>(
  stage: MemberScene,
  code: Machine<S, C, Q>,
  others = [3, 2],
) {
  const restart = async (id: number) => {
    await stage.kill(id);
    const member = await stage.start(id, code);
    await stage.clock.sleep(3000);
    return member;
  };
  for (const id of others) await restart(id);
  return await restart(1);
}

function withFirstVersion(scene: (stage: MemberScene) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    await (await stage.startAll(v1))[0].cluster.do.add(1);
    await scene(stage);
  });
}

test("application-21 a new command names the activation, and runs after it", () =>
  withFirstVersion(async (stage) => {
    const { cluster } = await deploy(stage, v2);
    const message = /still runs version 1.*holdfast activate 2/;
    await assert.rejects(cluster.with(SOON).do.clear(), { reason: "old-members", message });
    const cleared = cluster.do.clear();
    assert.equal(await cluster.do.add(1), 2);
    await Promise.all([cluster.activate(2), cluster.activate(2)]);
    assert.equal(await cleared, 0);
    await assert.rejects(cluster.activate(1), { code: "REFUSED", message: /higher number/ });
    await assert.rejects(cluster.activate(1.5), { field: "version" });
    await assert.rejects(cluster.activate(3, SOON), /deploy it to members 1, 2 and 3/);
  }));

test("an activation whose upgrade throws can be repeated once the data is corrected", () =>
  withFirstVersion(async (stage) => {
    const { cluster } = await deploy(stage, v2);
    await cluster.do.add(-2);
    await assert.rejects(cluster.activate(2), { code: "REFUSED", message: /version 1.*In debt/ });
    await cluster.do.add(2);
    await cluster.activate(2);
    assert.equal(await cluster.do.add(1), 200);
  }));

test("an activation reports an upgrade that fails on a state that can't be copied for a trial", () =>
  withMembers(async (stage) => {
    const opaque = {
      ...v1,
      state: () => ({ euros: -1 }),
      snapshot: () => [Uint8Array.of(1)],
      restore: () => ({ euros: -1 }),
    };
    await (await stage.startAll(opaque))[0].cluster.do.add(0);
    const { snapshot, restore } = opaque;
    const upgrade = (): { euros: number } => assert.fail("oops");
    const changes = { activation: "manual", state: v1.state, upgrade, snapshot, restore } as const;
    const { cluster } = await deploy(stage, nextVersion(opaque, changes));
    for (const _ of [1, 2]) await assert.rejects(cluster.activate(2), /raise the version again/);
    assert.equal(await (await deploy(stage, opaque)).cluster.do.add(1), 0);
  }));

test("a version isn't activated if the code of a member skips it", () =>
  withFirstVersion(async (stage) => {
    await deploy(stage, v2);
    const skipping = nextVersion(v1, { version: 3, activation: "manual" });
    const { cluster } = await deploy(stage, skipping, []);
    await assert.rejects(cluster.activate(2, SOON), /deploy it to member 1$/);
  }));

test("a member that has missed the switch logs it with the snapshot, and not after a restart", () =>
  withFirstVersion(async (stage) => {
    stage.config = { trailingEntries: 0 };
    stage.options = { snapshotEveryEntries: 5, snapshotsKept: 1 };
    const { cluster } = await deploy(stage, v2);
    await cluster.do.add(1);
    const activated = cluster.activate(2);
    await stage.kill(3);
    await activated;
    await stage.clock.sleep(10_000);
    for (let n = 0; n < 20; n++) await cluster.do.add(1);
    for (const expected of [["upgraded"], []]) {
      const three = await stage.start(3, v2);
      await three.cluster.do.add(1);
      assert.deepEqual(
        three.events.map(({ kind }) => kind),
        expected,
      );
      await stage.close(3);
    }
  }));
