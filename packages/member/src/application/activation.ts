/**
 * Decides whether the cluster may switch to a version that a caller names (application-21).
 *
 * The switch can't be undone, and a member whose code lacks the version stops at its entry. So
 * every member must have the version, and be connected: an absent one may have been rolled back.
 */

import {
  type ApplicationMachine,
  NotDone,
  OLD_MEMBERS,
  Refused,
  type Release,
  type Releases,
  undoAdvice,
  upgradeFailed,
} from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import { listed } from "@holdfast/replica";

/** The versions of the application's machine, as one member knows them. */
export interface Versions {
  /** The version that runs, as far as this member has applied the log; 0 before the first. */
  readonly running: number;
  /** Whether a command of that version changes nothing if it throws or refuses. */
  readonly isAtomic: boolean;
  /** The version in each member's code when it last connected, if it ever did. */
  readonly members: Readonly<Record<number, number>>;
  /** The newer version that all members have, and that waits for `activate`. */
  readonly waiting?: number;
}

/** A higher version isn't enough, because its chain of `previous` may skip this one. */
export function canRun(release: Release, version: number): boolean {
  return (release.manualVersions ?? [release.version]).includes(version);
}

/** Throws `Refused` if the switch is impossible, and `NotDone` if it has to wait for members. */
export function checkActivation(
  version: number,
  { agreed, running }: ApplicationMachine,
  members: Releases,
): void {
  if (version < running) {
    throw new Refused(`The cluster already runs version ${running}. ${undoAdvice(running)}`);
  }
  if (version <= (agreed?.failed ?? 0)) {
    throw new Refused(`The cluster ${upgradeFailed(running, "")}`);
  }
  const absent: NodeId[] = [];
  const lacking: NodeId[] = [];
  for (const [id, one] of members) {
    if (one === undefined) absent.push(id);
    else if (!canRun(one, version)) lacking.push(id);
  }
  const notYet = (remedy: string): NotDone =>
    new NotDone(OLD_MEMBERS, `Version ${version} needs all members to have it: ${remedy}`);
  if (lacking.length > 0) throw notYet(`deploy it to ${listed(lacking)}`);
  if (absent.length > 0) throw notYet(`start or remove ${listed(absent)}`);
}
