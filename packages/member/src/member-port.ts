/** The port of a member: its replica, with both state machines on the log. */

import type { ClusterPort } from "@holdfast/cluster/internal";
import { JoinedSignal } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { MemberApplication } from "./application/member-application.ts";
import { Releases } from "./application/releases.ts";
import { Upkeep } from "./consistency/upkeep.ts";
import { MemberCalls, type MemberReplica } from "./member-calls.ts";
import type { ServedCluster } from "./peer-port/client-host.ts";
import { servedCluster } from "./served-cluster.ts";
import type { MemberMachine } from "./state/member-machine.ts";
import { MemberStore } from "./store/member-store.ts";

export interface MemberPort extends ClusterPort {
  readonly store: MemberStore;
  /** Answers a query from the copy of this member. Throws like `ask`. */
  peek(name: string, input: unknown): unknown;
  /** For the clients of this member. */
  readonly served: ServedCluster;
  /**
   * Makes all members take the state of this one. Rejects with `NotDone` or `Unknown`, and with
   * what `check` throws once this member has caught up.
   */
  adopt(source: NodeId, check?: () => void): Promise<void>;
  /** Like `adopt`, for a file in which this member has kept a replaced state or store. */
  adoptFile(file: string, check?: () => void): Promise<void>;
  /** Ends what the member does by itself. Call it before the replica is closed. */
  close(): Promise<void>;
}

/** `replica` runs `machine.combined`, with `machine.release`. `date` is the wall clock, in ms. */
export function memberPort(
  replica: MemberReplica,
  machine: MemberMachine,
  { clock, date }: { readonly clock: Clock; readonly date: () => number },
): MemberPort {
  const calls = new MemberCalls(replica, clock);
  if (machine.logLimit !== undefined) machine.logLimit.replica = replica;
  machine.quota.start(replica, (report) =>
    calls.propose(machine.storeCommand(report, machine.owner), {}),
  );
  const stopped = new JoinedSignal();
  const releases = new Releases(calls, machine, stopped);
  const upkeep = new Upkeep(calls, machine, releases, stopped);
  const { state, store } = machine.agreement.quarantine;
  const parts = { calls: new MemberCalls(replica, clock, state), machine, releases, stopped, date };
  const application = new MemberApplication(parts);
  const port = {
    application,
    store: new MemberStore(new MemberCalls(replica, clock, store), machine),
  };
  return {
    ...port,
    peek: (name, input) => calls.peek(() => machine.peek(name, input)),
    served: servedCluster(port, calls, machine),
    adoptFile: (file, check) => upkeep.repairs.adoptFile(file, check),
    adopt: (source, check) => upkeep.repairs.adopt(source, check),
    close: () => application.close().then(() => upkeep.close()),
  };
}
