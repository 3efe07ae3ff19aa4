/** What the log says when a holder loses its lease without having given it up. */

import { isPlainLease, isTermLease } from "../keyspace/keys.ts";
import { shown } from "../known-options.ts";

export type LossCause = "paused" | "unconfirmed" | "deleted";

const CAUSES: Readonly<Record<LossCause, string>> = {
  paused:
    "this process was blocked or paused for too long to renew it: " +
    "move long work off the event loop, or raise ttlMs",
  unconfirmed:
    "the cluster hasn't confirmed a renewal in time: " +
    "check the network and holdfast status, or raise ttlMs",
  deleted:
    "its key was deleted or its lease was revoked: " +
    "unless an operator has done that, look for an etcd client that deletes such keys",
};

/** The predicate of a sentence about the process. */
export function lossText(name: string, id: bigint, cause: LossCause): string {
  const why = `because ${CAUSES[cause]}`;
  if (isPlainLease(name)) return `has lost the lease ${shown(name)} and its keys, ${why}`;
  if (isTermLease(id)) return `has stopped leading ${shown(name)}. It has lost its lease, ${why}`;
  return `has lost its lease on ${shown(name)}, ${why}. Another holder may overlap with it`;
}
