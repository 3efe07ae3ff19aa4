/**
 * Chooses the directory with which a new cluster begins after a majority was lost, and says what
 * may be missing from it.
 */

import type { Index, NodeId } from "@holdfast/raft";
import { isMajority, votersOf } from "@holdfast/raft/internal";
import { listed, newestFirst, type ReadableState, readableState } from "@holdfast/replica/internal";
import { CliError } from "../program/cli-error.ts";
import { printable, table } from "../program/output.ts";
import { nameOf, type Survivor } from "./survivors.ts";

export interface RecoveryPlan {
  /** The newest log comes first. */
  readonly survivors: readonly [Survivor, ...Survivor[]];
  /** The members that are gone or can't start. */
  readonly lost: readonly NodeId[];
  /** Whether the lost nodes may have acknowledged something without the others. */
  readonly mayLose: boolean;
  /** What the new cluster begins with: the newest log, or a prefix of it. */
  readonly state: ReadableState;
}

/**
 * Takes the newest log. With `before`, that entry and all later ones are dropped, also if no member
 * is lost. Throws `CliError` if there is nothing to recover.
 */
export function planRecovery(found: readonly Survivor[], before?: Index): RecoveryPlan {
  const [best, ...others] = newestFirst(found);
  if (best === undefined || best.state.last.index === 0) {
    const lines = ["There is nothing to recover: no entry can be read", ...damageIn(found)];
    throw new CliError(lines.join(". "));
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
  if (before === undefined && isMajority(best.members, (id) => !isLost(id))) {
    const rest = best.isSetAside
      ? `. But ${nameOf(best)} has a newer log: to use that, run holdfast recover ${best.dir} --lost`
      : ", and has everything";
    throw new CliError(`No recovery is needed: a majority can start (${listed(able)})${rest}`);
  }
  return {
    survivors: [best, ...others],
    lost: votersOf(best.members).filter(isLost),
    mayLose: isMajority(best.members, isLost),
    state: before === undefined ? best.state : stateBefore(best, before),
  };
}

/** The plan for people. */
export function describePlan(plan: RecoveryPlan): string {
  const { survivors } = plan;
  const [best] = survivors;
  const { index } = plan.state.last;
  const rows = survivors.map((one) => [
    nameOf(one),
    String(one.number),
    String(one.state.last.index),
    String(one.state.last.term),
    stateOf(one),
  ]);
  return [
    table(["directory", "node", "last entry", "of term", "state"], rows),
    ...damageIn(survivors),
    "",
    `${nameOf(best)} has the newest log. Everything up to entry ${index} is kept.`,
    lossOf(plan),
    "Writes whose clients got no answer may take effect now.",
  ].join("\n");
}

function damageIn(survivors: readonly Survivor[]): readonly string[] {
  return survivors.flatMap((one) =>
    one.damage === undefined ? [] : [`${nameOf(one)}: ${one.damage}`],
  );
}

function lossOf({ survivors: [best], state, lost, mayLose }: RecoveryPlan): string {
  const { index } = state.last;
  if (index < best.state.last.index) {
    const first = best.examined.log?.entries.find((entry) => entry.index === index + 1);
    const shown = first && `\nEntry ${first.index} is: ${first.kind} ${printable(first.data)}`;
    const dropped = `entries ${index + 1} to ${best.state.last.index}, and any later ones`;
    return `Will be lost, even if acknowledged: ${dropped}.${shown ?? ""}`;
  }
  return mayLose
    ? `May be lost: writes after entry ${index} that only ${listed(lost)} had acknowledged.`
    : "Nothing is lost: every majority of the old cluster includes one of these nodes.";
}

function stateBefore(best: Survivor, before: Index): ReadableState {
  const { index } = best.state.last;
  if (before > index) {
    throw new CliError(`There is no entry ${before}: the newest log ends with entry ${index}`);
  }
  const state = readableState(best.examined, before);
  if (state.last.index === before - 1) return state;
  throw new CliError(
    `${nameOf(best)} doesn't have the state before entry ${before} any more: name only another ` +
      "directory, or restore a backup",
  );
}

function stateOf({ isSetAside, damage }: Survivor): "good" | "damaged" | "set aside" {
  if (isSetAside) return "set aside";
  return damage === undefined ? "good" : "damaged";
}
