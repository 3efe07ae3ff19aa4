/** `holdfast init`: an operator has one replica found a cluster alone (discovery-7). */

import type { Clock, Replica } from "@holdfast/replica";
import { acceptsInit, type DiscoveringNode } from "@holdfast/replica";
import type { Restorer } from "../backups/restorer.ts";
import { MembersError, notYet } from "../membership/members-error.ts";
import type { Survey } from "../survey/survey.ts";
import { backupsElsewhere, ONLY_FIRST_FOUNDS } from "./advice.ts";
import type { DnsFinder } from "./dns-finder.ts";

interface InitParts {
  readonly clock: Clock;
  readonly node: DiscoveringNode;
  readonly replica: Pick<Replica<unknown>, "pause" | "status">;
  readonly survey: Survey;
  readonly finder: DnsFinder;
  readonly restorer?: Restorer | undefined;
  readonly report?: (text: string) => void;
}

/** Time for replicas that have just started, and for DNS to have them. */
const INIT_MS_MAX = 12_000;
const POLL_MS = 20;

/** Rejects with `MembersError` if nothing was changed. */
export async function initCluster(parts: InitParts): Promise<void> {
  const { entrance, identity } = parts.node;
  if (entrance.is("initializing")) throw notYet("busy", "another holdfast init is running here");
  checkMayInit(parts);
  entrance.moveTo({ kind: "initializing" });
  try {
    await foundAlone(parts);
  } finally {
    if (entrance.is("initializing")) entrance.moveTo({ kind: "empty" });
  }
  while (identity.founding === undefined) {
    if (!isRunning(parts)) throw new Error("This replica has stopped while it founded the cluster");
    await parts.replica.pause(POLL_MS, undefined);
  }
}

async function foundAlone(parts: InitParts): Promise<void> {
  const { clock, node, survey, finder, report } = parts;
  const until = clock.now() + INIT_MS_MAX;
  for (;;) {
    // Of two replicas that get the command at once, at least one then sees the other at work.
    await survey.next();
    if (!isRunning(parts)) throw notYet("other", "this replica has stopped");
    checkMayInit(parts);
    const finding = finder.find(true);
    if (node.entrance.advance(finding) === "found") return report?.("founds a new cluster of one");
    if (finding.areAllEmpty) return await restore(parts);
    const { obstacle } = finder;
    if (obstacle && (obstacle.kind === "lasting" || clock.now() >= until)) {
      throw notYet("other", `this replica ${obstacle.text}`);
    }
  }
}

/** Some replica vetoes an empty cluster, because it may have a backup. */
async function restore({ node: { entrance }, survey, finder, restorer }: InitParts): Promise<void> {
  await restorer?.restoreHere({ find: () => finder.find(true) });
  if (!entrance.isEmpty) return;
  if (entrance.veto !== undefined) throw notYet("other", `this replica ${entrance.veto}`);
  const holder = survey.answers.find(({ hasBackups }) => hasBackups);
  throw notYet("other", backupsElsewhere(finder.who(), holder?.address));
}

function checkMayInit({ node, finder }: InitParts): void {
  if (!node.entrance.isEmpty) {
    throw new MembersError("This replica belongs to a cluster already, so nothing was changed");
  }
  if (!acceptsInit(finder.find())) throw notYet("other", ONLY_FIRST_FOUNDS);
}

function isRunning({ replica }: InitParts): boolean {
  return replica.status().state === "running";
}
