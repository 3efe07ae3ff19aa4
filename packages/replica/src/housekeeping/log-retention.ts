/**
 * Decides how much of the log before the newest snapshot is kept (§7). Memory and disk keep it for
 * different reasons, so they keep different parts.
 *
 * The disk keeps the log after the oldest kept snapshot, in case the newer ones get damaged
 * (space-5). Only a start reads that log, so the core doesn't need it. The core keeps its trailing
 * entries, and on a leader what a peer still lacks (space-6).
 *
 * The core knows only one start of the log, and its writes would cut the disk there. So all writes
 * pass through here, and the disk gets compactions of its own.
 */

import type { Index, Raft, Write } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Moment } from "../basics/machine.ts";
import { type OpenStore, writeOf } from "../store/open-store.ts";
import type { Core } from "../turn/core.ts";

type Peer = Extract<Raft["role"], { kind: "leader" }>["peers"][number];

/** A peer that lacks more than this of what the newest snapshot covers gets the snapshot. */
const PEER_BYTES_MAX = 64 << 20;
/** Adding up the sizes of more entries would block the event loop. */
const PEER_ENTRIES_MAX = 500_000;

export class LogRetention {
  readonly #core: Pick<Core, "raft" | "step" | "diskFailed">;
  readonly #store: Pick<OpenStore, "wal" | "snapshots">;
  /** The snapshot before which the core keeps entries for a peer; 0 if it keeps none. */
  #heldBefore: Index = 0;

  constructor(
    core: Pick<Core, "raft" | "step" | "diskFailed">,
    store: Pick<OpenStore, "wal" | "snapshots">,
  ) {
    this.#core = core;
    this.#store = store;
  }

  /** The log on disk begins after this index, once the pending compactions are written. */
  get startIndex(): Index {
    const { wal, snapshots } = this.#store;
    const neededAfter = Math.max(snapshots.logNeededAfter, wal.acceptedStart);
    return Math.min(this.#core.raft.log.startIndex, neededAfter);
  }

  /** Lets the core drop entries, because the snapshot at `index` is durable and applied. */
  snapshotTaken({ index, time }: Moment): void {
    assert(index <= this.#core.raft.applied, "retention: the snapshot isn't applied yet");
    const neededAfter = this.#neededByPeers(index);
    if (index >= this.#heldBefore) this.#heldBefore = neededAfter < index ? index : 0;
    this.#core.step({ kind: "snapshot-taken", time, index, neededAfter });
  }

  /** Passes a write of the core to the log, without a compaction that goes too far for the disk. */
  append(write: Write): Promise<void> {
    const { wal, snapshots } = this.#store;
    const goesTooFar = write.compactTo > 0 && write.compactTo > snapshots.logNeededAfter;
    return wal.append(goesTooFar ? { ...write, compactTo: 0, compactTerm: 0 } : write);
  }

  /**
   * Called in each upkeep of the driver, so it only compares a few numbers. `hasAllWrites` says
   * that `append` has had every write of the core, so that a compaction can't overtake one.
   */
  check(hasAllWrites: boolean): void {
    const { startIndex } = this;
    if (hasAllWrites && startIndex > this.#store.wal.acceptedStart) this.#compactDisk(startIndex);
    const index = this.#heldBefore;
    if (index === 0 || this.#peersLacking(index, this.#core.raft.log.startIndex).length > 0) return;
    this.#heldBefore = 0;
    const { snapshot } = this.#core.raft;
    if (snapshot?.index === index) this.snapshotTaken(snapshot);
  }

  /** `index` is where the core's log begins, or that of a snapshot. */
  #compactDisk(index: Index): void {
    const { wal, snapshots } = this.#store;
    const covered = this.#core.raft.snapshot?.index ?? 0;
    assert(index <= covered, "retention: drops entries that no snapshot covers");
    const snapshot = snapshots.stored.find(({ meta }) => meta.index === index);
    const compactTerm = snapshot?.meta.term ?? this.#core.raft.log.termAt(index);
    wal.append(writeOf({ compactTo: index, compactTerm })).catch((error: unknown) => {
      this.#core.diskFailed("writing the log", error);
    });
  }

  /** The peers need the log after this index. The core never keeps more for them than the disk. */
  #neededByPeers(index: Index): Index {
    const { log } = this.#core.raft;
    const onDisk = Math.max(this.#store.snapshots.logNeededAfter, log.startIndex);
    const neededFrom = (start: Index): Index =>
      Math.max(start, Math.min(index, ...this.#peersLacking(index, start).map(knownToHave)));
    const entries = Math.min(index - neededFrom(onDisk), PEER_ENTRIES_MAX);
    return neededFrom(log.startOfTail(index, entries, PEER_BYTES_MAX));
  }

  /** The peers that lack entries up to `index`, and for which the log after `start` may suffice. */
  #peersLacking(index: Index, start: Index): readonly Peer[] {
    const { role } = this.#core.raft;
    if (role.kind !== "leader") return [];
    return role.peers.filter((peer) => knownToHave(peer) < index && mayHave(peer) >= start);
  }
}

/** A peer that is receiving a snapshot continues from there. */
function knownToHave({ outgoing, match }: Peer): Index {
  return outgoing?.meta.index ?? match;
}

/** Until a peer has answered a new leader, it may have much more than its `match`. */
function mayHave({ outgoing, next }: Peer): Index {
  return outgoing?.meta.index ?? next - 1;
}
