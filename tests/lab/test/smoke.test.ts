/** The course suite with one seed, for the quick tier. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { playAll } from "../src/pool.ts";
import { SUITE } from "../src/suite.ts";
import { replayCommand } from "../src/table.ts";

const SEED = 1;

test("all 28 scenarios pass once", async () => {
  const failures: string[] = [];
  const jobs = SUITE.map(({ number }) => ({ number, seed: SEED, isReal: false }));
  await playAll(jobs, 1, (at, { failure }) => {
    failures[at] = failure;
  });
  assert.equal(SUITE.length, 28);
  for (const [at, scenario] of SUITE.entries()) {
    assert.equal(
      failures[at],
      "",
      `${failures[at]}; replay: ${replayCommand(scenario, SEED, false)}`,
    );
  }
});
