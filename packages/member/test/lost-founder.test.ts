/** A founder dies after it has agreed to a new cluster, and before it has connected as a member. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { withDiscovery } from "./discovery-scene.ts";
import { withMembers } from "./member-scene.ts";

const alarm = machine({
  state: () => ({ rung: 0 }),
  commands: {
    arm: (_state, key: string, at) => at.schedule(key, { afterMs: 10, command: "ring" }),
    ring: (state) => void state.rung++,
  },
});

for (const lost of [1, 2, 3]) {
  test(`application-2 timers work although founder ${lost} of a list has died at the founding`, () =>
    withMembers(async (stage) => {
      stage.founding = undefined;
      stage.options = { addresses: { 1: "1", 2: "2", 3: "3" } };
      const all = await stage.startAll(alarm);
      const others = all.filter((_, at) => at + 1 !== lost);
      while (others.every(({ replica }) => replica.status().clusterId === 0)) {
        assert.ok(stage.clock.now() < 3000, "no cluster is founded");
        await stage.clock.sleep(0.5);
      }
      await stage.crash(lost);

      await Promise.all(others.map(({ cluster }, at) => cluster.do.arm(`${at}`)));
      await stage.clock.sleep(1000);

      for (const { state } of others) assert.equal(state.rung, 2);
    }));
}

test("application-2 the ledger begins although a seat falls silent after its last answer", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await stage.startAll(1, 2, 3);
    stage.onAnswer = (from, to) => {
      const { state, address } = third.member.discovery?.who() ?? {};
      if (from === 1 && to === address && state === "empty") stage.cutOff.add(3);
    };

    await stage.ready([first, second]);

    assert.equal(third.member.replica.status().clusterId, 0);
    await stage.until(() => second.member.machine.application.agreed !== undefined, 5000);
  }));
