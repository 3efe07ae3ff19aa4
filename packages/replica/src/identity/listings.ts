/**
 * A node that isn't in a cluster yet can't tell by itself whether it only has to wait, or whether
 * an operator must act. So members add to their answers what their configuration has under its
 * number. That only chooses the words of `trouble`: no decision depends on it.
 */

import { type Index, NO_NODE, receiversOf } from "@holdfast/raft";
import { numberOf } from "../basics/node-id.ts";
import type { Core } from "../turn/core.ts";
import type { Hello } from "./hello.ts";
import { isOutside } from "./member-records.ts";
import type { Listing } from "./waits.ts";

export class Listings {
  readonly #core: Pick<Core, "raft" | "now">;
  /** The highest commit index that a leader has reported. */
  leaderCommit: Index = 0;
  /** What the newest configuration that any peer has spoken of says about this node. */
  #newest: Listing | undefined;

  constructor(core: Pick<Core, "raft" | "now">) {
    this.#core = core;
  }

  /** What peers have under this node's number. Undefined unless that is newer than its own log. */
  get own(): Listing["record"] | undefined {
    const { log, removedAt } = this.#core.raft;
    if (this.#newest === undefined || this.#newest.index <= log.membersIndex) return undefined;
    const { record, index } = this.#newest;
    return record === "own" && removedAt > index ? undefined : record;
  }

  /** A member has answered this node. */
  told(listing: Listing): void {
    if (listing.index >= (this.#newest?.index ?? 0)) this.#newest = listing;
  }

  /** What to answer to the sender of this hello. */
  of(hello: Hello): Listing {
    const index = this.#core.raft.log.membersIndex;
    return { record: this.#recordOf(hello), index, isCurrent: this.#isCurrent };
  }

  #recordOf({ from, founding }: Hello): Listing["record"] {
    const { members } = this.#core.raft.log;
    const namesakes = receiversOf(members).filter((id) => numberOf(id) === numberOf(from));
    // An empty directory calls under its bare number, which is also the id of a founder.
    if (founding !== undefined && namesakes.includes(from)) return "own";
    const isVacant = members.nodes.some(
      ({ id, storeId }) => storeId === 0 && namesakes.includes(id),
    );
    if (isVacant) return "vacant";
    return namesakes.length > 0 ? "other" : "none";
  }

  get #isCurrent(): boolean {
    const { raft } = this.#core;
    const { role, log, config } = raft;
    if (role.kind !== "follower") return role.kind === "leader";
    const isLed =
      role.leader !== NO_NODE && this.#core.now() - role.heardAt <= config.electionTimeoutMs;
    return isLed && !isOutside(raft) && log.lastIndex >= this.leaderCommit;
  }
}
