/** Finds the copies of the log in a directory that is left of a cluster. */

import { openDryDisk, packPatcher, type SalvageSource } from "@holdfast/node";
import {
  type Disk,
  type ExaminedStore,
  examineStore,
  type Remains,
  remainsOf,
  restoreHeaderBits,
  restoreLogBits,
  StoreGapError,
  WalDamagedError,
} from "@holdfast/replica";
import { CliError, lineOf } from "../program/cli-error.ts";
import { printLine } from "../program/output.ts";
import { examineSetAside, openSetAside, setAsideName } from "./set-aside.ts";
import { readStoreDir, requireIdle, type StoreDir } from "./store-dir.ts";

/** The files of a node, or those that it has set aside. */
export interface Survivor extends Remains, SalvageSource {
  readonly dir: string;
  readonly isSetAside: boolean;
  /** Why the node can't start, if it can't. */
  readonly damage: string | undefined;
  /** See `StoreDir.defeat`. */
  readonly defeat?: string | undefined;
  /** Whether it has its whole log, so that only a snapshot is damaged. */
  readonly hasWholeLog: boolean;
  /** Its log has a record that can't be read. */
  readonly isLogDamaged?: boolean;
}

export interface SurvivorOptions {
  readonly isOnlySetAside: boolean;
  readonly repairsBits: boolean;
}

/** Prints which files it leaves out. Throws `CliError` if none can be used, or the node runs. */
export async function survivorsIn(
  dir: string,
  { isOnlySetAside, repairsBits }: SurvivorOptions,
): Promise<Survivor[]> {
  await requireIdle(dir);
  const examined = await examineSetAside(dir);
  if (isOnlySetAside && examined === undefined) {
    throw new CliError(`${dir} has no files that were set aside`);
  }
  const found = [
    ...(isOnlySetAside ? [] : [await survivorOf(dir, false, await readStoreDir(dir))]),
    ...(examined === undefined ? [] : [await survivorOf(dir, true, { examined })]),
  ];
  const all: typeof found = [];
  for (const one of found) {
    all.push(typeof one === "string" ? one : await withLogBits(one, repairsBits));
  }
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
async function survivorOf(
  dir: string,
  isSetAside: boolean,
  { examined: found, defeat }: Pick<StoreDir, "examined"> & Partial<StoreDir>,
): Promise<Survivor | string> {
  const openAsIs = (): Promise<Disk> => (isSetAside ? openSetAside : openDryDisk)(dir);
  const damage = found.node === undefined ? lineOf(found.problems[0]) : undefined;
  const repaired = damage === undefined ? [] : await restoreHeaderBits(await openAsIs());
  for (const name of repaired) {
    printLine(
      `A single bit has flipped in ${name} of ${nameOf({ dir, isSetAside })}. It costs nothing`,
    );
  }
  const open = async (): Promise<Disk> => {
    const disk = await openAsIs();
    if (repaired.length > 0) await restoreHeaderBits(disk);
    return disk;
  };
  const examined = repaired.length === 0 ? found : await examineStore(open, packPatcher());
  const { node, problems } = examined;
  const remains = remainsOf(examined);
  if (remains === undefined) {
    const why = problems[0] === undefined ? "it has no cluster yet" : lineOf(problems[0]);
    return `${nameOf({ dir, isSetAside })} can't be used: ${why}`;
  }
  const hasWholeLog =
    (repaired.length > 0 && node !== undefined) || problems[0] instanceof StoreGapError;
  return {
    ...remains,
    dir,
    isSetAside,
    damage,
    defeat,
    hasWholeLog,
    isLogDamaged: hasDamagedLog(examined),
    examined,
    open,
  };
}

/** Uses or mentions the entries that come after a flipped bit in the log. */
async function withLogBits(survivor: Survivor, repairsBits: boolean): Promise<Survivor> {
  if (survivor.damage === undefined || survivor.hasWholeLog) return survivor;
  const open = async (): Promise<Disk> => restoreLogBits(await survivor.open());
  const examined = await examineStore(open, packPatcher());
  const remains = remainsOf(examined);
  if (remains === undefined || remains.end.index <= survivor.end.index) return survivor;
  const flaw = `A single bit seems to have flipped in the log of ${nameOf(survivor)}`;
  const gain = `it reaches entry ${remains.end.index}`;
  if (!repairsBits) {
    printLine(`${flaw}. With --repair-bits, ${gain}`);
    return survivor;
  }
  printLine(`${flaw}. Repaired, ${gain}`);
  const hasWholeLog = examined.node !== undefined || examined.problems[0] instanceof StoreGapError;
  return {
    ...survivor,
    ...remains,
    examined,
    open,
    hasWholeLog,
    isLogDamaged: hasDamagedLog(examined),
  };
}

function hasDamagedLog({ problems }: ExaminedStore): boolean {
  return problems.some((problem) => problem instanceof WalDamagedError);
}
