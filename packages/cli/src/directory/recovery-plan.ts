/**
 * Chooses the directory with which a new cluster begins after a majority was lost, and says what
 * may be missing from it.
 */

import type { Members, NodeId } from "@holdfast/raft";
import { isMajority, votersOf } from "@holdfast/raft/internal";
import {
  type ExaminedStore,
  foundingMembers,
  listed,
  nodeIdOf,
  type ReadableState,
  readableState,
} from "@holdfast/replica/internal";
import { CliError, lineOf } from "../program/cli-error.ts";
import { table } from "../program/output.ts";

/** A directory that is left of the old cluster. */
export interface Survivor {
  readonly dir: string;
  readonly nodeId: NodeId;
  /** Its option `id`. */
  readonly number: NodeId;
  readonly clusterId: number;
  readonly members: Members;
  /** Why the node can't start, if it can't. */
  readonly damage: string | undefined;
  readonly state: ReadableState;
}

export interface RecoveryPlan {
  /** The newest log comes first. */
  readonly survivors: readonly [Survivor, ...Survivor[]];
  /** The members that are gone or can't start. */
  readonly lost: readonly NodeId[];
  /** Whether the lost nodes may have acknowledged something without the others. */
  readonly mayLose: boolean;
}

/** Throws `CliError` if the directory doesn't say which node and cluster it belongs to. */
export function survivorIn(dir: string, examined: ExaminedStore): Survivor {
  const { identity, node, problems } = examined;
  const founding = identity?.founding;
  if (identity === undefined || founding === undefined) {
    const why = problems[0] === undefined ? "it has no cluster yet" : lineOf(problems[0]);
    throw new CliError(`${dir} can't be used: ${why}`);
  }
  return {
    dir,
    nodeId: nodeIdOf(identity),
    number: identity.number,
    clusterId: founding.clusterId,
    members: node?.log.members ?? foundingMembers(founding),
    damage: node === undefined ? lineOf(problems[0]) : undefined,
    state: readableState(examined),
  };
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
  const able = found.filter(({ damage }) => damage === undefined).map(({ nodeId }) => nodeId);
  const isLost = (id: NodeId): boolean => !able.includes(id);
  if (isMajority(best.members, (id) => !isLost(id))) {
    throw new CliError(
      `No recovery is needed: a majority can start (${listed(able)}), and has everything`,
    );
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
  const rows = survivors.map(({ dir, number, state: { last }, damage }) => [
    dir,
    String(number),
    String(last.index),
    String(last.term),
    damage === undefined ? "good" : "damaged",
  ]);
  const damaged = survivors.flatMap(({ dir, damage }) =>
    damage === undefined ? [] : [`${dir}: ${damage}`],
  );
  return [
    table(["directory", "node", "last entry", "of term", "state"], rows),
    ...damaged,
    "",
    `${best.dir} has the newest log. Everything up to entry ${index} is kept.`,
    mayLose
      ? `May be lost: writes after entry ${index} that only ${listed(lost)} had acknowledged.`
      : "Nothing is lost: every majority of the old cluster includes one of these nodes.",
    "Writes whose clients got no answer may take effect now.",
  ].join("\n");
}
