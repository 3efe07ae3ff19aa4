/** One direction between two nodes, with its faults and connections. */

import type { NodeId } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";
import { type Packet, peekKind } from "@holdfast/replica";
import type { Random } from "../random.ts";
import { DAMAGE_KINDS, type DamageKind } from "./damage.ts";

/** One direction between two nodes. The way back is another link. */
export interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** Which packets are dropped, and how many. */
export interface Drop {
  /** Packet kinds to drop. Default: all. */
  readonly messages?: readonly Packet["kind"][];
  /** Lanes to drop packets on. Default: all. */
  readonly lanes?: readonly Lane[];
  /** Share of these packets that is dropped, per mille. */
  readonly lost: number;
}

/** How many packets are damaged, and how. */
export interface Corruption {
  /** Share of packets that is damaged, per mille. */
  readonly damaged: number;
  /** Kinds of damage to choose from. Default: all. */
  readonly ways?: readonly DamageKind[];
}

export type LinkFault =
  | { readonly kind: "cut" | "clog"; readonly lanes: readonly Lane[] }
  | { readonly kind: "slow"; readonly lanes: readonly Lane[]; readonly bytesPerSecond: number }
  | { readonly kind: "drop"; readonly drop: Drop }
  | { readonly kind: "corrupt"; readonly corruption: Corruption };

/** Connection attempts of one lane. */
interface Dial {
  /** Time of the next attempt, in ms. */
  nextAt: number;
  /** Length of the last pause, in ms; 0 after a success. */
  pauseMs: number;
}

/** Each lane has its own connection, so each can stall or break alone. */
export const LANES: readonly Lane[] = ["vote", "append", "snapshot"];

/** The combined effect of all faults on one lane. */
export interface LaneState {
  readonly isCut: boolean;
  readonly isClogged: boolean;
  /** Infinity if the lane is not slow. */
  readonly bytesPerSecond: number;
}

const FREE: LaneState = {
  isCut: false,
  isClogged: false,
  bytesPerSecond: Number.POSITIVE_INFINITY,
};

/** Called when the faults on its lane have changed. */
interface LaneObserver {
  onLaneChange(): void;
}

/** Combines the faults of a link whenever they change, so that sending a packet is cheap. */
export class LinkState<Connection extends LaneObserver = LaneObserver> implements Link {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Decides everything random on this link. */
  readonly random: Random;
  /** By lane. */
  readonly connections: (Connection | undefined)[] = LANES.map(() => undefined);
  /** When the sender was last told that the receiver is unreachable. */
  reportedAt: number = Number.NEGATIVE_INFINITY;
  /** By lane. */
  readonly #dials: Dial[] = LANES.map(() => ({ nextAt: 0, pauseMs: 0 }));
  /** By lane. */
  readonly #lanes: LaneState[] = LANES.map(() => FREE);
  #drops: readonly Drop[] = [];
  #corruptions: readonly Corruption[] = [];
  readonly #faults = new Set<LinkFault>();

  constructor(from: NodeId, to: NodeId, random: Random) {
    this.from = from;
    this.to = to;
    this.random = random;
  }

  addFault(fault: LinkFault): void {
    this.#faults.add(fault);
    this.#update();
  }

  removeFault(fault: LinkFault): void {
    if (this.#faults.delete(fault)) this.#update();
  }

  removeFaults(): void {
    if (this.#faults.size === 0) return;
    this.#faults.clear();
    this.#update();
  }

  lane(number: number): LaneState {
    return this.#lanes[number] ?? FREE;
  }

  /** Whether a fault drops this packet. */
  drops(lane: Lane, packet: Uint8Array): boolean {
    if (this.#drops.length === 0) return false;
    const kind = peekKind(packet);
    return this.#drops.some(
      ({ messages, lanes, lost }) =>
        (messages === undefined || (kind !== undefined && messages.includes(kind))) &&
        (lanes === undefined || lanes.includes(lane)) &&
        this.random.chance(lost, 1000),
    );
  }

  /** How a fault damages the next packet, if at all. */
  drawDamage(): DamageKind | undefined {
    for (const { damaged, ways = DAMAGE_KINDS } of this.#corruptions) {
      if (this.random.chance(damaged, 1000)) return ways[this.random.below(ways.length)];
    }
    return undefined;
  }

  /** No connection attempt is made on this lane before this time. */
  nextDialAt(lane: number): number {
    return this.#dials[lane]?.nextAt ?? 0;
  }

  /**
   * A connection attempt failed. The pauses double from `pauseMs` to `pauseMsMax`, plus or
   * minus half.
   */
  dialFailed(lane: number, now: number, pauseMs: number, pauseMsMax: number): void {
    const dial = this.#dials[lane];
    if (dial === undefined) return;
    dial.pauseMs = Math.min(pauseMsMax, Math.max(pauseMs, dial.pauseMs * 2));
    dial.nextAt = now + dial.pauseMs * (0.5 + this.random.fraction());
  }

  dialSucceeded(lane: number): void {
    const dial = this.#dials[lane];
    if (dial !== undefined) dial.pauseMs = 0;
  }

  #update(): void {
    const faults = [...this.#faults];
    this.#drops = faults.flatMap((one) => (one.kind === "drop" ? [one.drop] : []));
    this.#corruptions = faults.flatMap((one) => (one.kind === "corrupt" ? [one.corruption] : []));
    for (const [number, lane] of LANES.entries()) {
      const before = this.lane(number);
      const now = laneStateOf(faults, lane);
      this.#lanes[number] = now;
      if (!isSame(before, now)) this.connections[number]?.onLaneChange();
    }
  }
}

function laneStateOf(faults: readonly LinkFault[], lane: Lane): LaneState {
  const onLane = faults.filter((one) => "lanes" in one && one.lanes.includes(lane));
  const rates = onLane.map((one) =>
    one.kind === "slow" ? one.bytesPerSecond : Number.POSITIVE_INFINITY,
  );
  return {
    isCut: onLane.some(({ kind }) => kind === "cut"),
    isClogged: onLane.some(({ kind }) => kind === "clog"),
    bytesPerSecond: Math.min(...rates),
  };
}

function isSame(one: LaneState, other: LaneState): boolean {
  return (
    one.isCut === other.isCut &&
    one.isClogged === other.isClogged &&
    one.bytesPerSecond === other.bytesPerSecond
  );
}

export function laneNumber(lane: Lane): number {
  if (lane === "append") return 1;
  return lane === "vote" ? 0 : 2;
}
