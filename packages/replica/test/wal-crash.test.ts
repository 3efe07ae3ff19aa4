/**
 * An exhaustive test: short histories, a crash at every disk operation, and every torn prefix of
 * the write in progress. A restart must find a prefix of what was written, with everything that was
 * acknowledged, and what it found must be durable.
 */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { write } from "@holdfast/testkit";
import { allOutcomes } from "./crashes.ts";
import {
  allowed,
  crashes,
  HISTORIES,
  type History,
  recover,
  restartWith,
  SETTINGS,
} from "./wal-scenes.ts";
import { entries, entry } from "./writes.ts";

const ROUNDS = 6;

/** Each entry is written alone, so that the truncation removes many segments. */
const LONG_TRUNCATION: History = {
  name: "a conflict truncates many segments",
  groups: [
    ...entries(1, 8, 1).map((one) => [write({ entries: [one] })]),
    [write({ hardState: { term: 2, vote: 0 }, truncateFrom: 2, entries: entries(2, 4, 2) })],
    [write({ entries: [entry(5, 2)] })],
  ],
};

describe("wal after a crash at every disk operation and every torn prefix", () => {
  for (const history of [...HISTORIES, LONG_TRUNCATION]) {
    it(`A5 A9 B2 H1 H2 H4 H5 ${history.name}: a restart finds a durable prefix with everything acknowledged`, async (t) => {
      let cases = 0;
      for (const setting of SETTINGS) {
        const restart = restartWith(setting);
        for await (const { disk, progress, context } of crashes(setting, history)) {
          const states = allowed(progress);
          for (const left of allOutcomes(disk, context, ROUNDS)) {
            const { found } = await recover(left, setting, states, context);
            await restart(left.crash({ keep: "none" }), [found], `${context}, power loss after`);
            cases += 1;
          }
        }
      }
      t.diagnostic(`${cases} crashes`);
      assert.ok(cases > 1000, `only ${cases} crashes`);
    });
  }
});
