/** The flag `--all`: a campaign in each world, and what they have reached together. */

import { type CampaignRequest, campaignCommand } from "./campaign-command.ts";
import type { CommandContext } from "./command-context.ts";
import { LineCoverage } from "./coverage/line-coverage.ts";
import { totalsText } from "./summary.ts";
import { Tally } from "./tally.ts";

/**
 * Each world gets the request's seeds, and an equal share of its time. A failure in one world
 * doesn't stop the next. Resolves with the exit code: 0 if all campaigns have passed.
 */
export async function allCommand(
  request: CampaignRequest,
  worlds: readonly CommandContext[],
  write: (text: string) => void,
): Promise<number> {
  const [tally, coverage] = [new Tally(), new LineCoverage()];
  const share = { ...request, timeMs: request.timeMs / worlds.length, hasCoverage: true };
  let passed = 0;
  for (const world of worlds) {
    if (world.signal.aborted) break;
    write(`\n== ${world.command}\n`);
    const code = await campaignCommand(share, world, (seed, result) => {
      tally.add(seed, result);
      coverage.add(result.reached ?? {});
    });
    if (code === 0) passed++;
  }
  write(`\n== all worlds\n${totalsText(tally, coverage.lines)}`);
  write(`\n${passed} of ${worlds.length} campaigns passed\n`);
  return passed === worlds.length ? 0 : 1;
}
