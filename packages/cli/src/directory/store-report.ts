/** What `holdfast wal inspect` prints about the directory of a node: one screen. */

import { type Members, NO_NODE, receiversOf, votersOf } from "@holdfast/raft";
import {
  type ExaminedStore,
  foundingMembers,
  listed,
  numberOf,
  readableState,
  remainsOf,
  StoreGapError,
  type SurveyedLog,
  UnconvertedError,
} from "@holdfast/replica";
import { lineOf } from "../program/cli-error.ts";
import { bytesText, table } from "../program/output.ts";
import { setAsideName } from "./set-aside.ts";
import type { StoreDir } from "./store-dir.ts";

/** The diagnosis comes first, then the node, its log and its files. */
export function storeReport(dir: string, found: StoreDir): string {
  const { examined, files } = found;
  const facts = factsOf(examined);
  const sizes = files.map(({ name, bytes }) => [name, bytesText(bytes)]);
  return [diagnosis(dir, found), facts, table(["file", "size"], sizes)].join("\n\n");
}

/** What the files that were set aside still hold. */
export function setAsideReport(dir: string, examined: ExaminedStore): string {
  const { index } = readableState(examined).last;
  const end = remainsOf(examined)?.end.index ?? index;
  const whole =
    index === 0
      ? "No state can be read from them"
      : `They hold everything up to entry ${index}, which holdfast recover can use`;
  const use =
    end > index
      ? `They reach entry ${end}, and holdfast recover shows what is sound in them`
      : whole;
  return [
    `${setAsideName(dir)} were set aside, and a start ignores them. ${use}`,
    ...examined.problems.map((problem) => `  ${lineOf(problem)}`),
    "",
    factsOf(examined),
  ].join("\n");
}

function factsOf(examined: ExaminedStore): string {
  return table(
    ["member", nodeText(examined)],
    [
      ["term", termText(examined)],
      ["log", logText(examined)],
      ["snapshots", snapshotsText(examined)],
    ],
  );
}

/** What a start would do, and all damage with its remedy. */
export function diagnosis(dir: string, { examined, defeat }: StoreDir): string {
  const { log, node, problems } = examined;
  const damage = problems.map((problem) => `  ${lineOf(problem)}`);
  if (problems.some((problem) => problem instanceof UnconvertedError))
    return [`${dir} can't be examined yet:`, ...damage].join("\n");
  if (node === undefined) {
    const mayStart =
      problems[0] instanceof StoreGapError && damage.some((one) => one.includes(".pack"));
    return [...unusable(dir, examined, damage), ...(mayStart ? [ONLY_VALUES] : [])].join("\n");
  }
  if (defeat !== undefined) return [`${dir} ${defeat}`, ...damage].join("\n");
  const next = `a start would continue after entry ${node.log.lastIndex}`;
  const lines =
    damage.length === 0
      ? [`${dir} is in good order: ${next}`]
      : [`${dir} can be used, ${next}, but files are damaged:`, ...damage, REPLACED];
  const tornBytes = log?.tornBytes ?? 0;
  if (tornBytes > 0) {
    lines.push(
      `The log ends with an unfinished write (${bytesText(tornBytes)}), which a start removes. ` +
        "That is normal after a crash",
    );
  }
  return lines.join("\n");
}

/** Whether a start reads the values depends on `cacheBytes`, which the directory doesn't have. */
const ONLY_VALUES =
  "If only values are damaged and the store is larger than its cache, the member starts " +
  "nevertheless, and only the calls that need those values are affected";

/** Snapshots are the only files that a start can do without. */
const REPLACED = "Check the disk. The next snapshots of this member will replace the damaged ones";

/** What a start does depends on the members in its settings, which the directory doesn't have. */
function unusable(dir: string, examined: ExaminedStore, damage: readonly string[]): string[] {
  const refusal = [`${dir} can't be used, a start would be refused:`, ...damage];
  if (!examined.canRejoin) return refusal;
  const rejoin =
    "a start with the other members in its settings would set its files aside, and join again " +
    "as a new member";
  return hasOthers(examined)
    ? [`${dir} is damaged: ${rejoin}:`, ...damage]
    : [...refusal, `If its cluster has grown since, ${rejoin}`];
}

/** As far as the files can be read. */
function hasOthers({ identity, log, snapshots }: ExaminedStore): boolean {
  const members =
    log?.entries.members ??
    snapshots.stored.at(-1)?.meta.members ??
    foundingMembers(identity?.founding);
  return receiversOf(members).some((id) => numberOf(id) !== identity?.number);
}

function nodeText({ identity, node }: ExaminedStore): string {
  if (identity === undefined) return "unknown";
  const { number: nodeId, founding } = identity;
  if (founding === undefined) return `${nodeId}, not in a cluster yet`;
  const members = node?.log.members ?? foundingMembers(founding);
  if (receiversOf(members).length === 0) return `${nodeId}, joining cluster ${founding.clusterId}`;
  return `${nodeId}, in cluster ${founding.clusterId} with ${membersText(members)}`;
}

/** `nodes 1, 2 and 3`, `nodes 1 and 2, learning: node 4`. */
export function membersText(members: Members): string {
  const { learners } = members;
  const voters = listed(votersOf(members));
  return learners.length === 0 ? voters : `${voters}, learning: ${listed(learners)}`;
}

function termText({ log }: ExaminedStore): string {
  if (log === undefined) return "unknown";
  const { term, vote } = log.hardState;
  return vote === NO_NODE ? `${term}, no vote` : `${term}, voted for ${listed([vote])}`;
}

function logText({ log, node }: ExaminedStore): string {
  const readable = node === undefined && log !== undefined ? "readable: " : "";
  const lastTerm = log?.entries.length ? log.entries.last.term : undefined;
  const term = lastTerm === undefined ? "" : `, the last one of term ${lastTerm}`;
  return `${readable}${rangeText(log)}${term}`;
}

/** Which entries a log has. */
export function rangeText(log: SurveyedLog | undefined): string {
  if (log === undefined) return "no readable entries";
  const { start, last, length } = log.entries;
  if (length === 0) return `no entries after ${log.start.index}`;
  return `entries ${start.index + 1} to ${last.index}`;
}

function snapshotsText({ snapshots, identity }: ExaminedStore): string {
  const texts = snapshots.stored.map(({ meta }) => `up to entry ${meta.index}`);
  const all = texts.length === 0 ? "none" : texts.join(", ");
  return identity?.mayHavePacks ? `${all}; the directory uses packs` : all;
}
