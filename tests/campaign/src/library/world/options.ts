/** The options of a member's replica and core, as a plan determines them. */

import type { Budget } from "@holdfast/member";
import { DEFAULTS, type RaftConfig } from "@holdfast/raft";
import type { ReplicaOptions } from "@holdfast/replica";
import { REPLICA_DEFAULTS } from "@holdfast/replica";
import { TRAILING_ENTRIES } from "../../open-simulated.ts";
import type { LibraryPlan } from "../plan.ts";

/** No option of `open` sets it. The real 8 MiB would be more than a run's whole log. */
const SEGMENT_BYTES = 256 << 10;

type Knobs = Pick<ReplicaOptions<unknown>, keyof typeof REPLICA_DEFAULTS> & {
  readonly snapshotsKept: number;
};

/** Whether each option of `open` that the plan doesn't name has its default. */
export function hasDefaults({ realism }: LibraryPlan): boolean {
  return realism !== undefined && realism.smallSegmentBytes === undefined;
}

export function knobsOf(plan: LibraryPlan, budget?: Budget): Knobs {
  const { realism, snapshotEvery, snapshotBytes, logMemoryBytes, badDisks } = plan;
  const isDefault = hasDefaults(plan);
  return {
    preallocate: realism !== undefined,
    segmentBytes: realism?.smallSegmentBytes ?? SEGMENT_BYTES,
    snapshotsKept: isDefault || badDisks !== undefined ? REPLICA_DEFAULTS.snapshotsKept : 1,
    ...((snapshotEvery > 0 || !isDefault) && { snapshotEveryEntries: snapshotEvery }),
    ...(snapshotBytes !== undefined && { snapshotEveryBytes: snapshotBytes }),
    ...(logMemoryBytes !== undefined && { logMemoryBytes }),
    ...(budget && { segmentBytes: budget.segmentBytes }),
    ...(budget && { snapshotEveryBytes: budget.snapshotEveryBytes }),
  };
}

/** Undefined stands for the simulator's own timing. */
export function timingOf(plan: LibraryPlan): Pick<RaftConfig, "trailingEntries"> | undefined {
  if (!hasDefaults(plan)) return undefined;
  // A plan that asks for snapshots also wants the log to be cut, so that members install them.
  const wantsSnapshots = plan.snapshotEvery > 0 || (plan.snapshotBytes ?? plan.badDisks ?? 0) > 0;
  return {
    trailingEntries: wantsSnapshots || plan.space ? TRAILING_ENTRIES : DEFAULTS.trailingEntries,
  };
}
