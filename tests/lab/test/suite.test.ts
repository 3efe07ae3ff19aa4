/**
 * The suite itself: 28 scenarios with three seeds each on the production code, one of them twice.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Played } from "../src/play.ts";
import { type Job, playAll } from "../src/pool.ts";
import { SUITE } from "../src/suite.ts";
import { replayCommand } from "../src/table.ts";

const SEED_BASE = 20_220;
const SEEDS = 3;

interface Outcome {
  readonly job: Job;
  readonly played: Played;
}

const jobs: readonly Job[] = SUITE.flatMap(({ number }) =>
  Array.from({ length: SEEDS }, (_, at) => ({ number, seed: SEED_BASE + at, isReal: false })),
);

/** On one thread: compiling the code in another one takes as long as dozens of runs. */
async function playJobs(jobs: readonly Job[]): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  await playAll(jobs, 1, (at, played) => {
    const job = jobs[at];
    assert.ok(job !== undefined);
    outcomes.push({ job, played });
  });
  return outcomes;
}

test(`28 scenarios pass with ${SEEDS} seeds each, from ${SEED_BASE}`, async (t) => {
  const repeated = jobs.filter(({ seed }) => seed === SEED_BASE);
  const outcomes = await playJobs([...jobs, ...repeated]);
  const first = outcomes.slice(0, jobs.length);
  const second = outcomes.slice(jobs.length);
  assert.equal(first.length, 28 * SEEDS);
  for (const scenario of SUITE) {
    await t.test(`(${scenario.part}) ${scenario.name}`, () => {
      const own = first.filter(({ job }) => job.number === scenario.number);
      assert.equal(own.length, SEEDS);
      for (const { job, played } of own) {
        const replay = replayCommand(scenario, job.seed, false);
        assert.equal(played.failure, "", `${played.failure}; replay: ${replay}`);
        assert.ok(played.figures !== undefined && played.figures.calls > 0);
        assert.ok(played.figures.ms >= played.figures.floorMs);
      }
    });
  }

  await t.test("equal seeds have equal hashes and figures, different seeds don't", () => {
    const hash = ({ job, played }: Outcome): string =>
      `${job.number} ${job.seed} ${played.traceHash} ${JSON.stringify(played.figures)}`;
    const before = first.filter(({ job }) => job.seed === SEED_BASE);
    assert.equal(second.length, SUITE.length);
    assert.deepEqual(second.map(hash), before.map(hash));
    for (const { number } of SUITE) {
      const own = first.filter(({ job }) => job.number === number);
      assert.ok(new Set(own.map(({ played }) => played.traceHash)).size > 1, `test ${number}`);
    }
  });
});

test("an error in a thread ends the run and is reported", async () => {
  const broken = playAll([{ number: 99, seed: 1, isReal: false }], 1, () => assert.fail("played"));
  await assert.rejects(broken, { name: "RangeError", message: "No test 99" });
});
