/** Finds the copies of the log in a directory that is left of a cluster. */

import type { Members, NodeId } from "@holdfast/raft";
import {
  type ExaminedStore,
  foundingMembers,
  nodeIdOf,
  type ReadableState,
  readableState,
} from "@holdfast/replica/internal";
import { CliError, lineOf } from "../program/cli-error.ts";
import { printLine } from "../program/output.ts";
import { examineSetAside, setAsideName } from "./set-aside.ts";
import { readStoreDir, requireIdle } from "./store-dir.ts";

/** The files of a node, or those that it has set aside. */
export interface Survivor {
  readonly dir: string;
  readonly isSetAside: boolean;
  readonly nodeId: NodeId;
  /** Its option `id`. */
  readonly number: NodeId;
  readonly clusterId: number;
  readonly members: Members;
  /** Why the node can't start, if it can't. */
  readonly damage: string | undefined;
  readonly state: ReadableState;
  readonly examined: Pick<ExaminedStore, "log" | "snapshots">;
}

/** Prints which files it leaves out. Throws `CliError` if none can be used, or the node runs. */
export async function survivorsIn(dir: string, isOnlySetAside: boolean): Promise<Survivor[]> {
  await requireIdle(dir);
  const examined = await examineSetAside(dir);
  if (isOnlySetAside && examined === undefined) {
    throw new CliError(`${dir} has no files that were set aside`);
  }
  const own = isOnlySetAside ? [] : [survivorOf(dir, false, (await readStoreDir(dir)).examined)];
  const all = examined === undefined ? own : [...own, survivorOf(dir, true, examined)];
  const unusable = all.filter((one) => typeof one === "string");
  const [first, second] = all.filter((one) => typeof one !== "string");
  if (first === undefined) throw new CliError(unusable.join("; "));
  for (const why of unusable) printLine(why);
  if (second === undefined) return [first];
  if (second.clusterId === first.clusterId) return [first, second];
  printLine(`${nameOf(second)} belong to another cluster, and are used only with --lost`);
  return [first];
}

export function nameOf({ dir, isSetAside }: Pick<Survivor, "dir" | "isSetAside">): string {
  return isSetAside ? setAsideName(dir) : dir;
}

/** Returns the reason if the files don't say which node and cluster they belong to. */
function survivorOf(dir: string, isSetAside: boolean, examined: ExaminedStore): Survivor | string {
  const { identity, node, problems } = examined;
  const founding = identity?.founding;
  if (identity === undefined || founding === undefined) {
    const why = problems[0] === undefined ? "it has no cluster yet" : lineOf(problems[0]);
    return `${nameOf({ dir, isSetAside })} can't be used: ${why}`;
  }
  const state = readableState(examined);
  const members =
    node?.log.members ??
    state.entries.findLast((entry) => entry.members !== undefined)?.members ??
    state.snapshot?.meta.members ??
    foundingMembers(founding);
  return {
    dir,
    isSetAside,
    nodeId: nodeIdOf(identity),
    number: identity.number,
    clusterId: founding.clusterId,
    members,
    damage: node === undefined ? lineOf(problems[0]) : undefined,
    state,
    examined,
  };
}
