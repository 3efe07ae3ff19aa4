/** The engine that simulates members and clients of an application, through the library's API. */

import { TraceRecorder, WORLD } from "@holdfast/trace";
import { hostPump } from "@holdfast/virtual";
import type { Engine } from "./engine.ts";
import { drawWholePlan } from "./library/additions.ts";
import { CHECKS, RECIPE_MARKS, SITUATIONS } from "./library/checks/checks.ts";
import { loadFirstRelease } from "./library/mishaps/conversion.ts";
import { OVERLOAD_CHECKS } from "./library/overload/run.ts";
import { describeLibraryPlan, type LibraryPlan } from "./library/plan.ts";
import { runLibrary } from "./library/run.ts";
import { SPACE_CHECKS } from "./library/space/run.ts";
import { traceOf } from "./sim-engine.ts";

const OF_RECIPES: ReadonlySet<string> = new Set(Object.values(RECIPE_MARKS).flat());

export const engine: Engine<LibraryPlan> = {
  // A check that has never looked at anything fails a large campaign.
  marks: [...CHECKS, ...OVERLOAD_CHECKS, ...SPACE_CHECKS, ...SITUATIONS].filter(
    (mark) => !OF_RECIPES.has(mark),
  ),
  plan: drawWholePlan,
  prepare({ script }) {
    if (script === "mishaps") loadFirstRelease();
  },
  async run(plan, observer) {
    const { trace } = traceOf(observer, { ...plan, nodes: plan.members });
    const { WeakRef: real } = globalThis;
    Object.assign(globalThis, { WeakRef: StrongRef });
    try {
      return await runLibrary(plan, hostPump, (scheduler) => {
        const recorder = trace && new TraceRecorder(trace, () => scheduler.now);
        return recorder && ((text) => void recorder.world(WORLD, { kind: "note", text }));
      });
    } finally {
      Object.assign(globalThis, { WeakRef: real });
    }
  },
  describe: describeLibraryPlan,
  toJson: (plan) => JSON.stringify(plan, undefined, 2),
  fromJson: (text) => JSON.parse(text) as LibraryPlan,
};

/** A `WeakRef` whose target is never collected, as a run may depend only on its plan. */
class StrongRef<T> {
  readonly deref: () => T;

  constructor(target: T) {
    this.deref = () => target;
  }
}
