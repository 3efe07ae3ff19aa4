/** Faults of the network. Each ends by itself, or when the cluster heals. */

import type { Lane } from "@holdfast/replica";
import { PACKET_KINDS } from "@holdfast/replica";
import type { Weather } from "@holdfast/virtual";
import { allLinks, LANES, type Lift, type Link, linksOf, type Shape } from "@holdfast/virtual";
import type { Dice } from "../plan/dice.ts";
import { amount, listOf, measure, oneOf, optional, someOf, whole } from "../plan/fields.ts";
import type { MessageKind } from "./crash-trigger.ts";
import type { FaultType, FaultTypes, Lasting, OnLinks, Target } from "./fault-type.ts";
import { drawShape, links, linksOrAll } from "./links.ts";
import { drawTimeouts } from "./scene.ts";
import { describeWeather, drawStorm, weather } from "./weather.ts";
import { count, ms, shapeOf } from "./words.ts";

/** Each lane has its own connection, which may stall or break alone. */
interface OnLanes {
  /** Affected lanes. Default: all. */
  readonly lanes?: readonly Lane[];
}

type Storm = { readonly kind: "weather" } & Lasting & { readonly weather: Weather };

type Partition = OnLinks<"partition"> & OnLanes & Lasting;

/** The links are cut and restored `times` times, in periods of `periodMs`. */
type Flap = OnLinks<"flap"> & { readonly periodMs: number; readonly times: number };

/** Packets on these links queue up, and arrive in a burst at the end. */
type Clog = OnLinks<"clog"> & OnLanes & Lasting;

/** Connections break: packets in flight are lost, and both ends notice. */
type Break = OnLinks<"break"> & OnLanes;

/** The sender of each link is told that the receiver is down. The links keep working. */
type FalseHint = OnLinks<"false-hint">;

/** Damages the bytes of `damaged` packets of 1000. */
type Corrupt = OnLinks<"corrupt", Shape | "all"> & Lasting & { readonly damaged: number };

/** Loses `lost` of 1000 messages of these kinds. */
type Filter = OnLinks<"filter", Shape | "all"> &
  Lasting & { readonly messages: readonly MessageKind[]; readonly lost: number };

const lanes = optional(someOf(LANES));
const perMille = whole(0, 1000);

export type NetworkFault = Storm | Partition | Flap | Clog | Break | FalseHint | Corrupt | Filter;

export const NETWORK_FAULTS: FaultTypes<NetworkFault> = {
  weather: {
    fields: { weather, forMs: ms },
    describe: (fault) => `weather for ${fault.forMs} ms: ${describeWeather(fault.weather)}`,
    inject({ network, scheduler }, fault) {
      const lift = network.overrideWeather(fault.weather);
      scheduler.after(fault.forMs, () => lift.lift());
      return true;
    },
    swarm: {
      percent: 50,
      perSecond: [0.05, 0.3],
      draw: (dice, scene) => ({
        weather: drawStorm(dice, scene),
        forMs: drawTimeouts(dice, scene, 0.3, 15),
      }),
    },
  },
  partition: {
    fields: { shape: links, forMs: ms, lanes },
    describe: (fault) => `${where(fault)}cut for ${fault.forMs} ms`,
    inject: lasting((network, on, fault) => network.cut(on, fault.lanes)),
    swarm: {
      percent: 65,
      perSecond: [0.05, 0.6],
      draw: (dice, scene, style) => ({
        shape: drawShape(dice, scene, style),
        forMs: drawTimeouts(dice, scene, 0.3, 12),
        // A lost route affects all lanes. Only a middlebox may forget a single connection.
        ...drawLanes(dice, 12),
      }),
    },
  },
  flap: {
    fields: { shape: links, periodMs: measure(amount(0.01)), times: count },
    describe: ({ shape, times, periodMs }) =>
      `${shapeOf(shape)}, cut and restored ${times} times in periods of ${periodMs} ms`,
    inject(target, fault, began) {
      cutAgain(target, fault, fault.times, began);
      return false;
    },
    swarm: {
      percent: 18,
      perSecond: [0.04, 0.2],
      draw: (dice, scene, style) => ({
        shape: drawShape(dice, scene, style),
        periodMs: drawTimeouts(dice, scene, 0.1, 3),
        times: dice.between(2, 10),
      }),
    },
  },
  clog: {
    fields: { shape: links, forMs: ms, lanes },
    describe: (fault) => `${where(fault)}clogged for ${fault.forMs} ms`,
    inject: lasting((network, on, fault) => network.clog(on, fault.lanes)),
    swarm: {
      percent: 28,
      perSecond: [0.05, 0.4],
      draw: (dice, scene, style) => ({
        shape: drawShape(dice, scene, style),
        forMs: drawTimeouts(dice, scene, 0.1, 5),
        ...drawLanes(dice),
      }),
    },
  },
  break: {
    fields: { shape: links, lanes },
    describe: (fault) => `${where(fault)}connections break`,
    inject(target, fault) {
      const on = linksIn(target, fault.shape);
      if (on.length > 0) target.network.breakConnections(on, fault.lanes);
      return on.length > 0;
    },
    swarm: {
      percent: 35,
      perSecond: [0.1, 1.2],
      draw: (dice, scene, style) => ({ shape: drawShape(dice, scene, style), ...drawLanes(dice) }),
    },
  },
  "false-hint": {
    fields: { shape: links },
    describe: (fault) => `${where(fault)}the other end is said to be down`,
    inject(target, fault) {
      const on = linksIn(target, fault.shape);
      target.network.hintDown(on);
      return on.length > 0;
    },
    swarm: {
      percent: 30,
      perSecond: [0.1, 2],
      isNeverAlone: true,
      draw: (dice, scene, style) => ({ shape: drawShape(dice, scene, style) }),
    },
  },
  corrupt: {
    fields: { shape: linksOrAll, damaged: measure(perMille), forMs: ms },
    describe: ({ shape, damaged, forMs }) =>
      `${shapeOf(shape)}, ${damaged} of 1000 damaged for ${forMs} ms`,
    inject: lasting((network, on, { damaged }) => network.corrupt(on, { damaged })),
    swarm: {
      percent: 8,
      perSecond: [0.05, 0.4],
      draw: (dice, scene, style) => ({
        shape: dice.chance(50) ? "all" : drawShape(dice, scene, style),
        damaged: dice.pick([2, 10, 50, 300]),
        forMs: drawTimeouts(dice, scene, 0.3, 8),
      }),
    },
  },
  filter: {
    fields: { shape: linksOrAll, messages: listOf(oneOf(PACKET_KINDS)), lost: perMille, forMs: ms },
    describe: ({ shape, lost, messages, forMs }) =>
      `${shapeOf(shape)}, ${lost} of 1000 lost of ${messages.join(", ")} for ${forMs} ms`,
    inject: lasting((network, on, { messages, lost }) => network.drop(on, { messages, lost })),
    swarm: {
      percent: 22,
      perSecond: [0.05, 0.3],
      draw: (dice, scene, style) => ({
        shape: dice.chance(50) ? "all" : drawShape(dice, scene, style),
        messages: drawMessages(dice),
        lost: dice.pick([300, 800, 1000, 1000]),
        forMs: drawTimeouts(dice, scene, 0.3, 6),
      }),
    },
  },
};

/** Affects the links until its time is over. */
export function lasting<F extends { readonly shape: Shape | "all"; readonly forMs: number }>(
  lay: (network: Target["network"], on: readonly Link[], fault: F) => Lift,
): FaultType<F>["inject"] {
  return (target, fault) => {
    const on = linksIn(target, fault.shape);
    if (on.length === 0) return false;
    const lift = lay(target.network, on, fault);
    target.scheduler.after(fault.forMs, () => lift.lift());
    return true;
  };
}

/** Resolves the node again for each cut. Calls `began` at the first cut that affects a link. */
function cutAgain(target: Target, fault: Flap, times: number, began?: () => void): void {
  if (times === 0 || target.isHealed) return;
  const { network, scheduler } = target;
  const on = linksIn(target, fault.shape);
  if (on.length > 0) {
    const lift = network.cut(on);
    scheduler.after(fault.periodMs / 2, () => lift.lift());
    began?.();
  }
  const next = on.length > 0 ? undefined : began;
  scheduler.after(fault.periodMs, () => cutAgain(target, fault, times - 1, next));
}

export function linksIn(target: Target, shape: Shape | "all"): readonly Link[] {
  if (shape === "all") return allLinks(target.ids);
  return linksOf(shape, (who) => target.resolve(who), target.ids);
}

/** As `node 1 deaf, lanes vote and append only, `. */
function where({ shape, lanes: on }: OnLanes & { readonly shape: Shape }): string {
  const only = on === undefined ? "" : `${on.length === 1 ? "lane" : "lanes"} ${on.join(" and ")}`;
  return `${shapeOf(shape)}, ${only === "" ? "" : `${only} only, `}`;
}

/** So that, for example, snapshots stall while heartbeats arrive. */
function drawLanes(dice: Dice, percent = 35): { readonly lanes?: readonly Lane[] } {
  const own = dice.fork("lanes");
  return own.chance(percent) ? { lanes: own.some(LANES, own.between(1, 2)) } : {};
}

/** One kind, a request with its response, or a few at random. */
function drawMessages(dice: Dice): MessageKind[] {
  const pairs: MessageKind[][] = [
    ["vote-request", "vote-response"],
    ["append-request"],
    ["append-response"],
    ["snapshot-request", "snapshot-response"],
    ["forward-request", "forward-response"],
    ["read-request", "read-response"],
    ["vote-response", "append-response", "snapshot-response"],
  ];
  if (dice.chance(60)) return dice.pick(pairs);
  return dice.some(PACKET_KINDS, dice.between(1, 4));
}
