/** Files that are damaged while their server runs (fault:bit-rot). */

import type { NodeId } from "@holdfast/raft";
import type { Damage, DiskArea, DiskPlace } from "@holdfast/virtual";
import { oneOf } from "../plan/fields.ts";
import { AREAS, PLACES } from "./disk-change.ts";
import { type FaultTypes, type OnNode, onServer } from "./fault-type.ts";
import { nameOf, nodeId } from "./words.ts";

/** Damage that is safe to simulate in a file that is being written. */
type Overwrite = Exclude<Damage, "truncate" | "misdirected-write">;

const DAMAGES: readonly Overwrite[] = ["flip-bit", "zero-sector", "noise-sector"];

/** A file is damaged silently. The process goes on, and may repair it before its next start. */
export type DiskRot = OnNode<"disk-rot", NodeId> & {
  readonly area: DiskArea;
  readonly place: DiskPlace;
  readonly damage: Overwrite;
};

export const DISK_ROT_FAULTS: FaultTypes<DiskRot> = {
  "disk-rot": {
    fields: { who: nodeId, area: oneOf(AREAS), place: oneOf(PLACES), damage: oneOf(DAMAGES) },
    describe: ({ who, damage, place, area }) =>
      `${damage} at the ${place} of the ${area} of ${nameOf(who)}, which keeps running`,
    inject: onServer((server, { id, area, place, damage }, { random }) => {
      const { raft } = server;
      // A node stops if a snapshot is damaged while it restores it. That is `disk-damage`.
      if (raft === undefined || raft.applied < (raft.snapshot?.index ?? 0)) return false;
      const done = server.disk.damage(area, place, damage, random.fork(`damage ${id}`));
      if (done !== undefined) server.noteChanges([`damage of ${area}`]);
      return done !== undefined;
    }),
    // A crash may come before the repair.
    isDestructive: true,
    swarm: {
      percent: 40,
      perSecond: [0.05, 0.4],
      isNeverAlone: true,
      draw: (dice, { expendable }) =>
        expendable.length === 0
          ? undefined
          : {
              who: dice.pick(expendable),
              area: dice.pick(["wal", "wal", "snapshot", "snapshot", "identity"]),
              place: dice.pick(["head", "middle", "middle", "tail"]),
              damage: dice.pick(DAMAGES),
            },
    },
  },
};
