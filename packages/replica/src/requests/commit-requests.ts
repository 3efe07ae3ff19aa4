/**
 * Asks the leader for each commit index at once, while something on this node follows changes.
 * Otherwise it is sent with the next entries (docs/decisions/0007-message-pacing.md).
 */

import { leaderOf, NO_NODE, type Term } from "@holdfast/raft";
import type { MachineHooks } from "../machine/machine-hooks.ts";
import type { Core } from "../turn/core.ts";

export class CommitRequests {
  readonly #core: Core;
  readonly #machine: MachineHooks;
  /** Of the last request. */
  #term: Term = 0;
  #sentAt = 0;

  constructor(core: Core, machine: MachineHooks) {
    this.#core = core;
    this.#machine = machine;
  }

  /** Call it when entries arrive. A request lasts an election timeout. */
  renew(): void {
    const { raft } = this.#core;
    const { id, electionTimeoutMs } = raft.config;
    if (raft.term === this.#term && raft.now < this.#sentAt + electionTimeoutMs / 2) return;
    const leader = leaderOf(raft);
    if (leader === NO_NODE || leader === id || this.#machine.isWatched !== true) return;
    if (!this.#core.send({ kind: "forward-request", from: id, to: leader, commands: [] })) return;
    this.#term = raft.term;
    this.#sentAt = raft.now;
  }
}
