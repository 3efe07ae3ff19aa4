/** Runs that only a recipe selects. Each makes its own calls and faults, and has its own checks. */

import { PlanError, type RunFigures } from "@holdfast/sim";
import { playMinority } from "../minority/in-library.ts";
import { playApi } from "./api/run.ts";
import { VersionsRun } from "./api/versions.ts";
import { BillingRun } from "./billing/run.ts";
import { playBlocks } from "./blocks/run.ts";
import { playCareless } from "./careless/run.ts";
import type { Setting } from "./checks/checker.ts";
import { DisputesRun } from "./disputes/run.ts";
import { playBacklog } from "./history/backlog.ts";
import { playHistory } from "./history/run.ts";
import { playLinks } from "./links/run.ts";
import { playMishaps } from "./mishaps/run.ts";
import { playOperators } from "./operators/run.ts";
import { RequestsRun } from "./requests/run.ts";
import { RolloutsRun } from "./rollouts/run.ts";
import { playRuns } from "./runs/run.ts";
import { playStrangers } from "./strangers/run.ts";
import { playWaits } from "./waits/run.ts";
import { playWorkers } from "./workers/run.ts";

interface Script {
  readonly figures: Partial<RunFigures>;
  play(): Promise<void>;
}

export const SCRIPTS: Readonly<Record<string, (setting: Setting) => Promise<void>>> = {
  minority: playMinority,
  mishaps: playMishaps,
  api: playApi,
  versions: (setting) => new VersionsRun(setting).play(),
  rollouts: (setting) => new RolloutsRun(setting).play(),
  disputes: (setting) => new DisputesRun(setting).play(),
  billing: (setting) => new BillingRun(setting).play(),
  operators: playOperators,
  requests: (setting) => new RequestsRun(setting).play(),
  waits: playWaits,
  careless: playCareless,
  runs: playRuns,
  workers: playWorkers,
  blocks: playBlocks,
  history: playHistory,
  backlog: playBacklog,
  links: playLinks,
  strangers: playStrangers,
};

/** Undefined if the plan names no script. Throws `PlanError` if it names an unknown one. */
export function scriptOf(setting: Setting): Script | undefined {
  const { script } = setting.plan;
  if (script === undefined) return undefined;
  const play = SCRIPTS[script];
  if (play !== undefined) return { figures: setting.figures, play: () => play(setting) };
  throw new PlanError("script", `must be one of ${Object.keys(SCRIPTS).join(", ")}`, script);
}
