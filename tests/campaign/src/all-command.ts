/** The flag `--all`: a campaign in each world, and what they have reached together. */

import { type CampaignRequest, campaignCommand } from "./campaign-command.ts";
import type { CommandContext } from "./command-context.ts";
import { LineCoverage } from "./coverage/line-coverage.ts";
import { totalsText } from "./summary.ts";
import { Tally } from "./tally.ts";

export interface WorldContext extends CommandContext {
  /** Recipes whose runs no seed draws by itself. */
  readonly recipes?: readonly string[];
}

/** Most recipes follow a script, so they need fewer seeds and less time than their world. */
const RECIPE_SHARE = 1 / 20;

/**
 * Each world gets the request's seeds, and an equal share of its time. A failure in one campaign
 * doesn't stop the next. Resolves with the exit code: 0 if all campaigns have passed.
 */
export async function allCommand(
  request: CampaignRequest,
  worlds: readonly WorldContext[],
  write: (text: string) => void,
): Promise<number> {
  const [tally, coverage] = [new Tally(), new LineCoverage()];
  const campaigns = worlds.flatMap((world) => [
    { world, profile: request.profile, weight: 1 },
    ...(world.recipes ?? []).map((recipe) => ({
      world,
      profile: { recipe },
      weight: RECIPE_SHARE,
    })),
  ]);
  const weights = campaigns.reduce((sum, { weight }) => sum + weight, 0);
  let passed = 0;
  for (const { world, profile, weight } of campaigns) {
    if (world.signal.aborted) break;
    write(`\n== ${world.command}${profile.recipe ? ` --recipe ${profile.recipe}` : ""}\n`);
    const to = request.from + Math.floor(weight * (request.to - request.from));
    const timeMs = (weight * request.timeMs) / weights;
    const share = { ...request, profile, to, timeMs, hasCoverage: true };
    const code = await campaignCommand(share, world, (seed, result) => {
      tally.add(seed, result);
      coverage.add(result.reached ?? {});
    });
    if (code === 0) passed++;
  }
  write(`\n== all worlds\n${totalsText(tally, coverage.lines)}`);
  write(`\n${passed} of ${campaigns.length} campaigns passed\n`);
  return passed === campaigns.length ? 0 : 1;
}
