/** How a replica starts: from what is on its disk to a running node. */

import { createRaft, type Index } from "@holdfast/raft";
import { foundingMembers } from "./identity/founding.ts";
import { startMachine } from "./machine/start-machine.ts";
import { fillOptions, type ReplicaOptions } from "./options.ts";
import { sleep } from "./ports.ts";
import { Replica } from "./replica.ts";
import { Sessions } from "./sessions/sessions.ts";
import { closeStore, openStore } from "./store/open-store.ts";

/**
 * Opens the disk, restores the state machine from the newest snapshot, and starts to take part in
 * the cluster. In a new cluster it resolves at once, and the node takes part when all founders have
 * met: see `status().trouble`.
 *
 * Rejects with a typed error, and leaves nothing running, if the disk can't be trusted
 * (`STORE_GAP`, `WAL_DAMAGED`, `STORE_IDENTITY`, ...), the state machine can't be restored
 * (`MACHINE_FAILED`) or has kept the state of another log (`MACHINE_AHEAD`), or an option is
 * invalid (`RAFT_CONFIG`).
 */
export async function openReplica<R>(options: ReplicaOptions<R>): Promise<Replica<R>> {
  const filled = fillOptions(options);
  const {
    clock,
    config: { electionTimeoutMs },
  } = filled;
  const pauseWhenFull = (): Promise<void> => sleep(clock, electionTimeoutMs);
  const opened = await openStore(filled.disk, { ...filled, pauseWhenFull });
  const { store, restored, damage } = opened;
  try {
    const { nodeId: id, founding } = store.identity;
    const config = {
      ...filled.config,
      id,
      members: foundingMembers(founding),
      applyAfterSync: filled.config.applyAfterSync || filled.machine.position !== undefined,
    };
    const raft = createRaft(config, restored, filled.clock.now());
    const sessions = new Sessions<R>(filled.machine.results);
    const open = (index: Index) => store.snapshots.stream(index);
    const machineHas = await startMachine(filled.machine, sessions, raft, open);
    await store.identity.begin();
    return new Replica(filled, { store, raft, sessions, machineHas, damage });
  } catch (error) {
    await closeStore(store);
    throw error;
  }
}
