/** Exports for the other packages of this repository. They may change in any release. */

export type { Application, Run, SimulatedMachine } from "./application.ts";
export { CheckFailed } from "./check-failed.ts";
export { DurableLog, LACKS_SNAPSHOT } from "./checks/durable-log.ts";
export type { Operation, Workload } from "./clients/clients.ts";
export type { Answer } from "./clients/cluster.ts";
export type { Fault } from "./faults/faults.ts";
export { MAYBE_POINTS } from "./marks/maybe-points.ts";
export { RAFT_MARKS } from "./marks/raft-marks.ts";
export { REPLICA_MARKS } from "./marks/replica-marks.ts";
export type { Outcome } from "./outcome.ts";
export { describePlan } from "./plan/describe.ts";
export { Dice } from "./plan/dice.ts";
export { drawPlan } from "./plan/draw.ts";
export { drawMaybe } from "./plan/draw-surroundings.ts";
export { checkPlan } from "./plan/plan-json.ts";
export type { Profile } from "./plan/profile.ts";
export type { Load } from "./plan/settings.ts";
export { runApplication, runPlan } from "./run.ts";
export { type ShrinkProgress, shrink } from "./shrink/shrink.ts";
export { DiskPlan } from "./world/disk-plan.ts";
