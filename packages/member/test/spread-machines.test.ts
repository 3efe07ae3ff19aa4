/** Machines that were copied with a spread, and new builds of the same machine. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, nextVersion, Refused } from "@holdfast/cluster";
import { foundedBy } from "@holdfast/testkit";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { withoutLedgerFormat } from "./old-entries.ts";

const v1 = machine({
  state: () => ({ money: 0 }),
  commands: { add: (state, n: number) => (state.money += n) },
});
const v2 = nextVersion(v1, { upgrade: ({ money }) => ({ money: money * 100 }) });

function alone(scene: (stage: MemberScene) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    await scene(stage);
  });
}

test("application-22 a member says why it stays at its version, also after a restart", () =>
  alone(async (stage) => {
    await (await stage.start(1, v2)).cluster.do.add(2000);
    for (let start = 0; start < 2; start++) {
      await stage.kill(1);
      const { cluster, parts } = await stage.start(1, { ...v2, version: 3, previous: v2 });
      assert.equal(await cluster.do.add(0), 2000);
      assert.match(parts.problems.map(({ text }) => text).join(), /at version 2 .* inherited/);
    }
    await stage.kill(1);
    const { cluster, parts } = await stage.start(1, nextVersion(v2, {}));
    assert.deepEqual([await cluster.do.add(0), parts.application.agreed?.version], [2000, 3]);
  }));

test("application-22 a copy that doesn't name its source as previous refuses to start", () =>
  alone(async (stage) => {
    const { cluster, replica } = await stage.start(1, v2);
    await cluster.do.add(2000);
    await replica.snapshot();
    for (const previous of [v1, undefined]) {
      await stage.kill(1);
      await assert.rejects(stage.start(1, { ...v2, version: 3, previous }), /inherited upgrade/);
    }
    const skipping = nextVersion(v1, { version: 3, upgrade: ({ money }) => ({ money: -money }) });
    await stage.kill(1);
    await assert.rejects(stage.start(1, skipping), /derive version 3 from version 2/);
    await stage.kill(1);
    assert.equal(await (await stage.start(1, v2)).cluster.do.add(0), 2000);
  }));

test("application-22 such a copy also stops on data of format 5, unless it has run already", (t) =>
  alone(async (stage) => {
    const upgradeHoldfast = withoutLedgerFormat(t);
    const { cluster, replica } = await stage.start(1, v2);
    await cluster.do.add(2000);
    await replica.snapshot();
    const moneyWith = async (declared: typeof v2): Promise<number> => {
      await stage.kill(1);
      return (await stage.start(1, declared)).cluster.do.add(0);
    };
    const copy = { ...v2, version: 3, previous: undefined };
    await assert.rejects(moneyWith(copy), { detail: /inherited upgrade/ });
    await stage.kill(1);
    const again = await stage.start(1, v2);
    assert.equal(await again.cluster.do.add(0), 2000);
    await again.replica.snapshot();
    // A function of its own writes the log that an earlier release has written for the copy.
    await moneyWith({ ...copy, upgrade: (old: { money: number }) => ({ money: old.money * 100 }) });
    upgradeHoldfast();
    assert.equal(await moneyWith(copy), 200_000);
  }));

test("application-10 other class names are no change, also in a cluster that began with format 5", (t) =>
  alone(async (stage) => {
    const run = async (name: string): Promise<void> => {
      const Receipt = Object.defineProperty(class {}, "name", { value: name });
      const refuse = (): void => assert.fail(Object.assign(new Refused("No"), { name }));
      const commands = { ...v1.commands, refuse, receipt: () => new Receipt() };
      const { cluster, events } = await stage.start(1, { ...v1, commands });
      if (name !== "First") {
        await assert.rejects(cluster.do.refuse(), { name });
        await assert.rejects(cluster.do.receipt(), new RegExp(name));
      }
      await cluster.do.add(1);
      assert.deepEqual(events, []);
      await stage.kill(1);
    };
    const upgradeHoldfast = withoutLedgerFormat(t);
    await run("First");
    upgradeHoldfast();
    for (const name of ["Second", "Third"]) await run(name);
  }));
