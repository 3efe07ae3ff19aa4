/** Runs a member on a real directory, TCP and the system clock. */

import { createHmac, randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { HandlePlatform, Machine, Observe } from "@holdfast/library";
import {
  type BackupOptions,
  type Budget,
  budgetFor,
  createMember,
  freeFormerLeases,
  type HostedBackups,
  LOG_BYTES_MIN,
  type MemberHost,
  type MemberSettings,
  Restorer,
} from "@holdfast/member";
import { assert } from "@holdfast/raft";
import type { Machine as ReplicaMachine } from "@holdfast/replica";
import { IDENTITY_NAME, messageOf, type ReplayHook, VERIFY_NAME } from "@holdfast/replica";
import { nameNeededBackup } from "../backups/needed-backup.ts";
import { ThreadDisk } from "../backups/thread-disk.ts";
import { routineLog, standardErrorLog, writeLog } from "../basics/logger.ts";
import { HandleThread, type WayToCluster } from "../clients/lease-thread.ts";
import { openStandIn } from "../clients/stand-in.ts";
import { availableBytesIn, volumeBytesOf } from "../disk/volume.ts";
import { nodeConfigError } from "../errors.ts";
import { Announcer } from "../host/announcer.ts";
import type { TcpNetwork } from "../network/network.ts";
import { type Access, requireAccess, withAccess } from "../settings/access.ts";
import { checkBackup } from "../settings/backup-settings.ts";
import { optionsFor } from "../settings/check-options.ts";
import type { InternalNodeOptions, SnapshotPolicyOptions } from "../settings/node-options.ts";
import { contexts } from "../system/contexts.ts";
import { scheduleNotes } from "../system/declared-schedules.ts";
import {
  aheadBytes,
  logCommandsFor,
  measureHeap,
  quotaWarning,
  usableBytes,
} from "../system/memory.ts";
import { systemPlatform } from "../system/platform.ts";
import { ApplicationHost } from "./application-host.ts";
import { WATCHDOG } from "./command-watchdog.ts";
import { copyFolderIn } from "./copy-folder.ts";
import { Fronts } from "./fronts.ts";
import { openParts } from "./open-node.ts";
import { forgetOwners, succeedOwners } from "./owners-file.ts";
import { peerAccess } from "./peer-access.ts";
import { RunningMember } from "./running-member.ts";
import { type NodeParts, RunningNode } from "./running-node.ts";
import { freeDeadWorkers, tidyDeadWorkers } from "./worker-notes.ts";

export interface MemberOptions<S, C, Q>
  extends Omit<InternalNodeOptions<unknown>, "machine">,
    MemberSettings {
  readonly machine?: Machine<S, C, Q> | undefined;
  readonly backup?: BackupOptions | undefined;
  /** See `MemberMachineOptions`. */
  readonly isServer?: boolean;
  /** A worker of `share` runs it. */
  readonly isWorker?: boolean;
  /** See `ClientGuard`. */
  readonly ignoresCertificateNames?: boolean | undefined;
}

/** kubeadm never changes the list of its first server (identity-19). */
const OF_SERVER = { mustStayAlone: false };

/** Outsiders can't guess these numbers, nor a hash without its key. */
const SECRETS: Pick<MemberHost, "random" | "keyedHash"> = {
  random: () => randomInt(2 ** 32),
  keyedHash: (key, data) => createHmac("sha256", key).update(data).digest(),
};

type BackupSettings = Pick<MemberOptions<never, never, never>, "backup" | "dir">;

/** `options` have passed `checkOptionsOf`. Rejects like `openNode`, with nothing left open. */
export async function openMember<S extends object, C extends object, Q extends object>(
  options: MemberOptions<S, C, Q>,
  discovery?: MemberHost["discovery"],
): Promise<RunningMember<S, C, Q>> {
  const access = requireAccess(options);
  const start = (): Promise<RunningMember<S, C, Q>> => {
    const announcer = new Announcer();
    return openOnce(withAccess(options, access), access, discovery, announcer).catch(
      (error: unknown) => {
        announcer.close();
        throw error;
      },
    );
  };
  try {
    return await contexts.detach(start);
  } catch (error) {
    // The log needs a value that no member has. The next start verifies all files (cache-6).
    const hasFailed = Object(error).code === "MACHINE_FAILED";
    if (!hasFailed || !existsSync(join(options.dir, VERIFY_NAME))) throw error;
    return await contexts.detach(start);
  }
}

async function openOnce<S extends object, C extends object, Q extends object>(
  options: MemberOptions<S, C, Q>,
  access: Access,
  discovery: MemberHost["discovery"],
  announcer: Announcer,
): Promise<RunningMember<S, C, Q>> {
  const { machine: declared, ignoresCertificateNames, snapshot = {} } = options;
  const backups = backupsOf(options);
  const memoryBytes = usableBytes();
  const platform = platformIn(options.dir);
  const application = new ApplicationHost();
  const observe: Observe = (event) => application.observe(event);
  const budget = budgetOf(options, memoryBytes);
  const text = quotaWarning(budget.memoryQuotaBytes, memoryBytes);
  if (text !== undefined) observe({ kind: "quota", subject: "memory", text });
  let running: RunningMember<S, C, Q> | undefined;
  let parts: NodeParts<unknown, ReplicaMachine<unknown>> | undefined;
  let network: TcpNetwork | undefined;
  // A member that restores a backup during its start may fail before it is returned.
  let earlyFailure: Error | undefined;
  const onFailure = (error: Error): void => {
    earlyFailure = error;
    running?.fail(error);
    if (running !== undefined) options.onFailure?.(error);
  };
  const host: MemberHost = {
    ...platform,
    ...SECRETS,
    discovery,
    restorer: restorerOf(options, platform.clock),
    peers: peerAccess((address, request) => {
      assert(network !== undefined, "openMember: a call before the network is open");
      return network.call(address, request);
    }, ignoresCertificateNames),
    async openReplica({ machine, release, ...own }) {
      const policy = withDefaults(snapshot, budget);
      const onReplay: ReplayHook["onReplay"] = (replica, opened) => {
        network = opened as TcpNetwork;
        own.onReplay?.(replica, opened);
      };
      const hooks = { ...own, onReplay, segmentBytes: budget.segmentBytes };
      parts = await openParts(
        optionsFor("openNode", { ...options, machine, release, snapshot: policy, onFailure }),
        { ...hooks, ...(options.isServer && OF_SERVER), holdsFormat: announcer.mayHaveOldWorker },
        (disk) => listenIn(disk, announcer, options),
      );
      return parts.replica;
    },
  };
  const member = await createMember(host, {
    ...options,
    ...{ ...budget, budget },
    declared,
    responseBytesMax: budget.fittingBytes,
    logCommandsMax: logCommandsFor(memoryBytes),
    hasFixedSnapshots: snapshot.everyBytes !== undefined || snapshot.everyEntries === 0,
    observe,
    onRunning: WATCHDOG.observerFor(options.dir),
    aheadBytes,
    heap: measureHeap,
    folder: copyFolderIn(options.dir),
    backups,
  }).catch(async (error: unknown) => {
    if (backups !== undefined) await nameNeededBackup(error, options.dir, backups);
    throw nodeConfigError(error);
  });
  assert(parts !== undefined, "openMember: no replica was opened");
  const node = new RunningNode(parts, { member, application });
  const { inspector } = node;
  assert(inspector !== undefined, "openMember: the node has no member");
  const { log = standardErrorLog(), peers } = options;
  const waysIn = { fronts: new Fronts(), announcer, network: parts.network };
  const { disk } = parts;
  const own = { observe, ...routineLog(log, { node: options.id }) };
  const keepers = nameKeepersOf(node, disk, access, observe);
  running = new RunningMember(
    { node, port: member, inspector, ...waysIn, peers, log, access },
    { platform: { ...platform, ...own, ...keepers }, machine: declared },
  );
  if (earlyFailure !== undefined) {
    await running.close().catch(() => {});
    throw earlyFailure;
  }
  await freeFormerLeases(member.store, succeedOwners(disk, platform));
  await freeDeadWorkers(disk.dir, member, node.members.list().length === 1);
  await waysIn.fronts.add(() => tidyDeadWorkers(disk.dir, member)).catch(() => {});
  return running;
}

function platformIn(dir: string): ReturnType<typeof systemPlatform> {
  // A `dir` that isn't text gets its own error later.
  return { ...systemPlatform(), shareTasks: scheduleNotes(resolve(String(dir))) };
}

/** The member works without the socket in its directory. */
async function listenIn(
  disk: NodeParts<unknown, unknown>["disk"],
  announcer: Announcer,
  options: Pick<MemberOptions<never, never, never>, "id" | "log" | "isWorker">,
): Promise<void> {
  const { id, log = standardErrorLog(), isWorker = false } = options;
  const text = "can't be found through its directory by workers or the holdfast command";
  if (isWorker && (await disk.list()).includes(IDENTITY_NAME)) announcer.expectWorkers();
  await announcer.listen(disk, isWorker).catch((error: unknown) => {
    writeLog(log, "warn", { node: id, event: "not-announced" }, `${text}: ${messageOf(error)}`);
  });
}

/** The clients of the other members that keep this one's names after `close`, and in a block. */
function nameKeepersOf(
  node: RunningNode<unknown>,
  disk: Parameters<typeof forgetOwners>[0],
  access: Access,
  observe: Observe,
): Required<Pick<HandlePlatform, "openStandIn" | "leaseThread">> {
  const findWay = (): WayToCluster | undefined => {
    const members = otherAddressesOf(node);
    return members.length === 0 ? undefined : { members, access };
  };
  return {
    async openStandIn() {
      const others = otherAddressesOf(node);
      if (others.length > 0) forgetOwners(disk);
      return await openStandIn(others, access);
    },
    leaseThread: new HandleThread(findWay, observe),
  };
}

function otherAddressesOf(node: RunningNode<unknown>): readonly string[] {
  const own = node.status().id;
  return node.members.list().flatMap(({ id, address }) => (id === own || !address ? [] : address));
}

function budgetOf(options: MemberSettings & { readonly dir: string }, memoryBytes: number): Budget {
  // A `dir` that isn't text gets its own error later.
  const dir = resolve(String(options.dir));
  const volumeBytes = (): number => volumeBytesOf(dir);
  return budgetFor({ memoryBytes, volumeBytes, availableBytes: availableBytesIn(dir) }, options);
}

/** It has a thread of its own, which ends once the member has a cluster. */
function restorerOf(options: BackupSettings, clock: MemberHost["clock"]): Restorer | undefined {
  const backups = backupsOf(options);
  return backups && new Restorer(backups, clock);
}

function backupsOf({ backup, dir }: BackupSettings): HostedBackups | undefined {
  if (backup === undefined) return undefined;
  const { dir: to, ...numbers } = checkBackup(backup, dir);
  // A `dir` that isn't text gets its own error later.
  const target = new ThreadDisk(to, resolve(String(dir)));
  return { ...numbers, target, pathOf: (name) => join(to, name) };
}

function withDefaults(snapshot: SnapshotPolicyOptions, budget: Budget): SnapshotPolicyOptions {
  // With two snapshots, a leader keeps the log after the older one for a follower that lacks it.
  const shortBytes = Math.min(LOG_BYTES_MIN, budget.snapshotEveryBytes);
  const { kept, trailingBytes = kept === 1 ? undefined : shortBytes } = snapshot;
  const { everyBytes = budget.snapshotEveryBytes } = snapshot;
  return { ...snapshot, everyBytes, ...(trailingBytes !== undefined && { trailingBytes }) };
}
