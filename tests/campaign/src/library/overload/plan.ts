/** What a seed determines for a run of the recipe `overload`. */

import type { Dice } from "@holdfast/sim";

const LOADS = ["commands", "locks", "jobs", "schedules", "watches"] as const;
export type LoadName = (typeof LOADS)[number];

/** The more entries a unit of work needs, the faster the CPUs are. */
const SLOWNESS: Readonly<Record<LoadName, number>> = {
  commands: 1.5,
  watches: 1.5,
  locks: 1,
  jobs: 1,
  schedules: 0.4,
};

/** The CPU time that a process needs, in ms of virtual time. */
export interface Costs {
  /** For each packet that it receives, from a peer, a client or a member. */
  readonly messageMs: number;
  /** For each entry that it applies. */
  readonly entryMs: number;
}

export interface Overload {
  readonly load: LoadName;
  /** Whose processes make the calls. */
  readonly callers: "clients" | "members";
  /** Before the measurement, a member stands still or connections break, which causes resends. */
  readonly upset: "none" | "pause" | "reset";
  /** Set if the time goes into the application's commands, rather than into all entries. */
  readonly slow?: SlowCommands;
}

interface SlowCommands {
  readonly commandMs: number;
  /**
   * A burst ends the run. It comes after a quiet time, or after so many cheap calls of the same
   * command that every limit on calls in flight is wide open.
   */
  readonly burst: "after quiet" | "after cheap calls";
  /** In that burst, member 1 needs this many times as long as the others. */
  readonly firstMemberRatio: number;
}

export interface CostsByRole {
  readonly members?: Costs;
  readonly clients?: Costs;
}

/** The fields of `LibraryPlan` that the recipe sets. */
interface OverloadPlan {
  readonly overload: Overload;
  readonly costs: CostsByRole;
  readonly members: number;
  readonly clients: number;
  readonly latencyMs: number;
  readonly features: readonly "aged"[];
  readonly snapshotEvery: number;
}

export function drawOverload(dice: Dice): OverloadPlan {
  const plan = drawSlowCpus(dice);
  if (dice.chance(50)) return plan;
  const callers = dice.pick(["members", "members", "clients"] as const);
  const slow: SlowCommands = {
    commandMs: dice.pick([15, 30, 60, 100, 100]),
    burst: dice.pick(["after quiet", "after cheap calls"]),
    firstMemberRatio: dice.pick([1, 0.5, 1.5]),
  };
  return {
    ...plan,
    overload: { load: "commands", callers, upset: plan.overload.upset, slow },
    costs: { members: { messageMs: dice.pick([0.1, 1]), entryMs: 0.05 } },
    members: dice.pick([1, 3, 3, 3, 5, 5]),
    clients: callers === "clients" ? dice.pick([2, 6, 15]) : 0,
  };
}

/** The CPUs are slow, so that ten times the capacity is only some hundred calls a second. */
function drawSlowCpus(dice: Dice): OverloadPlan {
  const callers = dice.chance(70) ? "clients" : "members";
  const isClientSlow = callers === "clients" && dice.chance(15);
  const load = dice.pick(LOADS);
  const slowness = SLOWNESS[load];
  const slow = {
    messageMs: slowness * dice.between(2, 5),
    entryMs: slowness * dice.between(8, 14),
  };
  return {
    overload: { load, callers, upset: dice.pick(["none", "pause", "reset"]) },
    costs: isClientSlow ? { clients: { messageMs: 12 * slowness, entryMs: 0 } } : { members: slow },
    members: dice.pick([1, 3]),
    clients: callers === "clients" ? dice.between(1, 2) : 0,
    latencyMs: dice.spreadWhole(1, 20),
    features: ["aged"],
    snapshotEvery: dice.pick([0, 0, 500]),
  };
}
