/** Tells a leader that was elected after a timeout from one that its predecessor has chosen. */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { VirtualClock } from "@holdfast/virtual";
import type { Machine } from "./testbed.ts";

const POLL_MS = 100;

/** Resolves with the next leader, or with undefined if `leader` has handed over to it. */
export async function electedAfter(
  leader: Machine,
  others: readonly Machine[],
  clock: VirtualClock,
): Promise<Machine | undefined> {
  const replica = leader.caller()?.member?.replica;
  assert(replica !== undefined, "minority: the leader is down");
  const chosen = new Set<NodeId | undefined>();
  const request = replica.request.bind(replica);
  replica.request = (wanted) => {
    if (wanted.kind === "transfer") chosen.add(wanted.to);
    return request(wanted);
  };
  for (; ; await clock.sleep(POLL_MS)) {
    for (const machine of others) {
      const status = machine.caller()?.member?.replica.coreStatus();
      if (status?.role === "leader") return chosen.has(status.id) ? undefined : machine;
    }
  }
}
