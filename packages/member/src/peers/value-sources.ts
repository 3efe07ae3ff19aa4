/** Asks the other members for values. That also works during the replay. */

import { CallError, JoinedSignal } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import type { PeerAccess } from "../administration.ts";
import { addressOf } from "../membership/membership.ts";
import { passOf } from "./client-guard.ts";
import type { ValueSources } from "./other-copies.ts";

/** For a new connection, and for a read of the other member's disk. */
const ANSWER_MS = 4000;

export function valueSourcesOf(replica: Replica<unknown>, peers?: PeerAccess): ValueSources {
  const ask: ValueSources["ask"] = async (id, values) => {
    if (peers === undefined) return undefined;
    const signal = new JoinedSignal();
    void replica.pause(ANSWER_MS, signal).then(() => signal.fire());
    // Always with the pass, because auth may have been enabled after the command that waits.
    const pass = passOf({ replica, hash: peers.hash });
    try {
      const request = { call: "values", values, to: id, pass, signal };
      const answer = await peers.call(addressOf(replica, id), request);
      return Array.isArray(answer) ? answer : undefined;
    } catch (error) {
      // A member of version 0.4 will never give a value, so it counts as one that has none.
      return error instanceof CallError && error.reason === "unknown-call" ? [] : undefined;
    } finally {
      signal.fire();
    }
  };
  return { replica, ask, others: () => othersOf(replica) };
}

/** First those that are connected. */
export function othersOf(replica: Replica<unknown>): readonly NodeId[] {
  const self = replica.coreStatus().id;
  return replica.members.nodes
    .flatMap(({ id }) => (id === self ? [] : id))
    .sort((a, b) => Number(replica.reaches(b)) - Number(replica.reaches(a)));
}
