/** A leader of version 0.3 knows no priorities, so a preferred member asks it to hand over. */

import { NO_NODE } from "@holdfast/raft";
import { type CoreStatus, numberOf } from "@holdfast/replica/internal";
import { PRIORITY_DEFAULT } from "../basics/settings.ts";
import { partOf } from "../membership/member-changes.ts";
import type { Exchange, ExchangeParts } from "../peers/exchange.ts";
import type { Fitness } from "../peers/fitness.ts";

/** Such a leader doesn't count setbacks, and a member that crashes forgets its own. */
const WAIT_FACTOR = 3;

export class OldLeader {
  readonly #parts: ExchangeParts;
  readonly #exchange: Exchange;
  readonly #fitness: Fitness;
  #waitMs: number;
  #term = 0;
  #dueAt = 0;

  constructor(parts: ExchangeParts, exchange: Exchange, fitness: Fitness, stableMs: number) {
    this.#parts = parts;
    this.#exchange = exchange;
    this.#fitness = fitness;
    this.#waitMs = WAIT_FACTOR * stableMs;
  }

  look(status: CoreStatus, now: number): void {
    if (status.term !== this.#term) this.#dueAt = 0;
    this.#term = status.term;
    if (this.#dueAt === 0 || !this.#isReady(status)) this.#dueAt = now + this.#waitMs;
    else if (now >= this.#dueAt) void this.#ask(status);
  }

  #isReady({ id, leader }: CoreStatus): boolean {
    const { replica, priorities } = this.#parts;
    const isBelow = priorities.own.priority > PRIORITY_DEFAULT && leader !== NO_NODE;
    if (!isBelow || priorities.of(leader) !== PRIORITY_DEFAULT) return false;
    const { flaw, reaches } = this.#fitness.report();
    // It can't know whom the leader reaches.
    const reachesAll = reaches.length === replica.releases.size;
    return flaw === undefined && reachesAll && partOf(replica.members, id) === "voter";
  }

  async #ask({ id, leader }: CoreStatus): Promise<void> {
    this.#dueAt = this.#parts.clock.now() + 2 * this.#waitMs;
    if ((await this.#exchange.ask(leader)).isOld !== true) return;
    this.#waitMs *= 2;
    const change = { do: "lead", id: numberOf(id) };
    // The next attempt is due in any case.
    await this.#exchange.call(leader, { call: "change-members", change }).catch(() => {});
  }
}
