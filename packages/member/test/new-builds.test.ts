/** New builds of the same machine. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, Refused } from "@holdfast/library";
import { foundedBy } from "@holdfast/testkit";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { withoutLedgerFormat } from "./old-entries.ts";

const v1 = machine({
  state: () => ({ money: 0 }),
  commands: { add: (state, n: number) => (state.money += n) },
});

function alone(scene: (stage: MemberScene) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    await scene(stage);
  });
}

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
