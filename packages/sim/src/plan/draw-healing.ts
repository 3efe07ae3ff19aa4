/** Draws which nodes heal in the end, how the others stay broken, and which are expendable. */

import type { NodeId } from "@holdfast/raft";
import { majorityOf } from "@holdfast/raft";
import type { Dice } from "./dice.ts";
import type { Pace } from "./pace.ts";
import type { Healing, Knobs, LastingFault } from "./settings.ts";

export interface HealingFrame {
  readonly ids: readonly NodeId[];
  readonly pace: Pace;
  /** The options of node `id`. */
  readonly knobsOf: (id: NodeId) => Knobs;
  /** All nodes heal. */
  readonly isWhole: boolean;
  /** The recipe needs clients that continue. */
  readonly underLoad: boolean;
  /** The plan has destructive faults, which need an expendable node. */
  readonly isDestructive: boolean;
}

/**
 * The fault budget. Destructive faults, such as damage and lost files, may destroy what a node has
 * promised, so only `expendable` nodes have them. These are a minority outside the core: every
 * committed entry and every vote is also on other nodes, and the core has a majority without them.
 * That stays true when the members change, as the core always has a majority of the voters.
 * All other faults may affect any number of nodes.
 */
export interface Budget {
  readonly healing: Healing;
  readonly expendable: readonly NodeId[];
}

export function drawHealing(dice: Dice, frame: HealingFrame): Budget {
  const { ids } = frame;
  const minority = frame.isWhole ? 0 : ids.length - majorityOf(ids.length);
  const needed = frame.isDestructive ? 1 : 0;
  const outside = Math.min(minority, Math.max(needed, dice.between(0, minority)));
  const others = dice.fork("others").some(ids, outside);
  const core = ids.filter((id) => !others.includes(id));
  const some = dice.fork("expendable");
  const least = frame.isDestructive ? outside : 0;
  const expendable = some.some(others, some.chance(50) ? least : some.between(least, outside));
  const calmTimeouts = drawCalm(dice, frame.pace);
  const left: Record<NodeId, LastingFault> = {};
  for (const id of others) {
    const allowed = allowedFaults(frame.knobsOf(id), calmTimeouts);
    left[id] = drawLastingFault(dice.fork(id), expendable.includes(id), allowed);
  }
  const underLoad = frame.underLoad || dice.fork("load").chance(50);
  return { healing: { core, others: left, calmTimeouts, underLoad }, expendable };
}

/** Permanent faults of a node that don't keep the others from making progress. */
interface AllowedFaults {
  /**
   * Without pre-vote a deaf node campaigns forever. Each time it deposes the leader or disrupts an
   * election (thesis §4.2.3, §9.6; seed 10015886).
   */
  readonly mayBeDeaf: boolean;
  /**
   * A node with a bad disk can't send a new term, as that isn't durable. A term that is already on
   * its disk may depose a leader once, which only matters in a calm phase (seed 5026645).
   */
  readonly mayNotWrite: boolean;
}

function allowedFaults({ checkQuorum, preVote }: Knobs, calmTimeouts: number): AllowedFaults {
  // Only check-quorum makes a leader step down that can't hear or can't write.
  const stepsDown = checkQuorum === true;
  return {
    mayBeDeaf: stepsDown && preVote === true,
    mayNotWrite: stepsDown && (preVote === true || calmTimeouts === 0),
  };
}

function drawLastingFault(
  dice: Dice,
  isSpent: boolean,
  { mayBeDeaf, mayNotWrite }: AllowedFaults,
): LastingFault {
  // An expendable node may have refused to start. Then there is no process to pause.
  if (isSpent) return dice.pick(mayNotWrite ? ["down", "cut", "dead-disk"] : ["down", "cut"]);
  return dice.weighted<LastingFault>([
    [25, "down"],
    [25, "cut"],
    [mayBeDeaf ? 30 : 0, "deaf"],
    [15, "mute"],
    [15, "paused"],
    [mayNotWrite ? 15 : 0, "hung-disk"],
    // The process runs until its next write.
    [mayNotWrite ? 10 : 0, "dead-disk"],
  ]);
}

/** In a tenth of the plans; at most a minute. */
function drawCalm(dice: Dice, { longMs }: Pace): number {
  const own = dice.fork("calm");
  if (!own.chance(10)) return 0;
  return Math.max(10, Math.min(100, Math.floor(60_000 / longMs)));
}
