/**
 * Asks the local core, as the leader, up to which index a reader must have applied the log
 * (ReadIndex, thesis §6.4).
 */

import { type Effects, type Index, type NodeId, votersOf } from "@holdfast/raft";
import type { Disk } from "../ports.ts";
import type { Core } from "../turn/core.ts";
import type { ReadRequest } from "../wire/read-packets.ts";

/** Called once: with the index, or with 0 if this node can't confirm the read. */
type Answer = (index: Index) => void;

export class ReadIndex {
  readonly #core: Core;
  readonly #disk: Pick<Disk, "checkLock">;
  readonly #pending = new Map<number, Answer>();
  #lastId = 0;

  constructor(core: Core, disk: Pick<Disk, "checkLock">) {
    this.#core = core;
    this.#disk = disk;
  }

  get pending(): number {
    return this.#pending.size;
  }

  request(answer: Answer, from?: NodeId): void {
    const id = ++this.#lastId;
    this.#pending.set(id, answer);
    this.#core.step({ kind: "read", id, from });
  }

  /** Another node asks, for reads that began before it last took this node for its leader. */
  take({ from, to, id }: ReadRequest): void {
    this.request((index) => {
      this.#core.send({ kind: "read-response", from: to, to: from, id, index });
    }, from);
  }

  /** The core has confirmed some reads, and can't confirm others. */
  ended({ reads, failedReads }: Pick<Effects, "reads" | "failedReads">): void {
    if (reads.length > 0 && !this.#isCurrent()) return;
    for (const { id, index } of reads) this.#end(id, index);
    for (const id of failedReads) this.#end(id, 0);
  }

  /**
   * The only voter asks no other node, so only its disk shows that another process has taken its
   * place. Then the node stops, which ends the reads.
   */
  #isCurrent(): boolean {
    try {
      if (votersOf(this.#core.raft.log.members).length === 1) this.#disk.checkLock?.();
      return true;
    } catch (error) {
      this.#core.diskFailed("confirming a read", error);
      return false;
    }
  }

  #end(id: number, index: Index): void {
    const answer = this.#pending.get(id);
    this.#pending.delete(id);
    answer?.(index);
  }
}
