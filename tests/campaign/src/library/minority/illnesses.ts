/** The ways in which one member of the recipe `minority` falls ill. None of them ever ends. */

import { assert } from "@holdfast/raft/internal";
import type { SimDisk } from "@holdfast/virtual";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

export interface Illness {
  readonly name: string;
  begin(cluster: ScriptedCluster, host: Host): void;
  /** The cluster can't count on this member for new data, so it has no spare voter. */
  readonly isUseless?: true;
  /** The member may stop with an error, and then can't start again. */
  readonly isFatal?: true;
}

/** The lowest bandwidth that the manual allows, 8 Mbit/s. */
const THIN_BYTES_PER_SECOND = 1e6;

export const ILLNESSES: readonly Illness[] = [
  { name: "busy event loop", begin: keepBusy },
  { name: "crowded disk", begin: (_, host) => fill(host, 300e3), isUseless: true },
  { name: "full disk", begin: (_, host) => fill(host, 0), isUseless: true },
  {
    name: "slow disk",
    begin: ({ dice }, host) => diskOf(host).faults.slow(dice.between(100, 900)),
  },
  { name: "hanging disk", begin: (_, host) => diskOf(host).faults.hang() },
  { name: "failing disk", begin: (_, host) => diskOf(host).faults.die(), isFatal: true },
  {
    name: "thin link",
    begin(cluster, host) {
      const links = linksFrom(cluster, host).flatMap((link) => [link, reversed(link)]);
      cluster.world.network.slow(links, THIN_BYTES_PER_SECOND);
    },
  },
  {
    name: "one-way link",
    begin(cluster, host) {
      const links = linksFrom(cluster, host);
      cluster.world.network.cut(cluster.dice.chance(50) ? links : links.map(reversed));
    },
  },
  { name: "crash loop", begin: keepCrashing },
];

interface Link {
  readonly from: number;
  readonly to: number;
}

function linksFrom({ members }: ScriptedCluster, { node }: Host): readonly Link[] {
  return members.flatMap((other) => (other.node === node ? [] : { from: node, to: other.node }));
}

function reversed({ from, to }: Link): Link {
  return { from: to, to: from };
}

function diskOf({ disk }: Host): SimDisk {
  assert(disk !== undefined, "illnesses: the host has no disk");
  return disk;
}

/** Other files take all of the volume except for what the member has, and these bytes. */
function fill(host: Host, freeBytes: number): void {
  const disk = diskOf(host);
  const usedBytes = disk.names().reduce((sum, name) => sum + disk.bytesOf(name).length, 0);
  disk.faults.fill(usedBytes + freeBytes);
}

/** The application works in long steps, in this process and in each later one. */
function keepBusy({ dice, clock, world }: ScriptedCluster, host: Host): void {
  const stepMs = dice.between(80, 300);
  const work = async (): Promise<void> => {
    for (let busy: unknown; !world.isOver; await clock.sleep(100)) {
      if (host.program === undefined || host.program === busy) continue;
      const program = programOf(host);
      const step = (): void => {
        program.process.spend(stepMs);
        program.after(stepMs, step);
      };
      busy = program;
      program.after(0, step);
    }
  };
  void work();
}

function keepCrashing(cluster: ScriptedCluster, host: Host): void {
  const { dice, clock, world } = cluster;
  const crash = async (): Promise<void> => {
    for (; !world.isOver; await clock.sleep(dice.between(100, 4000))) {
      if (host.program !== undefined)
        await cluster.injectFor(host, "crash", dice.between(10, 1000));
    }
  };
  void crash();
}
