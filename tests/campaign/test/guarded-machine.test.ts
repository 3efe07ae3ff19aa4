/** A run whose state machine uses the platform fails and says what was used. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { PlantedBug } from "../src/bugs/bug.ts";
import { withPlantedBuild } from "../src/bugs/planted-build.ts";
import type { WorkerThread } from "../src/worker-thread.ts";

const MACHINE = "sim/key-value/machine.js";
const APPLY = "const { kind, key, value, to } = decodeCommand(bytes);";

const USES: readonly (readonly [line: string, check: string])[] = [
  ["Date.now()", "platform: Date.now"],
  ["Math.random()", "platform: Math.random"],
  ["setTimeout(() => {}, 1)", "platform: setTimeout"],
  ['readFileSync("/")', "platform: fs.readFileSync"],
  ['readFile("/", () => {})', "platform: fs.readFile"],
  ["AbortSignal.timeout(1)", "platform: a resource of the platform (Timeout)"],
];

const ASSERT = 'import { assert } from "@holdfast/raft";';
const PLAN = "drawPlan(seed, profile)";

/** The state machine of the simulated clients also runs the line that the seed stands for. */
const BUG: PlantedBug = {
  name: "platform",
  title: "A state machine uses the platform",
  cites: [],
  changes: [
    {
      file: MACHINE,
      find: APPLY,
      put: `${APPLY} ${USES.map(([line], at) => `if (globalThis.use === ${at}) ${line};`).join(" ")}`,
    },
    {
      file: MACHINE,
      find: ASSERT,
      put: `import { readFile, readFileSync } from "node:fs";${ASSERT}`,
    },
    {
      file: "campaign/sim-engine.js",
      find: PLAN,
      put: "(globalThis.use = seed, drawPlan(1, profile))",
    },
  ],
  expect: [],
  seedsMax: 1,
};

test("a state machine that uses the platform fails its run", (t) =>
  withPlantedBuild(BUG, async (campaign) => {
    const built = (await import(new URL("worker-thread.js", campaign).href)) as {
      WorkerThread: typeof WorkerThread;
    };
    const engine = new URL("sim-engine.js", campaign).href;
    const profile = { nodes: 3, safetyMs: 2000, faults: "none" } as const;
    const thread = new built.WorkerThread({ engine, profile, limitMs: 60_000, jobsPerThread: 100 });
    t.after(() => thread.close());
    const run = (seed: number) => thread.run({ source: { seed }, twice: false, isWatched: true });

    for (const [at, [line, check]] of USES.entries()) {
      await t.test(line, async () => {
        const { failure } = await run(at);
        assert.equal(failure?.check, check, failure?.message);
        assert.match(failure.message, /^Simulated code used /);
        assert.match(failure.stack, /Machine\.apply /);
      });
    }
    await t.test("the same state machine without that passes", async () => {
      const { failure, outcome } = await run(USES.length);
      assert.equal(failure, undefined);
      assert.ok((outcome?.figures.committed ?? 0) > 0);
    });
  }));
