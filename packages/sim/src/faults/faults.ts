/** All kinds of faults. A fault is plain data, so that plans can be stored and shrunk. */

import type { NodeId } from "@holdfast/raft";
import type { Shape, Who } from "@holdfast/virtual";
import { OLD_FAULTS, type OldFault } from "../old-data/faults.ts";
import { CRASH_FAULTS, type CrashFault } from "./crash.ts";
import { DISK_FAULTS, type DiskFault } from "./disk.ts";
import { DISK_CHANGE_FAULTS, type DiskChangeFault } from "./disk-change.ts";
import { DISK_ROT_FAULTS, type DiskRot } from "./disk-rot.ts";
import type { FaultType, FaultTypes } from "./fault-type.ts";
import { NETWORK_FAULTS, type NetworkFault } from "./network.ts";
import { OPERATOR_FAULTS, type OperatorFault } from "./operator.ts";
import { PROCESS_FAULTS, type ProcessFault } from "./process.ts";

/** A fault without its time. */
type What =
  | CrashFault
  | ProcessFault
  | OperatorFault
  | NetworkFault
  | DiskFault
  | DiskChangeFault
  | DiskRot
  | OldFault;

/**
 * The kinds of `What`. They are spelled out, so that programs don't reach the fields of each fault.
 * `faultType` and `describeFault` compile only if both types have the same kinds.
 */
export type FaultKind =
  | "crash"
  | "crash-on"
  | "outage"
  | "pause"
  | "stop"
  | "clock-jump"
  | "clock-drift"
  | "wrong-list"
  | "transfer"
  | "members"
  | "weather"
  | "partition"
  | "flap"
  | "clog"
  | "break"
  | "false-hint"
  | "corrupt"
  | "filter"
  | "disk-error"
  | "disk-slow"
  | "disk-hang"
  | "disk-full"
  | "disk-dead"
  | "disk-damage"
  | "disk-loss"
  | "disk-clone"
  | "disk-rollback"
  | "founder-wiped"
  | "disk-rot"
  | "crash-loop"
  | "slow-link";

/** A fault before it gets its id. `at`: ms since the start of the run. */
export type Draft = { readonly at: number } & What;

/** `id` is unique in the plan, and doesn't change when other faults are removed. */
export type Fault = { readonly id: number } & Draft;

/** All kinds of faults, in the order in which they are drawn. */
export const FAULTS: FaultTypes<What> = {
  ...CRASH_FAULTS,
  ...PROCESS_FAULTS,
  ...OPERATOR_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...DISK_CHANGE_FAULTS,
  ...DISK_ROT_FAULTS,
  ...OLD_FAULTS,
};

/** The kinds in random plans. A cluster survives them if they affect a minority. */
export const FAULT_KINDS: readonly FaultKind[] = (Object.keys(FAULTS) as FaultKind[]).filter(
  (kind) => FAULTS[kind].swarm !== undefined,
);

export function faultType(kind: FaultKind): FaultType<What> {
  // Each definition takes only faults of its own kind.
  return FAULTS[kind] as FaultType<What>;
}

/** As `   12.340 s  #3  crash of the leader, ...`. */
export function describeFault(fault: Fault): string {
  const time = `${(fault.at / 1000).toFixed(3)} s`.padStart(9);
  return `${time}  #${fault.id}  ${faultType(fault.kind).describe(fault)}`;
}

/** Nodes with destructive faults: see `Budget`. They may refuse to start again. */
export function destroyedNodes(faults: readonly Fault[]): ReadonlySet<NodeId> {
  const expendable = faults.filter(({ kind }) => FAULTS[kind].isDestructive === true);
  return new Set(expendable.flatMap((fault) => ("who" in fault ? [Number(fault.who)] : [])));
}

/** Renames the nodes in a fault. Undefined if a node that it needs has no new name. */
export function renameNodes(
  fault: Fault,
  rename: (id: NodeId) => NodeId | undefined,
): Fault | undefined {
  const renamed: Record<string, unknown> = { ...fault };
  for (const name of ["who", "of"]) {
    if (typeof renamed[name] !== "number") continue;
    renamed[name] = rename(renamed[name]);
    if (renamed[name] === undefined) return undefined;
  }
  if (fault.kind === "members") {
    const voters = renameAll(fault.voters, rename);
    const learners = renameAll(fault.learners, rename);
    return voters.length > 0 ? { ...fault, voters, learners } : undefined;
  }
  if ("shape" in fault && fault.shape !== "all") {
    renamed["shape"] = renameIn(fault.shape, rename);
    if (renamed["shape"] === undefined) return undefined;
  }
  // It has the same kind and the same fields.
  return renamed as unknown as Fault;
}

function renameAll(ids: readonly NodeId[], rename: (id: NodeId) => NodeId | undefined): NodeId[] {
  return ids.flatMap((id) => rename(id) ?? []);
}

function renameIn(shape: Shape, rename: (id: NodeId) => NodeId | undefined): Shape | undefined {
  const all = (ids: readonly NodeId[]): NodeId[] => renameAll(ids, rename);
  const one = (who: Who): Who | undefined => (typeof who === "number" ? rename(who) : who);
  switch (shape.kind) {
    case "split": {
      const groups = shape.groups.map(all).filter((group) => group.length > 0);
      return groups.length > 0 ? { ...shape, groups } : undefined;
    }
    case "ring":
      return { ...shape, order: all(shape.order) };
    case "link": {
      const [from, to] = [one(shape.from), one(shape.to)];
      return from === undefined || to === undefined ? undefined : { ...shape, from, to };
    }
    default: {
      const who = one(shape.who);
      return who === undefined ? undefined : { ...shape, who };
    }
  }
}
