/** `replace` of a voter that is running, in a simulated cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { withMembers } from "./member-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});

for (const downMs of [0, 5000]) {
  test(`replace refuses both running voters ${downMs} ms after the third has failed`, () =>
    withMembers(async (stage) => {
      const all = await stage.startAll(counter);
      await all[0].cluster.do.add(1);
      const leader = all.find(({ replica }) => replica.status().role === "leader") ?? assert.fail();
      const own = leader.replica.status().id;
      const [down = 0, other = 0] = [1, 2, 3].filter((id) => id !== own);
      await stage.crash(down);
      await stage.clock.sleep(downMs);

      const { membership } = leader.port;
      for (const id of [other, own]) {
        const message = new RegExp(`^Member ${id} is running, and the cluster has no majority`);
        await assert.rejects(membership.dryRun({ do: "replace", id }), { message });
        await assert.rejects(membership.change({ do: "replace", id }), { message });
      }

      assert.ok(Array.isArray(await membership.dryRun({ do: "replace", id: down })));
      await leader.port.membership.change({ do: "replace", id: down });
      assert.equal(await leader.cluster.do.add(1), 2);
    }));
}
