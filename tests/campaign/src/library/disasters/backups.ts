/** An operator saves the state of a running member, as `holdfast snapshot save` does. */

import {
  examineSnapshot,
  NotCommittedError,
  type Replica,
  SnapshotRefusedError,
  type Stored,
} from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import { SimDisk } from "@holdfast/virtual";
import type { Truth } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

export interface Backup {
  readonly disk: SimDisk;
  readonly stored: Stored;
  /** The history that it is a part of. */
  readonly truth: Truth;
  restores: number;
}

/** Without an identity, the snapshots of any cluster are read. */
export const ANY_CLUSTER = { identity: undefined, chunkBytes: 1_048_576 } as const;
const CHECK = "backup: has all earlier writes";
const NAME = "backup.snap";
const RETRY_MS = 1000;

export class Backups {
  newest: Backup | undefined;

  /** At some time in this era, asks members until one has delivered. */
  async take(scene: Scene, dice: Dice): Promise<void> {
    const { world, judge, truth } = scene;
    const { faultsMs } = world.plan;
    await world.clock.sleep(dice.between(faultsMs / 5, (4 * faultsMs) / 5));
    while (this.newest?.truth !== truth && scene.ageMs < faultsMs) {
      const members = world.programs.filter(({ node, isAwake }) => node > 0 && isAwake);
      const program = members.length === 0 ? undefined : dice.pick(members);
      const replica = program?.member?.parts?.replica;
      // The member may die, and then never answers.
      if (program && replica) judge.spawn(this.#save(scene, program, replica));
      await world.clock.sleep(RETRY_MS);
    }
  }

  async #save({ judge, truth }: Scene, program: Program, replica: Replica<unknown>): Promise<void> {
    const before = truth.index;
    let disk: SimDisk;
    try {
      disk = await saveBackup(replica);
    } catch (error) {
      const isRefused = error instanceof NotCommittedError || error instanceof SnapshotRefusedError;
      judge.expect(CHECK, isRefused || program.isClosing, program, () => `${error}`);
      return;
    }
    const stored = await backupOn(disk);
    const { index } = stored.meta;
    const detail = (): string => `ends with entry ${index}, but ${before} was applied before`;
    judge.expect(CHECK, index >= before, program, detail);
    judge.say(program, `has saved a backup up to entry ${index}`);
    this.newest = { disk, stored, truth, restores: 0 };
  }
}

/** Resolves with a new disk that has the backup. */
export async function saveBackup(replica: Replica<unknown>): Promise<SimDisk> {
  const disk = new SimDisk({ random: () => 0 });
  const file = await disk.create(NAME);
  for await (const chunk of replica.backup()) file.write(file.size, chunk);
  return disk;
}

/** Rejects if the backup is damaged. */
export async function backupOn(disk: SimDisk): Promise<Stored> {
  const stored = await examineSnapshot(disk, NAME, ANY_CLUSTER);
  if ("error" in stored) throw stored.error;
  return stored;
}
