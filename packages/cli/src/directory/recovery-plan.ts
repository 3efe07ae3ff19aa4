/**
 * Chooses the directory with which a new cluster begins after a majority was lost, and says what
 * may be missing from it.
 */

import type { NodeId } from "@holdfast/raft";
import { isMajority, votersOf } from "@holdfast/raft/internal";
import { listed } from "@holdfast/replica/internal";
import { CliError } from "../program/cli-error.ts";
import { table } from "../program/output.ts";
import { nameOf, type Survivor } from "./survivors.ts";

export interface RecoveryPlan {
  /** The newest log comes first. */
  readonly survivors: readonly [Survivor, ...Survivor[]];
  /** The members that are gone or can't start. */
  readonly lost: readonly NodeId[];
  /** Whether the lost nodes may have acknowledged something without the others. */
  readonly mayLose: boolean;
}

/**
 * The best log is the one that would win an election: it has the highest last term, and among those
 * the highest last index (§5.4.1, recovery-3). Throws `CliError` if there is nothing to recover.
 */
export function planRecovery(found: readonly Survivor[]): RecoveryPlan {
  const [best, ...others] = [...found].sort(
    ({ state: { last: a } }, { state: { last: b } }) => b.term - a.term || b.index - a.index,
  );
  if (best === undefined || best.state.last.index === 0) {
    throw new CliError("There is nothing to recover: no entry can be read");
  }
  for (const { dir, nodeId, number, clusterId } of others) {
    if (clusterId !== best.clusterId) {
      throw new CliError(`${dir} and ${best.dir} belong to different clusters`);
    }
    const twin = found.find((one) => one.nodeId === nodeId && one.dir !== dir);
    if (twin !== undefined)
      throw new CliError(`${dir} and ${twin.dir} both belong to node ${number}`);
  }
  const able = found.filter((one) => stateOf(one) === "good").map(({ nodeId }) => nodeId);
  const isLost = (id: NodeId): boolean => !able.includes(id);
  if (isMajority(best.members, (id) => !isLost(id))) {
    const rest = best.isSetAside
      ? `. But ${nameOf(best)} has a newer log: to use that, run holdfast recover ${best.dir} --lost`
      : ", and has everything";
    throw new CliError(`No recovery is needed: a majority can start (${listed(able)})${rest}`);
  }
  return {
    survivors: [best, ...others],
    lost: votersOf(best.members).filter(isLost),
    mayLose: isMajority(best.members, isLost),
  };
}

/** The plan for people. */
export function describePlan({ survivors, lost, mayLose }: RecoveryPlan): string {
  const [best] = survivors;
  const { index } = best.state.last;
  const rows = survivors.map((one) => [
    nameOf(one),
    String(one.number),
    String(one.state.last.index),
    String(one.state.last.term),
    stateOf(one),
  ]);
  const damaged = survivors.flatMap((one) =>
    one.damage === undefined ? [] : [`${nameOf(one)}: ${one.damage}`],
  );
  return [
    table(["directory", "node", "last entry", "of term", "state"], rows),
    ...damaged,
    "",
    `${nameOf(best)} has the newest log. Everything up to entry ${index} is kept.`,
    mayLose
      ? `May be lost: writes after entry ${index} that only ${listed(lost)} had acknowledged.`
      : "Nothing is lost: every majority of the old cluster includes one of these nodes.",
    "Writes whose clients got no answer may take effect now.",
  ].join("\n");
}

function stateOf({ isSetAside, damage }: Survivor): "good" | "damaged" | "set aside" {
  if (isSetAside) return "set aside";
  return damage === undefined ? "good" : "damaged";
}
