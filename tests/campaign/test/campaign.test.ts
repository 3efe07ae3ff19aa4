/** Campaigns on worker threads, with an engine that can fail in every way. */

import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { INSTALLED } from "@holdfast/testkit";
import type { CampaignOptions } from "../src/campaign.ts";
import type { RunResult } from "../src/job.ts";
import { BAD } from "./fake-engine.ts";

// Threads start much faster with the installed packages. The engine must use the same ones.
const dir = mkdtempSync(join(tmpdir(), "holdfast-engine-"));
process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"));
writeFileSync(join(dir, "package.json"), `{ "type": "module" }`);
for (const name of ["fake-engine.js", "some-plan.js"]) {
  copyFileSync(new URL(name, import.meta.url), join(dir, name));
}
const ENGINE = pathToFileURL(join(dir, "fake-engine.js")).href;
const SOURCES = pathToFileURL(join(INSTALLED, "node_modules/@holdfast/campaign/dist/src/"));
const { runCampaign }: typeof import("../src/campaign.ts") = await import(`${SOURCES}campaign.js`);
const { WorkerThread }: typeof import("../src/worker-thread.ts") = await import(
  `${SOURCES}worker-thread.js`
);

const THREAD = { engine: ENGINE, profile: {}, limitMs: 10_000, jobsPerThread: 1000 };

const OPTIONS: CampaignOptions = {
  ...THREAD,
  from: 1,
  to: 40,
  timeMs: Number.POSITIVE_INFINITY,
  workers: 2,
  failuresMax: 3,
  twiceEvery: 10,
};

test("a campaign runs each seed once", async () => {
  const seeds: number[] = [];
  const end = await runCampaign(OPTIONS, (seed, result) => {
    assert.equal(result.failure, undefined);
    assert.equal(result.outcome?.figures.events, 100);
    seeds.push(seed);
  });
  assert.equal(end, "seeds");
  assert.deepEqual(
    seeds.sort((a, b) => a - b),
    Array.from({ length: 40 }, (_, at) => at + 1),
  );
});

test("the same seed has the same hash on every thread", async () => {
  const first = new Map<number, string | undefined>();
  await runCampaign(OPTIONS, (seed, result) => first.set(seed, result.outcome?.hash));
  const second = new Map<number, string | undefined>();
  await runCampaign({ ...OPTIONS, workers: 1, jobsPerThread: 7 }, (seed, result) =>
    second.set(seed, result.outcome?.hash),
  );
  for (const [seed, hash] of first) assert.equal(second.get(seed), hash);
  assert.equal(new Set(first.values()).size, 40);
});

test("a campaign ends after too many failures, at its time limit, and when it is aborted", async () => {
  const failing = {
    ...OPTIONS,
    from: BAD.fails,
    to: BAD.failsAlso + 500,
    workers: 1,
    twiceEvery: 0,
  };
  const failed: RunResult[] = [];
  const end = await runCampaign({ ...failing, failuresMax: 1 }, (_, result) => failed.push(result));
  assert.equal(end, "failures");
  assert.equal(failed.length, 1);
  assert.equal(failed[0]?.failure?.check, "fake: broken");

  const endless = { ...OPTIONS, from: 5000, to: Number.POSITIVE_INFINITY, timeMs: 300 };
  let runs = 0;
  assert.equal(await runCampaign(endless, () => runs++), "time");
  assert.ok(runs > 0);

  const stop = new AbortController();
  const stopped = runCampaign(
    { ...endless, timeMs: Number.POSITIVE_INFINITY, signal: stop.signal },
    (seed) => {
      if (seed === 5005) stop.abort();
    },
  );
  assert.equal(await stopped, "stopped");
});

const BROKEN: readonly (readonly [seed: number, check: string, message: RegExp])[] = [
  [BAD.fails, "fake: broken", /^two of 1007$/],
  [BAD.rejects, "campaign: run threw", /^the run throws$/],
  [BAD.hasNoPlan, "campaign: no plan", /^no plan for this$/],
  [BAD.hangs, "campaign: run took too long", /^Killed after 300 ms of real time$/],
  [BAD.spins, "campaign: run took too long", /^Killed after 300 ms of real time$/],
  [BAD.exits, "campaign: thread died", /^Exit code 3$/],
  [BAD.rejectsLater, "campaign: unhandled rejection", /^not handled$/],
  [BAD.readsTheClock, "platform: Date.now", /^Simulated code used Date\.now$/],
  [
    BAD.differs,
    "determinism: two runs of a plan differ",
    /^hashes .*; event 51 is .* in one run and .* in the other$/,
  ],
];

test("a run that fails in any way is reported, and the next one works", async (t) => {
  const options = { ...THREAD };
  const thread = new WorkerThread(options);
  for (const [seed, check, message] of BROKEN) {
    await t.test(check, async () => {
      // The run before has started the thread, so a short limit is spent in this run.
      if (seed === BAD.hangs || seed === BAD.spins) options.limitMs = 300;
      const { failure } = await thread.run({ source: { seed }, twice: true, isWatched: true });
      options.limitMs = THREAD.limitMs;
      assert.equal(failure?.check, check);
      assert.match(failure.message, message);
      const next = await thread.run({ source: { seed: 1 }, twice: false, isWatched: true });
      assert.equal(next.failure, undefined);
    });
  }
  await thread.close();
});
