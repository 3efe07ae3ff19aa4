/** The first version of a new cluster is atomic, however badly the cluster starts. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { withMembers } from "./member-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: {
    addAndThrow(state) {
      state.total++;
      throw new Error("Halfway");
    },
  },
  queries: { total: ({ total }) => total },
});

for (const hangsAfterMs of [10, 70]) {
  test(`application-24 the first command is undone if all disks hang ${hangsAfterMs} ms into the format's entry`, () =>
    withMembers(async (stage) => {
      const { cluster } = await stage.start(1, counter);
      await stage.start(2, counter);
      await stage.clock.sleep(5000);
      for (const disk of stage.disks.values()) disk.faults.slow(100);

      // The format's entry follows the first hello of the last member.
      await stage.start(3, counter);
      await stage.clock.sleep(hangsAfterMs);
      const hangs = [...stage.disks.values()].map(({ faults }) => faults.hang());
      await stage.clock.sleep(2100);
      for (const hang of hangs) hang.lift();

      const handle = cluster.with({ timeoutMs: 60_000 });
      await assert.rejects(handle.do.addAndThrow(), { name: "CommandFailed" });
      assert.equal(await handle.ask.total(), 0);
    }));
}
