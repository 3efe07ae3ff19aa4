/**
 * `DurableLog` as release fc882c7 exported it. It builds on today's class, because it has to read
 * the files that today's log writes.
 */

import type { Entry, Index, NodeId } from "@holdfast/raft";
import type { SimDisk } from "@holdfast/virtual";
import { DurableLog as DiskFollower } from "../checks/durable-log.ts";

/** Returns the object that stands for an entry that was read from the disk. */
export type KeepEntry = (entry: Entry) => Entry;

export interface DurableLogOptions {
  /** Segments of other nodes are ignored. */
  readonly identity: { readonly nodeId: NodeId; readonly clusterId?: number };
  /** Called once for each entry. Default: a copy of the entry is kept. */
  readonly keep?: KeepEntry;
  /** What was read from this disk before its crash. */
  readonly readings?: Readings;
}

/** The entries read from one node's log. Its disks before and after a crash share them. */
export class Readings {
  readonly #kept = new Map<Index, Entry>();

  /** Returns the object that was kept before, or keeps a new one if the entry has changed. */
  entryFor(read: Entry, keep: KeepEntry): Entry {
    const known = this.#kept.get(read.index);
    if (known !== undefined && isSame(known, read)) return known;
    const kept = keep(read);
    this.#kept.set(read.index, kept);
    return kept;
  }
}

/** Follows a simulated disk, and says what a power loss at this moment would leave on it. */
export class DurableLog extends DiskFollower {
  readonly #keep: KeepEntry;
  readonly #readings: Readings;

  constructor(disk: SimDisk, { identity, keep, readings }: DurableLogOptions) {
    super(disk, identity.nodeId);
    this.#keep = keep ?? ((entry) => entry);
    this.#readings = readings ?? new Readings();
  }

  /** False if entries are missing between the newest snapshot and the log (D15). */
  get isGapless(): boolean {
    const { snapshotIndex } = this;
    if (this.startIndex > snapshotIndex) return false;
    return this.lastIndex <= snapshotIndex || super.entryAt(snapshotIndex + 1) !== undefined;
  }

  override entryAt(index: Index): Entry | undefined {
    const read = super.entryAt(index);
    return read && this.#readings.entryFor(read, this.#keep);
  }
}

function isSame(one: Entry, other: Entry): boolean {
  const { term, kind, data } = other;
  if (one.term !== term || one.kind !== kind || one.data.length !== data.length) return false;
  return one.data.every((byte, at) => byte === data[at]);
}
