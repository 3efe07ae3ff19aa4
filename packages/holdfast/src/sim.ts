/** The entry `holdfast/sim`: a program's machine under faults, and clusters for its tests. */

export {
  type BoundMachine,
  type CallFailure,
  type CommandOf,
  type EarlierCall,
  type EarlierCalls,
  FAULT_KINDS,
  type Failure,
  type FaultKind,
  type Knobs,
  PlanError,
  RECIPE_NAMES,
  type RunFigures,
  SimulateOptionError,
  type SimulateOptions,
  SimulationFailedError,
  type SimulationReport,
  simulate,
  type TestClient,
  type TestCluster,
  type TestClusterOptions,
  testCluster,
  type UserMachine,
  type UserPlan as Plan,
} from "@holdfast/sim";
export { planFromJson, planToJson } from "./plans.ts";
