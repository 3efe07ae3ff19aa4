/** The ways in which one member of the recipe `minority` falls ill. None of them ever ends. */

import { assert } from "@holdfast/raft";
import type { SimDisk } from "@holdfast/virtual";
import type { LargePacketFate } from "../deployments/pod-network.ts";
import type { Case } from "./plan.ts";
import type { Machine, Testbed } from "./testbed.ts";

interface Illness {
  /** A promise that it returns never resolves. */
  begin(machine: Machine, testbed: Testbed): unknown;
  /** The member may stop with an error, and then can't start again. */
  readonly isFatal?: true;
  /** The member works as usual until the first large packet is sent to it. */
  readonly isLatent?: true;
  /** The callers also put a value of this size. */
  readonly largeBytes?: number;
  /**
   * A leader with this illness chooses its successor: either only if that harms no other member, or
   * in any case. With the other illnesses it stays, or an election replaces it.
   */
  readonly handsOver?: "if harmless" | "always";
}

/** The lowest bandwidth that the manual allows, 8 Mbit/s. */
const THIN_BYTES_PER_SECOND = 1e6;

export const ILLNESSES: Readonly<Record<Case["illness"], Illness>> = {
  "busy event loop": { begin: keepBusy, handsOver: "if harmless" },
  "frequent pauses": { begin: keepPausing, handsOver: "if harmless" },
  "crowded disk": {
    // With the smaller space, the member follows the log but can't store new data.
    begin: (machine, testbed) => keepFilling(machine, testbed, testbed.dice.pick([150e3, 300e3])),
    handsOver: "always",
  },
  // The other program also takes the reserve once it is free, and a start needs a new file.
  "full disk": { begin: (machine, testbed) => keepFilling(machine, testbed, 0), isFatal: true },
  "slow disk": {
    begin: (machine, { dice }) => diskOf(machine).faults.slow(dice.between(100, 900)),
    handsOver: "always",
  },
  "hanging disk": { begin: (machine) => diskOf(machine).faults.hang(), handsOver: "always" },
  "failing disk": { begin: (machine) => diskOf(machine).faults.die(), isFatal: true },
  "thin link": {
    begin: (machine) => machine.throttle(THIN_BYTES_PER_SECOND),
    // It takes longer on that link than the longest election timeout.
    largeBytes: 2.2 * THIN_BYTES_PER_SECOND,
  },
  "one-way link": { begin: (machine) => machine.cutOneWay() },
  "crash loop": { begin: keepCrashing },
  "wrong MTU": losingLargePackets("break"),
  "stalling proxy": losingLargePackets("stall"),
  "size filter": losingLargePackets("vanish"),
};

/** The member also puts a value that doesn't pass. Only the larger ones make a link congested. */
function losingLargePackets(fate: LargePacketFate): Illness {
  return {
    isLatent: true,
    begin(machine, { dice }) {
      machine.loseLargePackets(fate);
      const value = new Uint8Array(dice.pick([3000, 100_000, 100_000]));
      machine
        .caller()
        ?.cluster.kv.put("lost", value)
        .catch(() => {});
    },
  };
}

function diskOf(machine: Machine): SimDisk {
  const disk = machine.disk();
  assert(disk !== undefined, "illnesses: the machine has no disk");
  return disk;
}

/** Another program takes the volume except for these bytes, also when the member frees some. */
async function keepFilling(
  machine: Machine,
  { checker }: Testbed,
  freeBytes: number,
): Promise<void> {
  for (; ; await checker.clock.sleep(2000)) {
    const disk = diskOf(machine);
    const usedBytes = disk.names().reduce((sum, name) => sum + disk.bytesOf(name).length, 0);
    disk.faults.fill(usedBytes + freeBytes);
  }
}

/** The application does a long step in each turn of the event loop, also after a restart. */
async function keepBusy(machine: Machine, { dice, checker }: Testbed): Promise<void> {
  const stepMs = dice.between(80, 400);
  for (let busy: unknown; ; await checker.clock.sleep(100)) {
    const program = machine.program();
    if (program === undefined || program === busy) continue;
    const step = (): void => {
      program.process.spend(stepMs);
      program.process.deliver("soon", step);
    };
    busy = program;
    program.after(0, step);
  }
}

/** Each pause is too short to cause an election. */
async function keepPausing(machine: Machine, { dice, checker }: Testbed): Promise<void> {
  for (; ; await checker.clock.sleep(dice.between(1600, 2400))) {
    const program = machine.program();
    program?.after(0, () => program.process.spend(dice.between(600, 800)));
  }
}

async function keepCrashing(machine: Machine, { dice, checker }: Testbed): Promise<void> {
  for (; ; await checker.clock.sleep(dice.between(100, 4000))) {
    machine.kill();
    await checker.clock.sleep(dice.between(10, 1000));
    machine.start();
  }
}
