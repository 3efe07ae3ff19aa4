/** The options of a replica, with their defaults and checks. */

import {
  ConfigError,
  makeConfig,
  type NodeId,
  type RaftConfig,
  type RaftEvent,
} from "@holdfast/raft";
import type { Machine } from "./basics/machine.ts";
import type { Neighborhood } from "./identity/neighborhood.ts";
import type { Restoring } from "./identity/restore-in-place.ts";
import type { MachineHooks } from "./machine/machine-hooks.ts";
import type { Clock, Disk, Network } from "./ports.ts";
import type { Probe } from "./probe.ts";
import type { Founding } from "./store/founding.ts";
import { SNAPSHOTS_KEPT } from "./store/snapshots/snapshot-store.ts";

/** What a member passes to `openReplica` along with the options. They aren't public. */
export interface ReplicaHooks {
  /**
   * Finds the other nodes. Then `config.members` has only this one, which founds nothing by itself,
   * and `addresses` isn't used.
   */
  readonly neighborhood?: Neighborhood | undefined;
  /** May restore a backup, in place of the founding of an empty cluster. */
  readonly restoring?: Restoring | undefined;
  /** Whether the leader may delay a command while its machine lags (overload-6). Default: no. */
  readonly isPaced?: ((command: Uint8Array) => boolean) | undefined;
  /** Whether the applied state has auth enabled (identity-18). Default: it never has. */
  readonly hasAuth?: (() => boolean) | undefined;
  /**
   * Whether this node begins the newest cluster format when it leads (formats-1). By default
   * only a machine with `position` and `results` does, which needs it (sessions-13). So the log of
   * a replica that is only studied has no entry for that.
   */
  readonly beginsFormat?: boolean;
  /**
   * Set for a node whose list has only itself, if it must then neither add a member nor start in a
   * larger cluster (identity-19).
   */
  readonly mustStayAlone?: boolean;
  /** While this returns true, the cluster doesn't begin the newest format (formats-4). */
  readonly holdsFormat?: () => boolean;
  /**
   * The bounds of the log time that a crash may cost a deadline (log-time-5). Default 500 to
   * 4500 ms. A virtual clock that skips a month needs Infinity.
   */
  readonly lostMs?: readonly [least: number, most: number];
}

export interface ReplicaOptions<R> {
  /**
   * `id` and `members` are those that people give to the nodes. Later the members are those in the
   * log, and a node that has replaced another has an id of its own.
   */
  readonly config: RaftConfig;
  /**
   * The founding record, if it is known beforehand. By default the nodes write it themselves, once
   * all of `config.members` have been started with empty directories.
   */
  readonly founding?: Founding;
  /**
   * @internal From 0 to 65535. An empty directory founds a cluster only with nodes that have the
   * same, and joins only one that was founded with it.
   */
  readonly foundingMark?: number | undefined;
  /**
   * Where the nodes in `config.members` can be reached, including this one, by id. Not needed if
   * the network knows it, or if the cluster does. Default: none.
   */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  readonly disk: Disk;
  readonly network: Network;
  readonly clock: Clock;
  readonly machine: Machine<R>;
  /**
   * What the program of this node can do, such as the commands that it knows: at most 32 KiB. The
   * other members get it when they connect, and find it in `releases`. Default: nothing.
   */
  readonly release?: Uint8Array;
  /**
   * Random integers from 0 to 2^32 - 1, different ones at each start. Used for timeouts, request
   * numbers and the ids of directory and cluster.
   */
  readonly random: () => number;
  /** Size at which the log continues in a new file, in bytes. Default 8 MiB. */
  readonly segmentBytes?: number;
  /** Allocate disk space for the log ahead of time. Default true. */
  readonly preallocate?: boolean;
  /** Size of the chunks in which snapshots are sent, in bytes. Default 256 KiB. */
  readonly snapshotChunkBytes?: number;
  /**
   * Applied entries between automatic snapshots. Default 10,000; 0 turns this trigger off. With a
   * state of more than 1 MiB, the entries since the last snapshot must also have as many bytes.
   */
  readonly snapshotEveryEntries?: number;
  /**
   * Bytes of applied entries between automatic snapshots. Default 64 MiB; 0 turns this trigger off.
   * A larger state of more than 1 MiB waits for as many bytes as it has.
   */
  readonly snapshotEveryBytes?: number;
  /**
   * Memory for the newest entries of the log. Older ones are read from the disk when they are
   * needed. Each entry counts with its size and 200 bytes more. Default 256 MiB.
   */
  readonly logMemoryBytes?: number;
  /**
   * Number of snapshots kept on disk, with the log after the oldest of them. If the newest is
   * damaged, the node starts from the one before. Default 2. With 1 the log is as short as
   * `trailingEntries` and `trailingBytes` allow, but a node whose snapshot is damaged can't start.
   */
  readonly snapshotsKept?: number;
  /**
   * Pause between two background checks of all files, in milliseconds. A check reads about 1 MiB
   * per second. Default 60,000; 0 turns them off.
   */
  readonly scrubEveryMs?: number;
  /**
   * How long the state machine may run before other work gets a turn, in milliseconds. A single
   * `apply` can take longer. If the other work takes longer, the machine gets as much time, up to
   * four times this. Default 5.
   */
  readonly applySliceMs?: number;
  /**
   * Maximum number of commands whose outcome isn't known yet, and of pending calls of `read`.
   * Further calls are rejected as `overloaded`. Default 10,000.
   */
  readonly proposalsMax?: number;
  /**
   * When the leader hasn't heard a member for this long, a node with its name and an empty
   * directory may replace it, in milliseconds. Before that the directory may only be the wrong one.
   * Default 60,000.
   */
  readonly replaceAfterMs?: number;
  /**
   * How long the start of an empty directory waits for the first answers of the other nodes, in
   * milliseconds. They show whether `peek` may present the first state. Default 0.
   */
  readonly firstAnswersMs?: number;
  /** @internal Called if the start waits for members that may know this node (identity-13). */
  readonly onListening?: (forMs: number) => void;
  /** Called synchronously with each event of the core. Must not throw. */
  readonly observe?: (event: RaftEvent) => void;
  /** Observes every input, write and packet: for traces and simulation. */
  readonly probe?: Probe;
  /** Called once if an error stops the replica; `error.code` says which. Not called for `close`. */
  readonly onFailure?: (error: Error) => void;
}

type Defaulted =
  | "addresses"
  | "segmentBytes"
  | "preallocate"
  | "snapshotChunkBytes"
  | "snapshotEveryEntries"
  | "snapshotEveryBytes"
  | "logMemoryBytes"
  | "snapshotsKept"
  | "scrubEveryMs"
  | "applySliceMs"
  | "proposalsMax"
  | "replaceAfterMs";

export const DEFAULTS: Required<Pick<ReplicaOptions<never>, Defaulted>> = {
  addresses: {},
  segmentBytes: 8 << 20,
  preallocate: true,
  snapshotChunkBytes: 256 << 10,
  snapshotEveryEntries: 10_000,
  snapshotEveryBytes: 64 << 20,
  logMemoryBytes: 256 << 20,
  snapshotsKept: SNAPSHOTS_KEPT,
  scrubEveryMs: 60_000,
  applySliceMs: 5,
  proposalsMax: 10_000,
  replaceAfterMs: 60_000,
};

/** A handshake has at most 64 KiB. */
export const RELEASE_BYTES_MAX: number = 32 << 10;

/** Options with all defaults filled in. */
export type FilledOptions<R> = ReplicaOptions<R> &
  ReplicaHooks &
  Required<Pick<ReplicaOptions<R>, Defaulted>> & { readonly machine: MachineHooks };

/** Throws `ConfigError` for an invalid option, before anything is opened. */
export function fillOptions<R>(options: ReplicaOptions<R>): FilledOptions<R> {
  const { config, ...others } = options;
  const beginsFormat = Boolean(others.machine.position && others.machine.results);
  const filled = { config: makeConfig(config), beginsFormat, ...DEFAULTS, ...others };
  const counts = [
    "segmentBytes",
    "snapshotChunkBytes",
    "logMemoryBytes",
    "snapshotsKept",
    "proposalsMax",
    "replaceAfterMs",
  ] as const;
  for (const field of counts) requireInteger(filled[field], 1, field);
  for (const field of ["snapshotEveryEntries", "snapshotEveryBytes", "scrubEveryMs"] as const) {
    requireInteger(filled[field], 0, field);
  }
  const { release } = filled;
  if (release !== undefined && release.length > RELEASE_BYTES_MAX) {
    throw new ConfigError("release", `must have at most 32 KiB, got ${release.length} bytes`);
  }
  if (!(filled.applySliceMs > 0)) {
    throw new ConfigError("applySliceMs", `must be more than 0, got ${filled.applySliceMs}`);
  }
  return filled;
}

function requireInteger(value: number, least: number, field: string): void {
  if (Number.isSafeInteger(value) && value >= least) return;
  throw new ConfigError(field, `must be a whole number, ${least} or more, got ${value}`);
}
