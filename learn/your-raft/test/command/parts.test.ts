/** The parts of the command that need no Go. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { tmpDir } from "@holdfast/testkit";
import type { Outcome } from "../../src/command/jobs.ts";
import { parseOptions } from "../../src/command/options.ts";
import { planFor, readReplay, replayText, unusedName } from "../../src/command/replay-file.ts";
import { search, type Tally } from "../../src/command/search.ts";
import type { Plan } from "../../src/world/plan.ts";
import { planOf } from "../control/scripted.ts";

/** Each job has two runs, and later jobs tend to finish sooner. */
function searchWith(
  workers: number,
  verdictOf: (job: number) => Outcome["verdict"],
): Promise<Tally> {
  const job = async (_: unknown, seed: number): Promise<Outcome[]> => {
    for (let turn = seed; turn < 10; turn++) await setImmediate();
    return new Array(2).fill({ plan: { seed }, verdict: verdictOf(seed) });
  };
  return search(
    { workers: new Array(workers).fill(0), runsMax: 25, job, onProgress() {} },
    new AbortController().signal,
  );
}

it("a search has the same result for any number of workers", async () => {
  for (const workers of [1, 3, 16]) {
    assert.deepEqual(await searchWith(workers, () => "passed"), { runs: 25, undecided: 0 });
    assert.deepEqual(await searchWith(workers, () => "none"), { runs: 3, undecided: 3 });
    const failed = await searchWith(workers, (job) => (job < 4 ? "passed" : "failed"));
    assert.deepEqual(failed, { runs: 9, undecided: 0, failing: { seed: 4 } });
    await assert.rejects(
      searchWith(workers, (job) => (job < 4 ? "passed" : assert.fail(`job ${job}`))),
      /job 4/,
    );
  }
});

it("a replay finds its pauses again after locks are added and removed", () => {
  const plan: Partial<Plan> = { pauses: [0, 1].map((place) => ({ place, longestMs: 5 })) };
  const saved = JSON.parse(replayText(plan as Plan, "1.22", ["a lock 1", "b send 1"]));
  const { pauses } = planFor(saved, ["c lock 1", "c unlock 1", "b send 1"]);
  assert.deepEqual(pauses, [{ place: 2, longestMs: 5 }]);
});

it("a saved run is replaced only by the same run", (t) => {
  const stem = path.join(tmpDir(t), "your-raft-3");
  writeFileSync(`${unusedName(stem, "first")}.json`, "first");
  assert.deepEqual([unusedName(stem, "first"), unusedName(stem, "second")], [stem, `${stem}_2`]);
});

it("a replay file may have a byte order mark", (t) => {
  const file = path.join(tmpDir(t), "run.json");
  writeFileSync(file, `\ufeff${replayText(planOf(), "1.22", [])}`);
  assert.deepEqual(readReplay(file).plan, planOf());
});

it("a wrong option is named", () => {
  for (const [line, words] of [
    ["a b", /exactly one folder/],
    ["a --runs 0", /--runs must be/],
    ["a --seed 1.5", /--seed must be/],
    ["a --part E", /--part must be/],
    ["a --fast", /'--fast'/],
    ["a --replay b --part A", /no other option/],
  ] as const) {
    assert.throws(() => parseOptions(line.split(" ")), words);
  }
});
