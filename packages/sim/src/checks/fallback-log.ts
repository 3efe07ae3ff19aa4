/**
 * Checks that the disk keeps the log after the older of two snapshots (space-5). The files at the
 * end of a run rarely show a mistake, because a node removes a snapshot that has lost its log.
 */

import type { Index, Write } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { DurableLog } from "./durable-log.ts";

/** Follows one process of a node that keeps at least two snapshots. */
export class FallbackLog {
  /** The last two snapshots that the process has taken, oldest first. */
  #taken: readonly Index[] = [];
  /** A snapshot from the leader replaces the log before it. */
  #installed: Index = 0;

  writing({ snapshot }: Write): void {
    if (snapshot !== undefined) this.#installed = snapshot.index;
  }

  snapshotTaken(index: Index): void {
    this.#taken = [...this.#taken.slice(-1), index];
  }

  check(
    { snapshotIndex, startIndex }: Pick<DurableLog, "snapshotIndex" | "startIndex">,
    isExcused: () => boolean,
  ): void {
    const [older = 0, newer] = this.#taken;
    // A third snapshot is durable, and makes the oldest one unnecessary, before it is reported.
    if (snapshotIndex !== newer) return;
    const isKept = startIndex <= Math.max(older, this.#installed);
    assert(isKept || isExcused(), "durable: the older snapshot is useless");
  }
}
