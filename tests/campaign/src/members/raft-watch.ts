/**
 * Applies Raft's checkers to whole members: the properties of Fig. 3, that no message promises what
 * isn't on disk, and that a restart finds everything that was durable.
 *
 * A run may have several clusters, and a member may change its id or its cluster. So both are read
 * from the identity in the member's directory.
 */

import { ClusterInvariants } from "@holdfast/explorer";
import { InvariantError, type NodeId, type Raft, type RaftEvent } from "@holdfast/raft";
import type { Founding } from "@holdfast/replica";
import {
  decodeIdentity,
  foundingMembers,
  IDENTITY_NAME,
  isMessage,
  type Probe,
} from "@holdfast/replica";
import { DurableLog, LACKS_SNAPSHOT } from "@holdfast/sim";
import type { SimDisk } from "@holdfast/virtual";

/** Options for the replica of one process. */
export interface RaftHooks {
  readonly probe: Probe;
  readonly observe: (event: RaftEvent) => void;
}

interface Cluster {
  readonly invariants: ClusterInvariants;
  /** The last process with each id. Its disk still counts after the process has ended. */
  readonly members: Map<NodeId, Watched>;
}

interface Watched {
  readonly cluster: Cluster;
  readonly raft: Raft;
  readonly disk: SimDisk;
  readonly durable: DurableLog;
}

export class RaftWatch {
  readonly #clusters = new Map<number, Cluster>();
  readonly #mayLackSnapshot: (() => boolean) | undefined;

  /** `mayLackSnapshot` is asked when a start has used an older snapshot than the newest. */
  constructor(mayLackSnapshot?: () => boolean) {
    this.#mayLackSnapshot = mayLackSnapshot;
  }

  /** Call it for each process. A violation goes to `fail`, and the member doesn't notice it. */
  attach(disk: SimDisk, fail: (error: unknown) => void): RaftHooks {
    let core: Raft | undefined;
    let watched: Watched | undefined;
    const guard = (run: () => void): void => {
      try {
        if (disk.isAlive) run();
      } catch (error) {
        fail(error);
      }
    };
    const enter = (): void => {
      watched ??= core && this.#enter(disk, core);
    };
    const check = (look: (own: Watched) => void): void => guard(() => watched && look(watched));
    const probe: Probe = {
      opened: (raft) => {
        core = raft;
        guard(enter);
      },
      stepped: ({ kind }) => {
        if (kind === "founded") guard(enter);
      },
      sending: (packet) =>
        check(({ cluster, durable }) => {
          if (!isMessage(packet)) return;
          const to = cluster.members.get(packet.to);
          cluster.invariants.left(packet, durable, to?.disk.isAlive ? to.raft : undefined);
        }),
      applied: (entry) =>
        check(({ cluster, raft }) => {
          const disks = Array.from(cluster.members.values(), ({ durable }) => durable);
          cluster.invariants.applied(entry, raft.term, disks);
        }),
    };
    const observe = (event: RaftEvent): void =>
      check(({ cluster, raft }) => cluster.invariants.happened(raft, event));
    return { probe, observe };
  }

  /** Returns undefined until the member knows its cluster. */
  #enter(disk: SimDisk, raft: Raft): Watched | undefined {
    const identity = decodeIdentity(IDENTITY_NAME, disk.bytesOf(IDENTITY_NAME));
    const { id } = raft.config;
    if (identity.founding === undefined) return undefined;
    const cluster = this.#clusterOf(identity.founding);
    const missing = cluster.members.get(id)?.durable.missingIn(raft);
    if (missing !== undefined && !(missing === LACKS_SNAPSHOT && this.#mayLackSnapshot?.())) {
      throw new InvariantError(missing);
    }
    const watched = { cluster, raft, disk, durable: new DurableLog(disk, identity.number) };
    cluster.members.set(id, watched);
    return watched;
  }

  #clusterOf(founding: Founding): Cluster {
    const known = this.#clusters.get(founding.clusterId);
    if (known !== undefined) return known;
    const members = new Map<NodeId, Watched>();
    const placeOf = (id: NodeId): number => [...members.keys()].indexOf(id) + 1;
    const invariants = new ClusterInvariants([], foundingMembers(founding), placeOf);
    const cluster = { invariants, members };
    this.#clusters.set(founding.clusterId, cluster);
    return cluster;
  }
}
