/**
 * Swarm testing: each plan enables only some kinds of faults, each at its own rate. Without the
 * other kinds, a run gets further.
 */

import { type Draft, FAULT_KINDS, type FaultKind, faultType } from "../faults/faults.ts";
import { drawStyle, type Scene } from "../faults/scene.ts";
import type { Dice } from "./dice.ts";

/** More faults of one kind, or in one plan, reach nothing new. */
const PER_KIND_MAX = 30;
const PER_PLAN_MAX = 90;

const SINGLE_KINDS = FAULT_KINDS.filter((kind) => faultType(kind).swarm?.isNeverAlone !== true);

export interface SwarmChoice {
  /** Exactly these kinds; undefined if the seed decides. */
  readonly kinds: readonly FaultKind[] | undefined;
  /** Factor for all rates. */
  readonly strength: number;
}

export function drawSwarm(dice: Dice, scene: Scene, choice: SwarmChoice): Draft[] {
  const style = drawStyle(dice.fork("style"), scene);
  const bursts = drawBursts(dice.fork("bursts"), scene);
  const drafts: Draft[] = [];
  for (const kind of kindsOf(dice.fork("kinds"), choice)) {
    const own = dice.fork(kind);
    const count = countOf(own, kind, scene, choice);
    for (let i = 0; i < count; i++) {
      const one = own.fork(i);
      const what = faultType(kind).swarm?.draw(one, scene, style);
      if (what === undefined) continue;
      const at = drawTime(one, scene, bursts);
      // The fields are those of its kind.
      drafts.push({ at, kind, ...what } as Draft);
    }
  }
  return dice.fork("cap").some(drafts, PER_PLAN_MAX);
}

function kindsOf(dice: Dice, { kinds }: SwarmChoice): readonly FaultKind[] {
  if (kinds !== undefined) return kinds;
  // Sometimes no faults, or only one kind.
  if (dice.chance(3)) return [];
  if (dice.chance(8)) return [dice.pick(SINGLE_KINDS)];
  return FAULT_KINDS.filter((kind) => dice.fork(kind).chance(faultType(kind).swarm?.percent ?? 0));
}

function countOf(dice: Dice, kind: FaultKind, scene: Scene, { strength }: SwarmChoice): number {
  const [low, high] = faultType(kind).swarm?.perSecond ?? [0, 0];
  const expected = dice.spread(low, high) * strength * (scene.endMs / 1000);
  const whole = Math.floor(expected) + (dice.chance((expected % 1) * 100) ? 1 : 0);
  return Math.max(1, Math.min(PER_KIND_MAX, whole));
}

/** Start times of bursts, in which faults happen close together. Most plans have none. */
function drawBursts(dice: Dice, scene: Scene): number[] {
  const count = dice.chance(30) ? dice.between(1, 4) : 0;
  return Array.from({ length: count }, () => dice.between(0, Math.floor(scene.endMs * 0.9)));
}

function drawTime(dice: Dice, { endMs, pace }: Scene, bursts: readonly number[]): number {
  if (bursts.length === 0) return dice.between(0, endMs - 1);
  const from = dice.pick(bursts);
  return Math.min(endMs - 1, dice.between(from, Math.round(from + 2 * pace.longMs)));
}
