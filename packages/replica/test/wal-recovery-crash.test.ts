/**
 * The exhaustive test of `wal-crash.test.ts`, continued: after each crash, another one at every
 * operation of the recovery.
 */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimDisk } from "@holdfast/virtual";
import { crashingCopy, someOf } from "./crashes.ts";
import {
  allowed,
  crashes,
  HISTORIES,
  open,
  type Restart,
  restartWith,
  SETTINGS,
  type Setting,
} from "./wal-scenes.ts";

describe("wal after a crash, and another one during recovery", () => {
  for (const history of HISTORIES) {
    it(`${history.name}: a crash at any operation of the recovery does no harm`, async (t) => {
      let cases = 0;
      for (const setting of SETTINGS) {
        const restart = restartWith(setting);
        for await (const { disk, progress, context } of crashes(setting, history)) {
          for (const left of [disk.kill(), someOf(disk, context)]) {
            cases += await crashRecovery(left, setting, restart, allowed(progress), context);
          }
        }
      }
      t.diagnostic(`${cases} crashes of a recovery`);
      assert.ok(cases > 1000, `only ${cases} crashes of a recovery`);
    });
  }
});

/** Returns the number of cases. */
async function crashRecovery(
  left: SimDisk,
  setting: Setting,
  restart: Restart,
  states: readonly string[],
  context: string,
): Promise<number> {
  let cases = 0;
  for (let crashAt = 1; ; crashAt += 1) {
    const disk = crashingCopy(left, crashAt);
    const ended = await open(disk, setting).then(
      () => true,
      () => false,
    );
    if (ended && disk.operations < crashAt) return cases;
    const where = `${context}, recovery crashed at ${crashAt}`;
    for (const twice of [disk.crash({ keep: "none" }), someOf(disk, where)]) {
      await restart(twice, states, where);
      cases += 1;
    }
  }
}
