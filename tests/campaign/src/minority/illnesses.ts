/** The ways in which one member of the recipe `minority` falls ill. None of them ever ends. */

import { assert } from "@holdfast/raft/internal";
import type { SimDisk } from "@holdfast/virtual";
import type { Case } from "./plan.ts";
import type { Machine, Testbed } from "./testbed.ts";

interface Illness {
  /** A promise that it returns never resolves. */
  begin(machine: Machine, testbed: Testbed): unknown;
  /** The member may stop with an error, and then can't start again. */
  readonly isFatal?: true;
  /** The callers also put a value of this size. */
  readonly largeBytes?: number;
}

/** The lowest bandwidth that the manual allows, 8 Mbit/s. */
const THIN_BYTES_PER_SECOND = 1e6;

export const ILLNESSES: Readonly<Record<Case["illness"], Illness>> = {
  "busy event loop": { begin: keepBusy },
  "crowded disk": { begin: (machine, testbed) => keepFilling(machine, testbed, 300e3) },
  // The other program also takes the reserve once it is free, and a start needs a new file.
  "full disk": { begin: (machine, testbed) => keepFilling(machine, testbed, 0), isFatal: true },
  "slow disk": {
    begin: (machine, { dice }) => diskOf(machine).faults.slow(dice.between(100, 900)),
  },
  "hanging disk": { begin: (machine) => diskOf(machine).faults.hang() },
  "failing disk": { begin: (machine) => diskOf(machine).faults.die(), isFatal: true },
  "thin link": {
    begin: (machine) => machine.throttle(THIN_BYTES_PER_SECOND),
    // It takes longer on that link than the longest election timeout.
    largeBytes: 2.2 * THIN_BYTES_PER_SECOND,
  },
  "one-way link": { begin: (machine) => machine.cutOneWay() },
  "crash loop": { begin: keepCrashing },
};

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

async function keepCrashing(machine: Machine, { dice, checker }: Testbed): Promise<void> {
  for (; ; await checker.clock.sleep(dice.between(100, 4000))) {
    machine.kill();
    await checker.clock.sleep(dice.between(10, 1000));
    machine.start();
  }
}
