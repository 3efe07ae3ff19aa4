/** The entry that this package had in release fc882c7. Use `npm run sim` instead. */

import {
  type CampaignRequest,
  campaignCommand as runCampaignCommand,
} from "../campaign-command.ts";
import type { CommandContext } from "../command-context.ts";
import * as guard from "../guard.ts";
import { type ReplayRequest, replay as runReplay } from "../replay-command.ts";
import { shrinkCommand as runShrink, type ShrinkRequest } from "../shrink-command.ts";
import { REPLICAS } from "../worlds.ts";

export {
  /** @deprecated */
  PlantError,
  /** @deprecated */
  type PlantedBug,
} from "../bugs/bug.ts";
export {
  /** @deprecated */
  type BugsOptions,
  /** @deprecated */
  bugsCommand,
  /** @deprecated */
  UnknownBugError,
} from "../bugs/bugs-command.ts";
export {
  /** @deprecated */
  PLANTED_BUGS,
} from "../bugs/catalogue.ts";
export {
  /** @deprecated */
  type CampaignEnd,
  /** @deprecated */
  type CampaignOptions,
  /** @deprecated */
  runCampaign,
} from "../campaign.ts";
export type {
  /** @deprecated */
  CampaignRequest,
} from "../campaign-command.ts";
export {
  /** @deprecated */
  type Engine,
  /** @deprecated */
  type Observer as Onlooker,
  /** @deprecated */
  SIM_ENGINE,
} from "../engine.ts";
export {
  /** @deprecated */
  outsideRun,
  /** @deprecated */
  PlatformError,
} from "../guard.ts";
export type {
  /** @deprecated */
  Job,
  /** @deprecated */
  RunResult as Ran,
} from "../job.ts";
export type {
  /** @deprecated */
  ReplayRequest,
} from "../replay-command.ts";
export type {
  /** @deprecated */
  ShrinkRequest,
} from "../shrink-command.ts";
export type {
  /** @deprecated */
  Source,
} from "../source.ts";
export type {
  /** @deprecated */
  WorkerThreadOptions as LaneOptions,
} from "../worker-thread.ts";

/** @deprecated */
export type Surroundings = Omit<CommandContext, "regressions">;

/** @deprecated */
export type Intrusion = Pick<Error, "name"> & { readonly stack: string };

/** @deprecated */
export type Guarded<T> = guard.Guarded<T> & { readonly intrusion: Intrusion | undefined };

/** @deprecated */
export async function guarded<T>(
  run: () => Promise<T>,
  options?: guard.GuardOptions,
): Promise<Guarded<T>> {
  const result = await guard.guarded(run, options);
  return { ...result, intrusion: result.platformUse };
}

type OldCommand<R> = (request: R, surroundings: Surroundings) => Promise<number>;

/** @deprecated */
export const campaignCommand: OldCommand<CampaignRequest> = withRegressions(runCampaignCommand);

/** @deprecated */
export const replay: OldCommand<ReplayRequest> = withRegressions(runReplay);

/** @deprecated */
export const shrinkCommand: OldCommand<ShrinkRequest> = withRegressions(runShrink);

function withRegressions<R>(
  run: (request: R, context: CommandContext) => Promise<number>,
): OldCommand<R> {
  const { regressions } = REPLICAS;
  return (request, surroundings) => run(request, { ...surroundings, regressions });
}
