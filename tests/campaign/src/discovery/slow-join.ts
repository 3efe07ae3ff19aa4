/**
 * A replica starts while another one gets its snapshot (fault:scaling). Replicas that start
 * together don't test this: all of them could be admitted before any transfer begins.
 */

import type { Fleet } from "./fleet.ts";
import type { Instance } from "./instance.ts";
import type { Operator } from "./operator.ts";

/** Enough for a transfer that outlasts several rounds of the survey. */
const KEYS = 40;
const CHUNK_MS = 400;
const POLL_MS = 250;
/** With default options the log has all entries, so no transfer ever begins. */
const BEGIN_MS = 10_000;
const OVERLAP_MS = 8000;

export async function joinAmidTransfer(operator: Operator): Promise<void> {
  const { fleet } = operator;
  const { clock } = fleet.site;
  for (let count = 0; count < KEYS; count++) operator.put();
  await clock.sleep(1000);
  await Promise.allSettled(fleet.all.map(({ pod }) => pod.parts?.member.replica.snapshot()));
  const { network } = addReplica(fleet).pod;
  network.chunkMs = CHUNK_MS;
  for (let ms = 0; ms < BEGIN_MS && !isTransferring(fleet); ms += POLL_MS)
    await clock.sleep(POLL_MS);
  addReplica(fleet);
  await clock.sleep(OVERLAP_MS);
  network.chunkMs = 0;
}

function addReplica(fleet: Fleet): Instance {
  let index = 0;
  while (fleet.wanted.has(index)) index++;
  fleet.wanted.add(index);
  return fleet.start(index);
}

function isTransferring({ leader }: Fleet): boolean {
  const peers = leader?.pod.parts?.member.replica.status().peers ?? [];
  // For a while, the leader also has a snapshot ready for ids that have left the configuration.
  return peers.some(({ flow, heardMsAgo }) => flow === "snapshot" && heardMsAgo < CHUNK_MS);
}
