/** Crashes of one or all nodes, at any time or at a chosen moment. */

import { PACKET_KINDS } from "@holdfast/replica";
import type { Keep } from "@holdfast/virtual";
import { readable } from "../plan/dice.ts";
import { type Check, either, type Fields, flag, oneOf, optional, shape } from "../plan/fields.ts";
import type { Server } from "../world/server.ts";
import type { Moment } from "./crash-trigger.ts";
import { type FaultTypes, type OnNode, onServer, type Target } from "./fault-type.ts";
import { drawEnding, drawWho } from "./scene.ts";
import { count, ms, nameOf, operation, who } from "./words.ts";

/** How a process crashes, and what its disk keeps. */
export interface Ending {
  /** Also lose power, and with it unsynced data as `keep` says. */
  readonly power: boolean;
  readonly keep: Keep;
  /** Time until the restart. Default: until the cluster heals. */
  readonly downMs?: number;
}

type Crash = OnNode<"crash"> & Ending;

/** Crashes at the `nth` such moment from now on, even if the process restarts before. */
type CrashOn = OnNode<"crash-on"> & Ending & { readonly moment: Moment; readonly nth: number };

/** All nodes at once. */
type Outage = { readonly kind: "outage" } & Ending;

const ending = {
  power: flag,
  keep: oneOf(["none", "all", "some"]),
  downMs: optional(ms),
} satisfies Fields;

const moment: Check = either(
  "must be a moment: on disk with a side, or on send",
  shape({
    on: oneOf(["disk"]),
    side: oneOf(["before", "after"]),
    operation: optional(operation),
  }),
  shape({ on: oneOf(["send"]), message: optional(oneOf(PACKET_KINDS)) }),
);

/** Crashes of 100 after which the node stays down until the cluster heals. */
const STAYS_DOWN_PERCENT = 4;

export type CrashFault = Crash | CrashOn | Outage;

export const CRASH_FAULTS: FaultTypes<CrashFault> = {
  crash: {
    fields: { who, ...ending },
    describe: (fault) => `crash of ${nameOf(fault.who)}, ${endingOf(fault)}`,
    inject: onServer((server, fault, target) => endAndRestart(target, server, fault)),
    swarm: {
      percent: 65,
      perSecond: [0.02, 1],
      draw(dice, scene, style) {
        const { downMs, ...end } = drawEnding(dice, style);
        // Only nodes outside the core: without the others nothing would happen in this phase.
        if (scene.outsiders.length > 0 && dice.chance(STAYS_DOWN_PERCENT)) {
          return { who: dice.pick(scene.outsiders), ...end };
        }
        return { who: drawWho(dice, scene, style), ...end, downMs };
      },
    },
  },
  "crash-on": {
    fields: { who, moment, nth: count, ...ending },
    describe: (fault) =>
      `crash of ${nameOf(fault.who)} at ${momentOf(fault.moment, fault.nth)}, ${endingOf(fault)}`,
    inject: onServer((server, fault, target, began) => {
      const fire = (): void => {
        if (endAndRestart(target, server, fault)) began();
      };
      server.triggers.add({ moment: fault.moment, left: fault.nth, fire });
      return false;
    }),
    swarm: {
      percent: 55,
      perSecond: [0.05, 1],
      draw: (dice, scene, style) => ({
        who: drawWho(dice, scene, style),
        moment: dice.pick(dice.chance(60) ? DISK_MOMENTS : SEND_MOMENTS),
        nth: dice.chance(50) ? 1 : dice.spreadWhole(2, 40),
        ...drawEnding(dice, style),
      }),
    },
  },
  outage: {
    fields: ending,
    describe: (fault) => `crash of all nodes, ${endingOf(fault)}`,
    inject: (target, fault) =>
      target.servers.filter((server) => endAndRestart(target, server, fault)).length > 0,
    swarm: {
      percent: 12,
      perSecond: [0.05, 0.2],
      draw: (dice, _scene, style) => drawEnding(dice, style),
    },
  },
};

/** False if there is no process. */
export function endAndRestart({ scheduler }: Target, server: Server, end: Ending): boolean {
  if (server.life === undefined) return false;
  server.crash(end.power, end.keep);
  if (end.downMs !== undefined) scheduler.after(end.downMs, () => server.start());
  return true;
}

function endingOf({ power, keep, downMs }: Ending): string {
  const loss = power ? `power lost, ${keep} of the unsynced data stays` : "the machine stays up";
  const end = downMs === undefined ? "down until the end" : `back after ${readable(downMs)} ms`;
  return `${loss}, ${end}`;
}

function momentOf(at: Moment, nth: number): string {
  if (at.on === "send") return `packet ${nth} of ${at.message ?? "any kind"} from now on`;
  return `disk operation ${nth} (${at.operation ?? "any"}) from now on, ${at.side} its effect`;
}

/** Before and after every kind of disk operation; those that make data durable are more likely. */
const DISK_MOMENTS: readonly Moment[] = [
  { on: "disk", operation: "sync", side: "before" },
  { on: "disk", operation: "sync", side: "before" },
  { on: "disk", operation: "sync", side: "after" },
  { on: "disk", operation: "sync", side: "after" },
  { on: "disk", operation: "write", side: "before" },
  { on: "disk", operation: "write", side: "after" },
  { on: "disk", operation: "write", side: "after" },
  { on: "disk", operation: "sync-directory", side: "before" },
  { on: "disk", operation: "sync-directory", side: "after" },
  { on: "disk", operation: "create", side: "after" },
  { on: "disk", operation: "rename", side: "before" },
  { on: "disk", operation: "rename", side: "after" },
  { on: "disk", operation: "remove", side: "before" },
  { on: "disk", operation: "remove", side: "after" },
  { on: "disk", operation: "truncate", side: "after" },
  { on: "disk", side: "before" },
];

/** Right after a message has left: what it promises must be on disk. */
const SEND_MOMENTS: readonly Moment[] = [
  ...PACKET_KINDS.map((message): Moment => ({ on: "send", message })),
  { on: "send", message: "vote-response" },
  { on: "send", message: "append-response" },
  { on: "send" },
];
