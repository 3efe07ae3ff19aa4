/** The directories that a lost majority leaves, and what they had of the committed log. */

import type { Raft } from "@holdfast/raft";
import { isMajority } from "@holdfast/raft";
import { type ExaminedStore, examineStore, type Remains, remainsOf } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import { SimDisk } from "@holdfast/virtual";
import type { Truth } from "../checks/truth.ts";
import type { Host } from "../world/world.ts";

export interface Survivor extends Remains {
  readonly disk: SimDisk;
  readonly examined: ExaminedStore;
  /** As a start would find it. */
  readonly log: Raft["log"];
}

/**
 * Copies of the directories, as if the members stopped or lost power now. Takes no time. Those that
 * have no cluster yet are left out.
 */
export async function survivorsOf(hosts: readonly Host[], dice: Dice): Promise<Survivor[]> {
  const found: Survivor[] = [];
  for (const host of hosts) {
    if (host.disk === undefined) continue;
    const keep = host.program === undefined ? host.keep : dice.pick(["all", "none"] as const);
    const sectors = dice.fork(`${host.name}.${host.starts}`);
    const random = (): number => sectors.between(0, 999) / 1000;
    const disk = new SimDisk({ random }).withFilesOf(host.disk).crash({ keep });
    const examined = await examineStore(() => Promise.resolve(disk.copy()));
    const remains = remainsOf(examined);
    if (remains === undefined) continue;
    if (examined.node === undefined) throw examined.problems[0];
    found.push({ ...remains, disk, examined, log: examined.node.log });
  }
  return found;
}

/**
 * Whether an entry of `holder` was committed. The truth has only what some member has applied, but
 * a single voter commits its whole log when it starts. For such entries, the disks decide.
 */
export function isCommitted(
  { index, term }: { readonly index: number; readonly term: number },
  holder: Survivor,
  all: readonly Survivor[],
  truth: Truth,
): boolean {
  if (index <= truth.index) return truth.termAt(index) === term;
  return isMajority(holder.members, (id) =>
    all.some(({ nodeId, log }) => nodeId === id && log.matches(index, term)),
  );
}

/**
 * The last committed entry that a survivor has. A log doesn't count beside one that ends with an
 * uncommitted entry of a later term: nothing on the disks shows which of them has won (Fig. 8).
 */
export function committedIn(survivors: readonly Survivor[], truth: Truth): number {
  const rivals = survivors.filter(({ log }) => truth.termAt(log.lastIndex) !== log.lastTerm);
  const ends = survivors.map(({ log }) => {
    if (rivals.some((rival) => rival.log.lastTerm > log.lastTerm)) return 0;
    let index = Math.min(log.lastIndex, truth.index);
    while (index > 0 && !log.matches(index, truth.termAt(index) ?? 0)) index--;
    return index;
  });
  return Math.max(0, ...ends);
}
