/**
 * Chooses the directory with which a new cluster begins after a majority was lost, and says what
 * may be missing from it.
 */

import { type Salvaged, type SalvageOptions, salvage } from "@holdfast/node";
import type { Entry, Index, NodeId } from "@holdfast/raft";
import { isMajority, votersOf } from "@holdfast/raft";
import {
  type ClusterState,
  type LogPoint,
  listed,
  newestFirst,
  type ReadableState,
  readableState,
} from "@holdfast/replica";
import { CliError } from "../program/cli-error.ts";
import { printable, table } from "../program/output.ts";
import { describeSalvage } from "./salvage-report.ts";
import { snapshotIn } from "./snapshot-files.ts";
import { nameOf, type Survivor } from "./survivors.ts";

type Survivors = readonly [Survivor, ...Survivor[]];

export interface RecoveryPlan extends SalvageOptions {
  /** The one whose log is taken comes first. */
  readonly survivors: Survivors;
  /** The members that are gone or can't start. */
  readonly lost: readonly NodeId[];
  /** Whether the lost nodes may have acknowledged something without the others. */
  readonly mayLose: boolean;
  /** What the new cluster begins with: that log, or a prefix of it. */
  readonly state: ClusterState;
  readonly last: LogPoint;
  /** Set if that log has no usable snapshot of its own. */
  readonly salvaged?: Salvaged<Survivor>;
  /** The entry at `before`, if it can be read. */
  readonly firstDropped?: Entry | undefined;
}

/**
 * Takes the newest log for which there is a snapshot. With `before`, that entry and all later ones
 * are dropped, also if no member is lost. Throws `CliError` if there is nothing to recover.
 */
export async function planRecovery(
  found: readonly Survivor[],
  options: SalvageOptions,
): Promise<RecoveryPlan> {
  const plan = await choose(found, options);
  const { before = 0 } = options;
  const dropped = plan.survivors[0].examined.log?.entries.between(before, before) ?? [];
  for await (const firstDropped of dropped) return { ...plan, firstDropped };
  return plan;
}

async function choose(found: readonly Survivor[], options: SalvageOptions): Promise<RecoveryPlan> {
  const { before } = options;
  const ordered = newestFirst(found, ({ end }) => end);
  const [newest] = ordered;
  if (newest !== undefined && newest.end.index > 0) checkNeed(newest, ordered, before);
  for (const best of ordered) {
    const survivors: Survivors = [best, ...ordered.filter((one) => one !== best)];
    if (best.end.index === best.state.last.index) break;
    const salvaged = await salvage(survivors, options);
    if (salvaged === undefined) continue;
    const { state, last } = salvaged;
    checkBefore(best.end, before);
    return { ...options, ...lossesOf(survivors, last), state, last, salvaged };
  }
  const [best, ...others] = newestFirst(found);
  if (best === undefined || best.state.last.index === 0) throw nothingIn(found, options);
  const { snapshot, entries, unconfirmed, last } = stateBefore(best, before);
  const begin = snapshot && snapshotIn(await best.open(), snapshot);
  const state = { snapshot: begin, entries, unconfirmed };
  return { ...options, ...lossesOf([best, ...others], last), state, last };
}

/** Throws `CliError` if the directories don't belong together, or if their cluster can go on. */
function checkNeed(best: Survivor, found: readonly Survivor[], before: Index | undefined): void {
  const others = found.filter((one) => one !== best);
  for (const { dir, nodeId, number, clusterId } of others) {
    if (clusterId !== best.clusterId) {
      throw new CliError(`${dir} and ${best.dir} belong to different clusters`);
    }
    const twin = found.find((one) => one.nodeId === nodeId && one.dir !== dir);
    if (twin !== undefined)
      throw new CliError(`${dir} and ${twin.dir} both belong to member ${number}`);
  }
  const able = found.filter((one) => stateOf(one) === "good").map(({ nodeId }) => nodeId);
  const isLost = (id: NodeId): boolean => !able.includes(id);
  if (before === undefined && isMajority(best.members, (id) => !isLost(id))) {
    const [defeat] = defeatsIn(found);
    const starting = able.filter((id) => !found.some((one) => one.nodeId === id && one.defeat));
    if (!isMajority(best.members, (id) => starting.includes(id)))
      throw new CliError(`A recovery doesn't help, because ${defeat}`);
    const rest = best.isSetAside
      ? `. But ${nameOf(best)} has a newer log: to use that, run holdfast recover ${best.dir} --lost`
      : ", and has everything";
    const but = defeat === undefined ? "" : `. But ${defeat}`;
    throw new CliError(
      `No recovery is needed: a majority can start (${listed(starting)})${rest}${but}`,
    );
  }
}

function lossesOf(
  survivors: Survivors,
  last: LogPoint,
): Pick<RecoveryPlan, "survivors" | "lost" | "mayLose"> {
  const [{ members }] = survivors;
  // A log of a later term may be shorter, and still have entries that the chosen log lacks.
  const isCovered = ({ end }: Survivor): boolean =>
    end.index <= last.index && end.term <= last.term;
  // A node that lacks only a snapshot still shows what it has acknowledged.
  const counts = (one: Survivor): boolean =>
    stateOf(one) === "good" || (one.hasWholeLog && !one.isSetAside && isCovered(one));
  const isLost = (id: NodeId): boolean =>
    !survivors.some((one) => one.nodeId === id && counts(one));
  return {
    survivors,
    lost: votersOf(members).filter(isLost),
    mayLose: isMajority(members, isLost),
  };
}

function nothingIn(found: readonly Survivor[], { repairsBits }: SalvageOptions): CliError {
  const end = Math.max(0, ...found.map((one) => one.end.index));
  const hint = repairsBits ? "" : ". If a single bit has flipped in one, --repair-bits finds it";
  const why =
    end === 0
      ? "no entry can be read"
      : `the log reaches entry ${end}, but no snapshot that it continues can be read${hint}`;
  return new CliError([`There is nothing to recover: ${why}`, ...damageIn(found)].join(". "));
}

/** The plan for people. */
export function describePlan(plan: RecoveryPlan): string {
  const { survivors, salvaged, repairsBits } = plan;
  const [best] = survivors;
  const { index } = plan.last;
  const rows = survivors.map((one) => [
    nameOf(one),
    String(one.number),
    String(one.end.index),
    String(one.end.term),
    one.defeat !== undefined && stateOf(one) === "good" ? "gave way" : stateOf(one),
  ]);
  const isNewest = newestFirst(survivors, ({ end }) => end)[0] === best;
  return [
    table(["directory", "member", "last entry", "of term", "state"], rows),
    ...damageIn(survivors),
    ...defeatsIn(survivors),
    "",
    `${nameOf(best)} has the newest log${isNewest ? "" : " that can be used"}. ` +
      `${salvaged?.loss === undefined ? "Everything" : "What is sound"} up to entry ${index} is kept.`,
    ...(salvaged === undefined ? [] : describeSalvage(salvaged, repairsBits)),
    lossOf(plan),
    "The recovered data may include writes whose clients never got an answer.",
  ].join("\n");
}

function damageIn(survivors: readonly Survivor[]): readonly string[] {
  return survivors.flatMap((one) =>
    one.damage === undefined ? [] : [`${nameOf(one)}: ${one.damage}`],
  );
}

function defeatsIn(survivors: readonly Survivor[]): readonly string[] {
  return survivors.flatMap(({ dir, defeat }) => (defeat === undefined ? [] : `${dir} ${defeat}`));
}

function lossOf(plan: RecoveryPlan): string {
  const { survivors, last, before, lost, mayLose, salvaged, firstDropped: first } = plan;
  const [[best], { index }] = [survivors, last];
  if (before !== undefined) {
    const shown = first && `\nEntry ${first.index} is: ${first.kind} ${printable(first.data)}`;
    const dropped = `entries ${index + 1} to ${best.end.index}, and any later ones`;
    return `Will be lost, even if acknowledged: ${dropped}.${shown ?? ""}`;
  }
  if (mayLose && best.isLogDamaged === true) {
    return (
      `Will be lost, even if acknowledged: all writes after entry ${index}, because the log is ` +
      "damaged there. Their keys can't be named."
    );
  }
  // The lost members may have elected a leader, whose entries have lower indexes than `index`.
  return mayLose
    ? `May be lost: writes that only ${listed(lost)} had acknowledged.`
    : `${salvaged?.loss === undefined ? "Nothing" : "No entry"} is lost: every majority of the ` +
        "old cluster includes one of these members.";
}

function checkBefore({ index }: LogPoint, before: Index = 0): void {
  if (before <= index) return;
  throw new CliError(`There is no entry ${before}: the newest log ends with entry ${index}`);
}

function stateBefore(best: Survivor, before: Index | undefined): ReadableState {
  if (before === undefined) return best.state;
  checkBefore(best.state.last, before);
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
