/** Runs that only a recipe selects. Each makes its own calls and faults, and has its own checks. */

import { PlanError, type RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import { ApiRun } from "./api/run.ts";
import { VersionsRun } from "./api/versions.ts";
import type { Judge } from "./checks/judge.ts";
import { Mishaps } from "./mishaps/run.ts";
import { OperatorsRun } from "./operators/run.ts";
import type { LibraryPlan } from "./plan.ts";
import { RequestsRun } from "./requests/run.ts";
import { RunsRun } from "./runs/run.ts";
import { WaitsRun } from "./waits/run.ts";

interface Script {
  readonly figures?: Partial<RunFigures>;
  play(): Promise<void>;
}

type Setting = [plan: LibraryPlan, scheduler: Scheduler, judge: Judge];

const SCRIPTS: Readonly<Record<string, new (...setting: Setting) => Script>> = {
  mishaps: Mishaps,
  api: ApiRun,
  versions: VersionsRun,
  operators: OperatorsRun,
  requests: RequestsRun,
  waits: WaitsRun,
  runs: RunsRun,
};

/** Undefined if the plan names no script. Throws `PlanError` if it names an unknown one. */
export function scriptOf(...setting: Setting): Script | undefined {
  const [{ script }] = setting;
  if (script === undefined) return undefined;
  const Named = SCRIPTS[script];
  if (Named !== undefined) return new Named(...setting);
  throw new PlanError("script", `must be one of ${Object.keys(SCRIPTS).join(", ")}`, script);
}
