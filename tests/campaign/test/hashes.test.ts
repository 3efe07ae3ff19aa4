/**
 * A seed gives the same run in every process and on every supported version of Node. The hashes of
 * some runs are in a golden file, which another process has written, so a change of behavior
 * changes that file.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { golden } from "@holdfast/testkit";
import { engine } from "../src/sim-engine.ts";
import { runOnThread } from "./shared-thread.ts";

const SEEDS = 20;
const FILE = new URL("../../testdata/hashes.txt", import.meta.url);

test("the first seeds have the hashes in the golden file", async () => {
  const lines: string[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const plan = engine.plan(seed, {});
    const { outcome } = await runOnThread("sim", plan, { twice: false, isWatched: false });
    assert.ok(outcome !== undefined);
    const { hash, figures } = outcome;
    lines.push(`${seed} ${hash} ${figures.events} events, ${figures.committed} committed\n`);
  }
  golden("hashes of the first seeds", lines.join(""), FILE);
});
