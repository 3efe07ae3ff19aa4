/** The engine that simulates clusters with the store. */

import { drawPlan, runApplication } from "@holdfast/sim";
import { hostPump, Random } from "@holdfast/virtual";
import type { Engine } from "./engine.ts";
import { RunUsage } from "./run-usage.ts";
import { engine as base, traceOf } from "./sim-engine.ts";
import { CACHE_MARKS, drawCache } from "./store/observed-cache.ts";
import { PACK_MARKS } from "./store/observed-packs.ts";
import { ROT_MARKS } from "./store/pack-rot.ts";
import { storeApplication } from "./store/store-application.ts";

const SAFETY_MS = 5000;
/** Versions between two compactions, for the expected size of snapshots. */
const VERSIONS = 50;
/** In a pack, such a value follows the rows and has its own checksum. */
const LARGE_VALUE_BYTES = 130;
const AS_IMAGE = "snapshots: send a checkpoint as one image";

export const engine: Engine = {
  ...base,
  marks: [
    ...PACK_MARKS,
    ...CACHE_MARKS,
    ...ROT_MARKS,
    "store: a lease ends after a leader change",
    "store: a lease that was kept alive ends later",
    "store: a restored member answers an old revision",
    "store: a watch goes on at another node",
    "store: a watch needs compacted history",
  ],
  plan(seed, profile) {
    const plan = drawPlan(seed, {
      safetyMs: SAFETY_MS,
      ...profile,
      load: { keys: VERSIONS, ...drawValueBytes(seed), ...profile.load },
    });
    // Few runs transfer packs at all, so at the usual odds a campaign may never send an image.
    const sendsImages = AS_IMAGE in plan.maybe && drawCache(seed) !== undefined;
    return sendsImages ? { ...plan, maybe: { ...plan.maybe, [AS_IMAGE]: 1000 } } : plan;
  },
  async run(plan, observer) {
    const marks = new Set<string>();
    const usage = new RunUsage();
    const options = { pump: hostPump, ...traceOf(observer, plan) };
    const outcome = await runApplication(plan, storeApplication(plan, marks, usage), options);
    const exempted = { ...outcome.exempted, ...usage.usage.exempted };
    return { ...outcome, exempted, marks: [...marks].sort() };
  },
};

function drawValueBytes(seed: number): { readonly valueBytes?: number } {
  return new Random(seed).fork("values").chance(1, 4) ? { valueBytes: LARGE_VALUE_BYTES } : {};
}
