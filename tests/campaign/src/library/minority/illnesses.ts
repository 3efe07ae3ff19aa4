/** The ways in which one member of the recipe `minority` falls ill. None of them ever ends. */

import { assert } from "@holdfast/raft/internal";
import type { Link, SimDisk } from "@holdfast/virtual";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

export interface Illness {
  readonly name: string;
  begin(cluster: ScriptedCluster, host: Host): void;
  /** The member may stop with an error, and then can't start again. */
  readonly isFatal?: true;
}

/** The lowest bandwidth that the manual allows, 8 Mbit/s. */
const THIN_BYTES_PER_SECOND = 1e6;

export const ILLNESSES: readonly Illness[] = [
  { name: "busy event loop", begin: keepBusy },
  { name: "crowded disk", begin: (cluster, host) => keepFilling(cluster, host, 300e3) },
  // The other program also takes the reserve once it is free, and a start needs a new file.
  { name: "full disk", begin: (cluster, host) => keepFilling(cluster, host, 0), isFatal: true },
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

/** Another program takes the volume except for these bytes, also when the member frees some. */
function keepFilling({ clock, world }: ScriptedCluster, host: Host, freeBytes: number): void {
  const fill = async (): Promise<void> => {
    for (; !world.isOver; await clock.sleep(2000)) {
      const disk = diskOf(host);
      const usedBytes = disk.names().reduce((sum, name) => sum + disk.bytesOf(name).length, 0);
      disk.faults.fill(usedBytes + freeBytes);
    }
  };
  void fill();
}

/** The application does a long step in each turn of the event loop, also after a restart. */
function keepBusy({ dice, clock, world }: ScriptedCluster, host: Host): void {
  const stepMs = dice.between(80, 400);
  const work = async (): Promise<void> => {
    for (let busy: unknown; !world.isOver; await clock.sleep(100)) {
      if (host.program === undefined || host.program === busy) continue;
      const program = programOf(host);
      const step = (): void => {
        program.process.spend(stepMs);
        program.process.deliver("soon", step);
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
