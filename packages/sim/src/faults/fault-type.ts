/** The definition of a kind of fault: its fields, description, effect, and how it is drawn. */

import type { DurableState } from "@holdfast/explorer";
import type { NodeId } from "@holdfast/raft";
import type { Random, Scheduler, Shape, SimNetwork, Who } from "@holdfast/virtual";
import type { CheckFailed } from "../check-failed.ts";
import type { Dice } from "../plan/dice.ts";
import type { Check } from "../plan/fields.ts";
import type { Operator } from "../world/operator.ts";
import type { Server } from "../world/server.ts";
import type { FaultStyle, Scene } from "./scene.ts";

/** A fault that affects one node. */
export interface OnNode<Kind, Node = Who> {
  readonly kind: Kind;
  readonly who: Node;
}

/** A fault that affects some links. */
export interface OnLinks<Kind, Links = Shape> {
  readonly kind: Kind;
  readonly shape: Links;
}

export interface Lasting {
  readonly forMs: number;
}

/** The node restarts after this time. */
export interface Restarting {
  readonly downMs: number;
}

/** The cluster that faults are injected into. */
export interface Target {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly servers: readonly Server[];
  readonly operator: Operator;
  readonly ids: readonly NodeId[];
  /** What each disk is known to hold durably, by node. */
  readonly durables: DurableState[];
  /** The second phase has begun: no more faults. */
  readonly isHealed: boolean;
  server(id: NodeId): Server;
  fail(error: CheckFailed): void;
  /** The node that currently has this role; undefined if there is none. */
  resolve(who: Who): NodeId | undefined;
}

/** `F` is the type of the fault, with its `kind`. */
export interface FaultType<F> {
  readonly fields: { readonly [Name in Exclude<keyof F, "kind">]-?: Check };
  /** The fault in one phrase. */
  describe(fault: F): string;
  /** Returns true if it takes effect at once. If it may do so later, it calls `began` then. */
  inject(target: Target, fault: F & { readonly id: number }, began: () => void): boolean;
  /** How it is drawn in random plans. Absent if only recipes and users choose it. */
  readonly swarm?: SwarmDraw<F>;
  /** It may destroy what a node has promised: see `Budget`. */
  readonly isDestructive?: boolean;
}

/** The definitions of several kinds, by name. */
export type FaultTypes<F extends { readonly kind: string }> = {
  readonly [Kind in F["kind"]]: FaultType<Extract<F, { readonly kind: Kind }>>;
};

export interface SwarmDraw<F> {
  /** Percentage of plans that have it. */
  readonly percent: number;
  /** Its frequency in such a plan, per second in the whole cluster. */
  readonly perSecond: readonly [low: number, high: number];
  /** It is never drawn as the only kind of a plan. So adding it leaves those plans as they are. */
  readonly isNeverAlone?: boolean;
  /** Undefined if the cluster has no node for it. */
  draw(dice: Dice, scene: Scene, style: FaultStyle): Omit<F, "kind"> | undefined;
}

/** For faults of one server. They don't affect one that has refused its disk. */
export function onServer<F extends { readonly who: Who }>(
  inject: (
    server: Server,
    fault: F & { readonly id: number },
    target: Target,
    began: () => void,
  ) => boolean,
): FaultType<F>["inject"] {
  return (target, fault, began) => {
    const id = target.resolve(fault.who);
    const server = id === undefined ? undefined : target.server(id);
    if (server === undefined || server.state === "refused") return false;
    return inject(server, fault, target, began);
  };
}
