/**
 * A follower falls behind for some seconds, so its clients leave it, and then it catches up. The
 * move must cost no large result, and a client that only watches must come back.
 */

import { Unknown } from "@holdfast/library";
import { MTU_BYTES } from "../deployments/pod-network.ts";
import { PATIENT } from "../library/checks/checker.ts";
import type { Expect } from "./ill-members-clients.ts";
import { checkReport } from "./large-results.ts";
import type { Machine, Testbed } from "./testbed.ts";

const CALLS = 4;
const CALL_GAP_MS = 600;
const LAG_MS = [3000, 9000] as const;
/** The backoff between the client's tries has reached 16 s by the end of the longest lag. */
const RETURN_MS = 20_000;

/** Does nothing in a world without clients. */
export async function checkPassingLag(
  follower: Machine,
  { checker, dice }: Testbed,
  expect: Expect,
): Promise<void> {
  if (follower.connect === undefined || follower.starve === undefined) return;
  const { clock } = checker;
  const caller = follower.connect("reporter", dice.chance(50) ? "balancer" : undefined);
  const watcher = follower.connect("local watcher");
  const changes = watcher.kv.watch("lag")[Symbol.asyncIterator]();
  const change = changes.next().then(({ done }) => done !== true, String);
  await watcher.kv.get("lag");
  await caller.kv.put("before the lag", "");

  const lag = clock.sleep(dice.between(...LAG_MS)).then(follower.starve());
  // The follower still forwards calls, but can't apply any entry from this one on.
  const large = caller.kv.put("large", new Uint8Array(2 * MTU_BYTES), PATIENT);
  const snapshots = follower.program()?.snapshotsInstalled;
  const hasSkipped = (): boolean => follower.program()?.snapshotsInstalled !== snapshots;
  const reports: Promise<void>[] = [];
  while (reports.length < CALLS) {
    const id = -1000 - reports.length;
    reports.push(checkReport(checker, id, caller.do.report({ id }).catch(outcomeOf), hasSkipped));
    await clock.sleep(CALL_GAP_MS);
  }
  await Promise.all([lag, large, ...reports]);

  const dueAt = clock.now() + RETURN_MS;
  while (!watcher.isHome() && clock.now() < dueAt) await clock.sleep(CALL_GAP_MS);
  expect("minority: watchers return", watcher.isHome(), "it is still away");
  await caller.kv.put("lag", "");
  const seen = await Promise.race([change, clock.sleep(CALL_GAP_MS)]);
  expect("minority: watchers return", seen === true, `the watch has seen ${seen}`);
  await Promise.all([caller.close(), watcher.close()]);
}

function outcomeOf(error: unknown): Promise<unknown> {
  return error instanceof Unknown ? error.outcome() : Promise.reject(error);
}
