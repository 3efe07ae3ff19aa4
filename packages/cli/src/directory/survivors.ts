/** Finds the copies of the log in a directory that is left of a cluster. */

import { type ExaminedStore, type Remains, remainsOf } from "@holdfast/replica/internal";
import { CliError, lineOf } from "../program/cli-error.ts";
import { printLine } from "../program/output.ts";
import { examineSetAside, setAsideName } from "./set-aside.ts";
import { readStoreDir, requireIdle } from "./store-dir.ts";

/** The files of a node, or those that it has set aside. */
export interface Survivor extends Remains {
  readonly dir: string;
  readonly isSetAside: boolean;
  /** Why the node can't start, if it can't. */
  readonly damage: string | undefined;
  readonly examined: Pick<ExaminedStore, "log" | "snapshots" | "note">;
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
  const { node, problems } = examined;
  const remains = remainsOf(examined);
  if (remains === undefined) {
    const why = problems[0] === undefined ? "it has no cluster yet" : lineOf(problems[0]);
    return `${nameOf({ dir, isSetAside })} can't be used: ${why}`;
  }
  const damage = node === undefined ? lineOf(problems[0]) : undefined;
  return { ...remains, dir, isSetAside, damage, examined };
}
