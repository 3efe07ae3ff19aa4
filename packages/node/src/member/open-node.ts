/** Opens one node of a cluster on a real directory, TCP and the system clock. */

import { randomInt } from "node:crypto";
import { Meetings } from "@holdfast/member";
import type { RaftConfig, RaftEvent } from "@holdfast/raft";
import {
  joinProbes,
  type Machine,
  openReplica,
  type ReplayHook,
  type Replica,
  type ReplicaHooks,
  type ReplicaOptions,
} from "@holdfast/replica";
import type { TraceProbe } from "@holdfast/trace";
import { standardErrorLog } from "../basics/logger.ts";
import { type DirectoryDisk, openDirectoryDisk } from "../disk/disk.ts";
import { ignoreInProject } from "../disk/git-ignore.ts";
import { namingOwner, openDirectoryWarning } from "../disk/permissions.ts";
import { NodeConfigError } from "../errors.ts";
import { openTcpNetwork, type TcpNetwork } from "../network/network.ts";
import { NodeLog } from "../observing/node-log.ts";
import { NodeMetrics } from "../observing/node-metrics.ts";
import type { TracedNode } from "../observing/trace-node.ts";
import { type Access, requireAccess } from "../settings/access.ts";
import { buildOutputWarning } from "../settings/build-output.ts";
import { checkOptions, numbersFor } from "../settings/check-options.ts";
import { checkFirstStart } from "../settings/deployed-folder.ts";
import type { InternalNodeOptions, NodeOptions } from "../settings/node-options.ts";
import { readOptions } from "../settings/written-options.ts";
import { systemClock } from "../system/clock.ts";
import { contexts } from "../system/contexts.ts";
import { logMemoryBytes } from "../system/memory.ts";
import { performance } from "../system/performance.ts";
import { requireRealTimers, setImmediate } from "../system/timers.ts";
import type { HoldfastNode } from "./bare-node.ts";
import { numberedEvent } from "./numbers.ts";
import { peerAccess } from "./peer-access.ts";
import { type NodeParts, RunningNode } from "./running-node.ts";

/** Bytes in a frame for everything except commands. More than any message needs. */
const FRAME_OVERHEAD_BYTES = 1 << 20;
const FRAME_BYTES_MIN = 16 << 20;
/** Only peers that neither answer nor refuse the connection take this long. */
const FIRST_ANSWERS_MS = 1000;

/**
 * Opens a node: locks the directory, starts listening, recovers the log, restores the state machine
 * and joins the cluster. The nodes of a cluster can be opened in any order. With an empty directory
 * and at most one other node in `peers`, it first waits up to 5 s for members that may know it.
 *
 * If it rejects, nothing stays open. The error's `code` is one of these:
 * - `HOLDFAST_CONFIG`: an option is invalid, or the node has neither a secret nor `tls`.
 * - `DIR_IN_USE`, `ADDRESS_IN_USE`, `ADDRESS_UNUSABLE`: the directory or address can't be used.
 * - `TLS_UNUSABLE`: the certificate, key or CA can't be used.
 * - `STORE_IDENTITY`, `STORE_VERSION`, `STORE_INCOMPLETE`, `STORE_GAP`, `WAL_DAMAGED`,
 *   `SNAPSHOT_DAMAGED`: the data in the directory must not be used.
 * - `STORE_OUTDATED`, `SECOND_CLUSTER`, `OLD_CLUSTER_ALIVE`, `LOG_DIVERGED`: the data doesn't fit
 *   the cluster.
 * - `WAL_FAILED` or a code of `DiskError`: the disk failed.
 * - `MACHINE_FAILED`: the state machine threw.
 *
 * If `signal` is aborted, rejects with its reason.
 */
export async function openNode<R, M extends Machine<R> = Machine<R>>(
  options: NodeOptions<M & Machine<R>>,
): Promise<HoldfastNode<R, M>> {
  return await contexts.detach(async () => new RunningNode<R, M>(await openParts<R, M>(options)));
}

/** Opens what a node runs on. Rejects like `openNode`. */
export async function openParts<R, M extends Machine<R>>(
  options: InternalNodeOptions<M & Machine<R>>,
  hooks: ReplicaHooks & ReplayHook & Pick<ReplicaOptions<R>, "segmentBytes"> = {},
  onLocked?: (disk: DirectoryDisk) => Promise<void>,
): Promise<NodeParts<R, M>> {
  const settings = readOptions(options);
  const config = checkOptions(settings);
  const access = requireAccess(settings);
  checkFirstStart(settings.dir);
  requireRealTimers();
  settings.signal?.throwIfAborted();
  const { machine } = settings;
  const log = new NodeLog(
    config.id,
    settings.log ?? standardErrorLog(),
    () => performance.now(),
    hooks.neighborhood !== undefined,
  );
  const metrics = new NodeMetrics(config.id);
  const disk = await openDirectoryDisk(
    settings.dir,
    (tookMs) => metrics.synced(tookMs),
    (bytes) => {
      log.progress.readBytes += bytes;
    },
  );
  let network: TcpNetwork | undefined;
  let meetings: Meetings;
  let trace: TracedNode | undefined;
  let replica: Replica<R> | undefined;
  try {
    ignoreInProject(disk.dir);
    await onLocked?.(disk);
    log.directory("open-directory", openDirectoryWarning(disk.dir));
    log.directory("build-output", buildOutputWarning(disk.dir));
    // Loaded only if needed, so that nodes start faster.
    if (settings.trace !== undefined) {
      const { openTrace } = await import("../observing/trace-node.ts");
      trace = await openTrace(settings.trace, config);
    }
    network = await listen(settings, access, config, log);
    const leaderlessMs = (): number | undefined => replica?.status().leaderHeardMsAgo;
    const parts = { machine, disk, network, probe: trace?.probe, log, leaderlessMs, metrics };
    const { observe, release } = heldBack(settings.observe);
    const given = replicaOptions(
      settings.observe ? { ...settings, observe } : settings,
      config,
      parts,
    );
    // A member brings its own watch among the hooks. This one is for a bare node.
    meetings = new Meetings({ clock: given.clock, ...peerAccess(network.call.bind(network)) });
    const mustStayAlone = hooks.neighborhood === undefined && config.members.voters.length === 1;
    const all = { watchOrigin: meetings, beginsFormat: true, mustStayAlone, ...given, ...hooks };
    replica = await log.progress.during(openUnlessAborted(all, settings.signal));
    setImmediate(release);
    // The signal may have been aborted in the meantime.
    settings.signal?.throwIfAborted();
  } catch (error) {
    await replica?.close();
    await network?.close();
    await trace?.file.close();
    await disk.close();
    // A trace file is not in the directory.
    throw error instanceof NodeConfigError ? error : namingOwner(error, disk.dir);
  }
  // An idle member would otherwise go on answering reads from data that its successor changes.
  void disk.lockLost?.then((error) => replica.status().state === "running" && replica.fail(error));
  // After twice this time without heartbeats, the others elect another leader.
  const stallMs = config.electionTimeoutMs / 2;
  const { signal } = settings;
  const observers = { trace: trace?.file, log, metrics, stallMs };
  return { replica, machine, meetings, disk, network, signal, ...observers };
}

/** A replay can take minutes, so an abort closes the replica without waiting for its end. */
async function openUnlessAborted<R>(
  options: ReplicaOptions<R> & ReplayHook,
  signal: AbortSignal | undefined,
): Promise<Replica<R>> {
  let replaying: Replica<unknown> | undefined;
  // The caller closes it once more, and gets any error then.
  const close = (): void => void replaying?.close({ graceMs: 0 }).catch(() => {});
  const hook: ReplayHook = {
    onReplay: (replica, network) => {
      replaying = replica;
      options.onReplay?.(replica, network);
      if (signal?.aborted === true) close();
    },
  };
  signal?.addEventListener("abort", close);
  try {
    return await openReplica({ ...options, ...hook });
  } finally {
    signal?.removeEventListener("abort", close);
  }
}

/** Keeps the events of the start until `release`: an observer may use the node that is opened. */
function heldBack(observer: ((event: RaftEvent) => void) | undefined): {
  readonly observe: (event: RaftEvent) => void;
  readonly release: () => void;
} {
  let held: RaftEvent[] | undefined = [];
  return {
    observe: (event) => void (held === undefined ? observer?.(event) : held.push(event)),
    release: () => {
      const events = held ?? [];
      held = undefined;
      for (const event of events) observer?.(event);
    },
  };
}

function listen(
  options: NodeOptions<unknown>,
  access: Access,
  config: RaftConfig,
  log: NodeLog,
): Promise<TcpNetwork> {
  const { id, peers, report } = options;
  const frame = config.commandBytesMax + config.messageBytesMax + FRAME_OVERHEAD_BYTES;
  return openTcpNetwork({
    id,
    listen: options.listen,
    peers,
    ...access,
    packetBytesMax: Math.max(FRAME_BYTES_MIN, frame),
    report: (one) => {
      log.network(one);
      report?.(one);
    },
  });
}

function replicaOptions<R>(
  options: InternalNodeOptions<unknown>,
  config: RaftConfig,
  parts: Pick<ReplicaOptions<R>, "machine" | "disk" | "network"> & {
    readonly probe: TraceProbe | undefined;
    readonly log: NodeLog;
    readonly leaderlessMs: () => number | undefined;
    readonly metrics: NodeMetrics;
  },
): ReplicaOptions<R> & ReplicaHooks {
  const { peers, onFailure, release } = options;
  const { machine, disk, network, probe, log, leaderlessMs, metrics } = parts;
  return {
    config,
    addresses: peers,
    foundingMark: options.foundingMark,
    logMemoryBytes: logMemoryBytes(),
    firstAnswersMs: FIRST_ANSWERS_MS,
    onListening: (forMs) => log.listening(forMs),
    disk,
    network,
    clock: systemClock(),
    machine,
    random: () => randomInt(2 ** 32),
    ...(release === undefined ? {} : { release }),
    ...numbersFor("replica", options),
    probe: probe === undefined ? metrics.stages : joinProbes(metrics.stages, probe),
    observe: (change) => {
      probe?.observe(change);
      if (change.kind !== "appended") metrics.stages.observe(change);
      // Each write causes these two, and they name no member.
      if (change.kind === "appended" || change.kind === "committed")
        return options.observe?.(change);
      const event = numberedEvent(change);
      metrics.observe(event);
      log.event(event, leaderlessMs);
      options.observe?.(event);
    },
    onFailure: (error) => {
      log.failed(error);
      onFailure?.(error);
    },
  };
}
