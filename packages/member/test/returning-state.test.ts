/** The backups of a machine whose state changes, and then changes back. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { SimDisk } from "@holdfast/virtual";
import { BackupFolder } from "../src/backups/backup-folder.ts";
import { withMembers } from "./member-scene.ts";

const EVERY_MS = 30_000;

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});

for (const isRestarted of [false, true]) {
  const when = isRestarted ? "also after a restart" : "in the place of the equal one";
  test(`restore-4 a state that has returned gets a new backup, ${when}`, () =>
    withMembers(async (stage) => {
      const target = new SimDisk({ random: () => 0.5, clock: stage.clock });
      stage.backups.set(1, { target, pathOf: String, keep: 2, everyMs: EVERY_MS });
      const [one, two] = await stage.startAll(counter);
      const wait = (intervals = 1) => stage.clock.sleep(intervals * EVERY_MS);
      for (const intervals of [1.5, 1]) await two.cluster.do.add(1).then(() => wait(intervals));
      const [earliest, equal] = target.names().toSorted();

      await two.cluster.do.add(5);
      // A backup of another member, or one by hand, may have this state.
      const between = two.replica.status().applied;
      await two.cluster.do.add(-5);
      if (isRestarted) {
        await stage.clock.sleep(100);
        await one.replica.snapshot();
        await stage.crash(1);
        await stage.start(1, counter);
      }
      await wait();

      const { holdings } = await new BackupFolder(target).read();
      const { name = "", index = 0 } = holdings[0]?.newest ?? {};
      assert.ok(index > between, `a restore prefers entry ${between} to ${index}`);
      assert.notEqual(name, equal);
      assert.deepEqual(target.names().toSorted(), [earliest, name]);
      await wait(3);
      await stage.crash(1);
      await stage.start(1, counter);
      await wait(3);
      assert.deepEqual(target.names().toSorted(), [earliest, name], "an idle cluster writes none");
    }));
}
