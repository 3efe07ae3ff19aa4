/**
 * Disks that change while their server is down: damaged, emptied, or replaced by a copy. This may
 * destroy what the node has promised, so it only happens to a minority: see `Budget`.
 */

import type { NodeId } from "@holdfast/raft";
import { IDENTITY_NAME } from "@holdfast/replica";
import type { Damage, DiskArea, DiskPlace } from "@holdfast/virtual";
import { isInArea } from "@holdfast/virtual";
import type { Dice } from "../plan/dice.ts";
import { oneOf, optional } from "../plan/fields.ts";
import { type DiskChange, eitherOf } from "../world/disk-state.ts";
import { SecondCluster } from "../world/second-cluster.ts";
import type { Server } from "../world/server.ts";
import {
  type FaultTypes,
  type Lasting,
  type OnNode,
  onServer,
  type Restarting,
  type Target,
} from "./fault-type.ts";
import { NETWORK_FAULTS } from "./network.ts";
import { drawTimeouts } from "./scene.ts";
import { ms, nameOf, nodeId } from "./words.ts";

/** The process crashes, and its disk is damaged silently before it restarts. */
type DiskDamage = OnNode<"disk-damage"> &
  Restarting & { readonly area: DiskArea; readonly place: DiskPlace; readonly damage: Damage };

/** The process crashes, and these files are lost before it restarts; `all`: a new disk. */
type DiskLoss = OnNode<"disk-loss"> & Restarting & { readonly area: DiskArea | "all" };

/** The process crashes, and restarts with a copy of another node's directory. */
type DiskClone = OnNode<"disk-clone"> & Restarting & { readonly of: NodeId };

/**
 * Restores a copy of the directory that is `agoMs` old. Only peers that haven't restarted since can
 * detect this. So only one recipe uses it, without any other restarts.
 */
type DiskRollback = OnNode<"disk-rollback"> & Restarting & { readonly agoMs: number };

/**
 * The process crashes and loses its disk. From now on it is alone in its list, like a first member
 * that was never told of the others. For `forMs` they don't reach it. `upset` hits it soon after
 * its start, while it listens for them.
 */
type FounderWiped = OnNode<"founder-wiped"> &
  Restarting &
  Lasting & { readonly upset?: (typeof UPSETS)[number] };

const UPSETS = ["crash", "pause"] as const;
const UPSET_AFTER_MS = 300;
const UPSET_PAUSE_MS = 2000;

export const AREAS: readonly DiskArea[] = ["wal", "snapshot", "identity"];
export const PLACES: readonly DiskPlace[] = ["head", "middle", "tail"];
const DAMAGES: readonly Damage[] = [
  "flip-bit",
  "zero-sector",
  "noise-sector",
  "truncate",
  "misdirected-write",
];

export type DiskChangeFault = DiskDamage | DiskLoss | DiskClone | DiskRollback | FounderWiped;

export const DISK_CHANGE_FAULTS: FaultTypes<DiskChangeFault> = {
  "disk-damage": {
    fields: {
      who: nodeId,
      area: oneOf(AREAS),
      place: oneOf(PLACES),
      damage: oneOf(DAMAGES),
      downMs: ms,
    },
    describe: ({ who, damage, place, area, downMs }) =>
      `${nameOf(who)} crashes, ${damage} at the ${place} of its ${area}, back after ${downMs} ms`,
    inject: onServer((server, { id, area, place, damage, downMs }, target) =>
      changeDisk(target, server, downMs, () => {
        const done = server.disk.damage(area, place, damage, target.random.fork(`damage ${id}`));
        return done === undefined ? [] : [`damage of ${area}`];
      }),
    ),
    isDestructive: true,
    swarm: {
      // Few clusters have an expendable node.
      percent: 50,
      perSecond: [0.05, 0.15],
      draw: (dice, { expendable }) =>
        expendable.length === 0 ? undefined : drawDamage(dice, dice.pick(expendable)),
    },
  },
  "disk-loss": {
    fields: { who: nodeId, area: oneOf([...AREAS, "all"]), downMs: ms },
    describe: ({ who, area, downMs }) =>
      `${nameOf(who)} crashes, ${area === "all" ? "all" : `its ${area}`} files are lost, ` +
      `back after ${downMs} ms`,
    inject: onServer((server, { area, downMs }, target) =>
      changeDisk(target, server, downMs, () => {
        if (server.disk.lose(area).length === 0) return [];
        // After several losses nothing may be left, like on a new disk (seed 99037616).
        const names = server.disk.names();
        const isUsed = AREAS.some((one) => names.some((name) => isInArea(name, one)));
        return [isUsed ? `loss of ${area}` : "loss of all"];
      }),
    ),
    isDestructive: true,
    swarm: {
      percent: 15,
      perSecond: [0.05, 0.08],
      draw: (dice, { expendable }) =>
        expendable.length === 0
          ? undefined
          : {
              who: dice.pick(expendable),
              area: dice.pick(["wal", "snapshot", "identity", "all", "all"]),
              downMs: dice.spreadMs(1, 1000),
            },
    },
  },
  "disk-clone": {
    fields: { who: nodeId, of: nodeId, downMs: ms },
    describe: ({ who, of, downMs }) =>
      `${nameOf(who)} crashes, back after ${downMs} ms with a copy of node ${of}'s disk`,
    inject: onServer((server, { of, downMs }, target) => {
      const source = target.server(of);
      // A copy of a copy could be an older state of the same node.
      if (source === server || source.diskChanges.has("copy")) return false;
      // Its directory is empty if it has never started.
      if (!source.disk.has(IDENTITY_NAME)) return false;
      return changeDisk(target, server, downMs, () => {
        server.replaceFiles(source.disk);
        return ["copy", ...source.diskChanges];
      });
    }),
    isDestructive: true,
    swarm: {
      percent: 10,
      perSecond: [0.03, 0.05],
      draw(dice, { expendable, ids }) {
        const who = expendable.length === 0 ? undefined : dice.pick(expendable);
        const others = ids.filter((id) => id !== who);
        if (who === undefined || others.length === 0) return undefined;
        return { who, of: dice.pick(others), downMs: dice.spreadMs(1, 1000) };
      },
    },
  },
  "disk-rollback": {
    fields: { who: nodeId, agoMs: ms, downMs: ms },
    describe: (fault) =>
      `the disk of ${nameOf(fault.who)} is restored to its current state in ${fault.agoMs} ms`,
    inject: onServer((server, { agoMs, downMs }, target) => {
      const old = server.disk.copy();
      target.scheduler.after(agoMs, () => {
        if (target.isHealed || server.state === "refused") return;
        changeDisk(target, server, downMs, () => {
          server.replaceFiles(old);
          return ["older"];
        });
        const before = target.durables[server.id - 1];
        if (before !== undefined) target.durables[server.id - 1] = eitherOf(before, server);
      });
      return true;
    }),
    isDestructive: true,
  },
  "founder-wiped": {
    fields: { who: nodeId, downMs: ms, forMs: ms, upset: optional(oneOf(UPSETS)) },
    describe: ({ who, downMs, forMs, upset }) =>
      `${nameOf(who)} loses its disk, is cut off for ${forMs} ms, and is back after ${downMs} ms ` +
      `with only itself in its list${upset === undefined ? "" : `, followed by a ${upset}`}`,
    inject: onServer((server, { id, downMs, forMs, upset }, target) => {
      target.scheduler.after(downMs + UPSET_AFTER_MS, () => {
        if (target.isHealed || server.state !== "opening") return;
        if (upset === "pause") server.pause(UPSET_PAUSE_MS);
        if (upset !== "crash") return;
        server.crash(false, "all");
        server.start();
      });
      const shape = { kind: "isolate", who: server.id } as const;
      NETWORK_FAULTS.partition.inject(target, { id, kind: "partition", shape, forMs }, () => {});
      return changeDisk(target, server, downMs, () => {
        server.disk.lose("all");
        server.secondCluster ??= new SecondCluster({
          id: server.id,
          raftOf: (node) => target.servers.find(({ raft }) => raft?.config.id === node)?.raft,
          fail: (error) => target.fail(error),
        });
        return ["loss of all"];
      });
    }),
    isDestructive: true,
    swarm: {
      percent: 15,
      perSecond: [0.03, 0.08],
      isNeverAlone: true,
      draw: (dice, scene) =>
        scene.expendable.length === 0
          ? undefined
          : {
              who: dice.pick(scene.expendable),
              downMs: dice.spreadMs(1, 1000),
              forMs: drawTimeouts(dice, scene, 0.1, 12),
              ...(dice.fork("is upset").chance(50) && { upset: dice.fork("upset").pick(UPSETS) }),
            },
    },
  },
};

/** The process crashes, its disk is changed, and it restarts. */
function changeDisk(
  { durables, scheduler }: Target,
  server: Server,
  downMs: number,
  change: () => readonly DiskChange[],
): boolean {
  const before = durables[server.id - 1];
  // If this is the second change, `before` follows the server, which is about to forget this.
  const { durable } = server;
  server.crash(false, "all");
  const changes = change();
  if (changes.length > 0) {
    server.diskChanged(changes);
    if (before !== undefined) durables[server.id - 1] = eitherOf(before, { durable });
  }
  scheduler.after(downMs, () => server.start());
  return changes.length > 0;
}

/**
 * `who` must be expendable. The disk never makes damage that looks like a torn write, as no store
 * could detect that.
 */
export function drawDamage(dice: Dice, who: NodeId): Omit<DiskDamage, "kind"> {
  return {
    who,
    area: dice.pick(["wal", "wal", "wal", "wal", "snapshot", "snapshot", "identity"]),
    place: dice.pick(["head", "middle", "middle", "tail"]),
    damage: dice.pick(DAMAGES),
    downMs: dice.spreadMs(1, 1000),
  };
}
