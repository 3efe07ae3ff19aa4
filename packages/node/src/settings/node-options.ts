/** The options of `openNode`, and the table of all options of nodes, members and servers. */

import { MEMBER_OPTIONS, type NumberOption } from "@holdfast/member";
import { DEFAULTS, type NodeId, type RaftConfig, type RaftEvent } from "@holdfast/raft";
import type { ReplicaOptions } from "@holdfast/replica";
import { REPLICA_DEFAULTS } from "@holdfast/replica";
import type { Logger } from "../basics/logger.ts";
import type { NetworkReport } from "../network/report.ts";
import type { AccessOptions } from "./access.ts";

/** Like `Partial`, but a field may also be undefined under `exactOptionalPropertyTypes`. */
export type Optional<T> = { [Name in keyof T]?: T[Name] | undefined };

/** Timeouts in milliseconds. See `RaftConfig` for their meaning and defaults. */
export type TimingOptions = Optional<
  Pick<
    RaftConfig,
    | "electionTimeoutMs"
    | "electionTimeoutMaxMs"
    | "heartbeatMs"
    | "retransmitMs"
    | "coalesceMs"
    | "commitIndexDelayMs"
  >
> & {
  /**
   * When a node hasn't been heard for this long, one with the same id and an empty directory may
   * take its place. Default 60,000.
   */
  readonly replaceAfterMs?: number | undefined;
  /**
   * Pause between two background checks of the node's files, in ms. A check reads about 1 MiB per
   * second. Default 60,000; 0 turns them off.
   */
  readonly scrubEveryMs?: number | undefined;
};

/** Limits in bytes or messages. See `RaftConfig` for their meaning and defaults. */
export type LimitOptions = Optional<
  Pick<
    RaftConfig,
    "commandBytesMax" | "uncommittedBytesMax" | "messageBytesMax" | "windowMessages" | "windowBytes"
  >
> & {
  /** Maximum pending calls of `propose`. Default 10,000. */
  readonly proposalsMax?: number | undefined;
};

/** When to take snapshots, and how much of the log to keep. */
export interface SnapshotPolicyOptions {
  /**
   * Applied entries between automatic snapshots. Default 10,000; 0 turns them off. The nodes of a
   * cluster take turns, so the first interval may be shorter. A state of more than 1 MiB skips its
   * turns until the entries since its last snapshot have as many bytes.
   */
  readonly everyEntries?: number | undefined;
  /**
   * Bytes of applied entries between automatic snapshots, if that is sooner. Default 64 MiB; 0
   * turns them off. A larger state of more than 1 MiB waits for as many bytes as it has, or until
   * the entries take a quarter of the memory.
   */
  readonly everyBytes?: number | undefined;
  /**
   * Snapshots kept on disk, together with the log after the oldest of them. If the newest is
   * damaged, the node starts from the one before. Default 2. With 1 the log is shortest, but a node
   * with a damaged snapshot has to be replaced.
   */
  readonly kept?: number | undefined;
  /**
   * Entries before the newest snapshot that stay in the log, so that a follower that was briefly
   * away can catch up without a snapshot. Default 5,000.
   */
  readonly trailingEntries?: number | undefined;
  /** Maximum bytes of these entries. Default 64 MiB. */
  readonly trailingBytes?: number | undefined;
  /**
   * Maximum rate at which a snapshot is sent to another node, in bytes per second. Set it if the
   * network or the disks are too busy meanwhile, but well above the rate at which the log grows.
   * Default 0: no limit.
   */
  readonly bytesPerSecond?: number | undefined;
}

export interface NodeOptions<M> extends AccessOptions {
  /**
   * Number of this node, from 1 to 4095. It belongs to the directory. If that is lost, start the
   * node with an empty one and all of `peers`: it takes the place of the old one.
   */
  readonly id: NodeId;
  /**
   * Directory for the node's data. Created if it doesn't exist. Only one process can use it at a
   * time.
   */
  readonly dir: string;
  /** `host:port` to listen on for connections from other nodes. */
  readonly listen: string;
  /**
   * Address of each node in the cluster by id, including this one. Later the cluster knows its
   * members, and this only helps to find them.
   */
  readonly peers: Readonly<Record<NodeId, string>>;
  /** The state machine. Its commands and snapshots are bytes. */
  readonly machine: M;
  readonly timing?: TimingOptions | undefined;
  readonly limits?: LimitOptions | undefined;
  readonly snapshot?: SnapshotPolicyOptions | undefined;
  /**
   * A pino logger or any object with the same methods. Elections and snapshots are logged at level
   * `info`. By default, warnings and errors go to standard error.
   */
  readonly log?: Logger | undefined;
  /** Called for each protocol event. Must not throw. */
  readonly observe?: ((event: RaftEvent) => void) | undefined;
  /** Called for each network event. Must not throw. */
  readonly report?: ((report: NetworkReport) => void) | undefined;
  /**
   * Called once if the node stops because of an error. Check `error.code`, and `close` the node.
   */
  readonly onFailure?: ((error: Error) => void) | undefined;
  /**
   * File to append a trace of the node to. Best outside `dir`. Format:
   * docs/internals/trace-format.md.
   */
  readonly trace?: string | undefined;
  /** Closes the node when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a node, with those that only a member or `holdfast serve` sets. */
export interface InternalNodeOptions<M> extends NodeOptions<M> {
  /** See `ReplicaOptions.release`. `open` sets it. */
  readonly release?: Uint8Array | undefined;
  /** See `ReplicaOptions.foundingMark`. */
  readonly foundingMark?: number | undefined;
}

/** The functions that take options. */
export type Taker = "openNode" | "open" | "openServer" | "serve";

export interface Option extends NumberOption {
  readonly of: readonly Taker[];
  /** It is an object of numbers. */
  readonly fields?: Readonly<Record<string, Field>>;
}

/** Sets an option of the replica or else of the core, which then has the default and checks it. */
export interface Field extends NumberOption {
  readonly replica?: keyof ReplicaOptions<unknown>;
  /** Default: the name of the field. */
  readonly core?: keyof RaftConfig;
}

const HOUR_MS = 3_600_000;
const NODE: Option = { of: ["openNode", "openServer"] };
const NODE_AND_MEMBER: Option = { of: ["openNode", "open", "openServer"] };
const MEMBER: Option = { of: ["open", "openServer"] };
const SERVER: Option = { of: ["openServer", "serve"] };

const TIMING: Record<keyof TimingOptions, Field> = {
  electionTimeoutMs: {
    default: DEFAULTS.electionTimeoutMs,
    flag: {
      name: "election-timeout-ms",
      help: "Minimum time without a leader before an election",
      min: 10,
      max: HOUR_MS,
    },
  },
  electionTimeoutMaxMs: {
    flag: {
      name: "election-timeout-max-ms",
      help: "Maximum of that time; each wait is random (default: twice the minimum)",
      rangeFor: (ms) => ({ fallback: 2 * ms, min: ms + 1, max: 2 * HOUR_MS }),
    },
  },
  heartbeatMs: {
    flag: {
      name: "heartbeat-ms",
      help: "Interval between heartbeats of the leader (default: a tenth of the election timeout)",
      rangeFor: (ms) => ({ fallback: Math.floor(ms / 10), min: 1, max: ms - 1 }),
    },
  },
  retransmitMs: {},
  coalesceMs: {},
  commitIndexDelayMs: {},
  replaceAfterMs: {
    replica: "replaceAfterMs",
    min: 1,
    default: REPLICA_DEFAULTS.replaceAfterMs,
    flag: {
      name: "replace-after-ms",
      help: "Silence after which an empty directory may take the place of a member",
      isBesideEtcd: true,
    },
  },
  scrubEveryMs: { replica: "scrubEveryMs", min: 0 },
};

const LIMITS: Record<keyof LimitOptions, Field> = {
  commandBytesMax: {},
  uncommittedBytesMax: {},
  messageBytesMax: {},
  windowMessages: {},
  windowBytes: {},
  proposalsMax: { replica: "proposalsMax", min: 1 },
};

const SNAPSHOT: Record<keyof SnapshotPolicyOptions, Field> = {
  everyEntries: {
    replica: "snapshotEveryEntries",
    min: 0,
    default: REPLICA_DEFAULTS.snapshotEveryEntries,
    flag: {
      name: "snapshot-entries",
      help: "Entries between snapshots; with 0, only the size of the log counts",
    },
  },
  everyBytes: { replica: "snapshotEveryBytes", min: 0 },
  trailingEntries: { min: 0 },
  trailingBytes: { min: 0 },
  kept: { replica: "snapshotsKept", min: 1 },
  bytesPerSecond: { core: "snapshotBytesPerSecond", min: 0 },
};

/** Any other name is rejected, so that a misspelled one isn't ignored. */
export const OPTIONS: Readonly<Record<string, Option>> = {
  dir: NODE_AND_MEMBER,
  id: NODE_AND_MEMBER,
  members: { of: ["open"] },
  discover: MEMBER,
  listen: { of: [...NODE_AND_MEMBER.of, "serve"] },
  peers: NODE,
  machine: NODE_AND_MEMBER,
  release: NODE,
  foundingMark: NODE,
  secret: NODE_AND_MEMBER,
  tls: NODE_AND_MEMBER,
  timing: { ...NODE_AND_MEMBER, fields: TIMING },
  limits: { ...NODE_AND_MEMBER, fields: LIMITS },
  snapshot: { ...NODE_AND_MEMBER, fields: SNAPSHOT },
  log: NODE_AND_MEMBER,
  observe: NODE,
  report: NODE,
  onFailure: NODE_AND_MEMBER,
  trace: NODE_AND_MEMBER,
  signal: NODE,
  ...Object.fromEntries(
    Object.entries(MEMBER_OPTIONS).map(([name, option]) => [name, { ...MEMBER, ...option }]),
  ),
  backup: MEMBER,
  client: { of: ["openServer"] },
  clientNames: SERVER,
  requestTimeoutMs: {
    ...SERVER,
    rule: { text: "a time in ms", allows: (ms) => typeof ms === "number" && ms >= 0 },
    default: 5000,
    flag: {
      name: "request-timeout-ms",
      help: "Time limit for a client's request",
      min: 1,
      max: HOUR_MS,
      isBesideEtcd: true,
    },
  },
  advertise: SERVER,
  clientTls: SERVER,
  etcd: SERVER,
} satisfies Record<keyof InternalNodeOptions<unknown>, Option> & Record<string, Option>;
