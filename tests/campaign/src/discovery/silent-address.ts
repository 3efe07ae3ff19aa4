/**
 * DNS keeps an address at which nothing answers (fault:dns-wrong). The replicas can't know whose it
 * is, so they neither forget a learner nor finish a restore. They must go on once it is gone.
 */

import { SILENT_ADDRESS } from "./dns.ts";
import type { Operator } from "./operator.ts";

/** For several rounds of the survey, also on a replica that has just started. */
const SURVEYS_MS = 16_000;

/** Scales up by one learner, and down again. */
export async function forgetBesideSilence(operator: Operator): Promise<void> {
  const { fleet } = operator;
  const { clock, judge } = fleet.site;
  for (let index = 0; fleet.wanted.size < 4; index++) fleet.wanted.add(index);
  await operator.heal();
  const index = Math.max(...[...fleet.wanted].filter((one) => !fleet.voters.includes(one)));
  const { id = 0 } = fleet.volumes.get(index) ?? {};
  const isForgotten = (): boolean => fleet.committed?.members.learners.includes(id) === false;
  fleet.dns.hasSilentAddress = true;
  fleet.wanted.delete(index);
  await fleet.close(index);
  await clock.sleep(fleet.forgetAfterMs + SURVEYS_MS);
  const check = "forgetting: a learner that has left DNS is forgotten";
  const isKept = isForgotten() || judge.excuses("silent-address-keeps-learner", true);
  await operator.until(check, 0, () => isKept);
  fleet.dns.hasSilentAddress = false;
  await operator.until(check, SURVEYS_MS, isForgotten);
}

/** `restore` starts replicas that would come back by themselves. Resolves with its result. */
export async function restoreBesideSilence<T>(
  operator: Operator,
  restore: () => Promise<T>,
): Promise<T> {
  const { fleet } = operator;
  const { clock, judge } = fleet.site;
  fleet.dns.hasSilentAddress = true;
  const result = await restore();
  await operator.calm();
  await clock.sleep(SURVEYS_MS);
  const isNamed = fleet.all.some(({ trouble }) => trouble?.includes(`waits for ${SILENT_ADDRESS}`));
  const isKept =
    fleet.all.some(({ volume }) => volume.hasData) ||
    judge.excuses("silent-address-holds-restore", isNamed);
  await operator.until("restore: the cluster comes back", 0, () => isKept);
  fleet.dns.hasSilentAddress = false;
  return result;
}
