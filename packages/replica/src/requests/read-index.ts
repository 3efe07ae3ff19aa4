/**
 * Asks the local core, as the leader, up to which index a reader must have applied the log
 * (ReadIndex, thesis §6.4).
 */

import type { Effects, Index, NodeId } from "@holdfast/raft";
import type { Core } from "../turn/core.ts";
import type { ReadRequest } from "../wire/read-packets.ts";

/** Called once: with the index, or with 0 if this node can't confirm the read. */
type Answer = (index: Index) => void;

export class ReadIndex {
  readonly #core: Core;
  readonly #pending = new Map<number, Answer>();
  #lastId = 0;

  constructor(core: Core) {
    this.#core = core;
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
    for (const { id, index } of reads) this.#end(id, index);
    for (const id of failedReads) this.#end(id, 0);
  }

  #end(id: number, index: Index): void {
    const answer = this.#pending.get(id);
    this.#pending.delete(id);
    answer?.(index);
  }
}
