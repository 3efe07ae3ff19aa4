/** Everything in a plan except its faults: the cluster, its environment, and its clients. */

import type { NodeId, RaftConfig } from "@holdfast/raft";
import type { ClockSkew, Weather } from "@holdfast/virtual";

/** Options of the core and the replica that plans set. */
export type Knobs = Partial<Omit<RaftConfig, "id" | "members">> & ReplicaKnobs;

/**
 * The fields of `ReplicaOptions` that plans set. They are spelled out, because the other fields
 * would let programs reach the replica's disk, network and core.
 */
interface ReplicaKnobs {
  /** Size at which the log continues in a new file, in bytes. */
  readonly segmentBytes?: number;
  /** Whether the log allocates disk space ahead of time. */
  readonly preallocate?: boolean;
  /** Size of the chunks in which snapshots are sent, in bytes. */
  readonly snapshotChunkBytes?: number;
  /** Applied entries between automatic snapshots, or 0 to turn this trigger off. */
  readonly snapshotEveryEntries?: number;
  /** Bytes of applied entries between automatic snapshots, or 0 to turn this trigger off. */
  readonly snapshotEveryBytes?: number;
  /** Number of snapshots that are kept on disk. */
  readonly snapshotsKept?: number;
  /** Memory for the newest entries of the log, in bytes. */
  readonly logMemoryBytes?: number;
  /** Pause between two background checks of all files, in ms, or 0 for no checks. */
  readonly scrubEveryMs?: number;
  /** Time that the state machine may run before other work gets a turn, in ms. */
  readonly applySliceMs?: number;
  /** Maximum number of commands whose outcome isn't known yet, and of pending reads. */
  readonly proposalsMax?: number;
}

export interface DiskTiming {
  /** Duration of a sync, in ms; `syncJitterMs` is the maximum that is added at random. */
  readonly syncMs: number;
  readonly syncJitterMs: number;
  /** Duration of all other operations except `write`, in ms. Default 0. */
  readonly otherMs?: number;
  /** After a failed sync, readers see the new bytes (`keeps`, like ext4) or the old ones. */
  readonly afterFailedSync: "keeps" | "reverts";
  /** Each disk has the size that the guide plans for the data. By default, disks have no limit. */
  readonly isSized?: boolean;
}

/** What clients do. */
export interface Load {
  readonly clients: number;
  readonly keys: number;
  /** Mean pause of a client between two operations, in ms. */
  readonly thinkMs: number;
  /** A client gives up after this time, and the outcome is unknown. */
  readonly timeoutMs: number;
  /** Operations of 1000 that only read. */
  readonly reads: number;
  /** Reads of 1000 that add no entry to the log (thesis §6.4). Default 0. */
  readonly readIndex?: number;
  /** Size to which commands are padded. */
  readonly valueBytes: number;
}

/** The permanent state of a node outside the core. */
export type LastingFault = "down" | "cut" | "deaf" | "mute" | "paused" | "hung-disk" | "dead-disk";

/** The second phase: the core is healed, and all other nodes stay broken. */
export interface Healing {
  /** A majority of the nodes. */
  readonly core: readonly NodeId[];
  /** What happens to each node outside the core. */
  readonly others: Readonly<Record<NodeId, LastingFault>>;
  /**
   * After the core has caught up, no leader may change for this many longest election timeouts.
   * 0 turns the check off.
   */
  readonly calmTimeouts: number;
  /** Clients continue until the core has caught up. By default they stop first. */
  readonly underLoad?: boolean;
}

export interface Settings {
  /** Source of all randomness during the run: delays, losses, torn sectors, commands. */
  readonly seed: string;
  /** The recipe that its faults follow, if any. Only for people. */
  readonly recipe?: string;
  readonly nodes: number;
  /**
   * The ids of the nodes in the cluster, by place: any numbers, in any order. Everything else in a
   * plan refers to nodes by place, from 1 on. By default, id and place are the same.
   */
  readonly ids?: readonly NodeId[];
  /** The nodes found their cluster during the run. By default it is founded before. */
  readonly founds?: boolean;
  /** Length of the first phase, in ms. All faults are in it, and no progress is demanded. */
  readonly safetyMs: number;
  readonly knobs: Knobs;
  /** Options of single nodes, by place. They override `knobs`. */
  readonly nodeKnobs: Readonly<Record<NodeId, Knobs>>;
  readonly weather: Weather;
  /** `raw`: each packet by itself; `connections`: in order, until one breaks. Default `raw`. */
  readonly carrying?: "raw" | "connections";
  /** Events of equal time run in random order. By default they run in the order of scheduling. */
  readonly shuffled?: boolean;
  /** Delay, in ms, until a process that stopped by itself is started again. Default 1000. */
  readonly supervisorMs?: number;
  /**
   * Mean time, in ms, that one command in sixteen takes to apply in the first phase. By default
   * commands take no time.
   */
  readonly slowApplyMs?: number;
  /**
   * `frozen`: commands go on while a snapshot of the state machine is read. `durable`: the machine
   * keeps its state itself, over crashes. Default: neither.
   */
  readonly machine?: "frozen" | "durable";
  readonly disks: DiskTiming;
  /** By place. */
  readonly clocks: readonly ClockSkew[];
  /** Odds of `maybe` points, of 1000. Points that are left out are off. */
  readonly maybe: Readonly<Record<string, number>>;
  readonly load: Load;
  readonly healing: Healing;
}
