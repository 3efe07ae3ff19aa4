/** The one assembly of a member: a node with the application's machine and the store on its log. */

import { randomInt } from "node:crypto";
import type { Machine } from "@holdfast/cluster";
import type { Problem } from "@holdfast/cluster/internal";
import {
  LOG_BYTES_MIN,
  MemberMachine,
  type MemberMachineOptions,
  memberPort,
} from "@holdfast/member/internal";
import { inNodeTerms, NodeConfigError } from "../errors.ts";
import { Inspector } from "../inspect/inspector.ts";
import { NodeHistory } from "../inspect/node-history.ts";
import { standardErrorLog } from "../observing/node-log.ts";
import { openNodeWith } from "../open-node.ts";
import {
  checkFunctions,
  checkNames,
  type NodeOptions,
  SNAPSHOT_OPTIONS,
  type SnapshotPolicyOptions,
} from "../settings/node-options.ts";
import { systemPlatform } from "../system/platform.ts";
import { ApplicationHost } from "./application-host.ts";
import { WATCHDOG } from "./command-watchdog.ts";
import { copyFolderIn } from "./copy-folder.ts";
import { Fronts } from "./fronts.ts";
import { logCommandsFor, quotaBytesFor, snapshotBytesFor, usableBytes } from "./memory.ts";
import { RunningMember } from "./running-member.ts";

export interface MemberOptions<S, C, Q> extends Omit<NodeOptions<unknown>, "machine"> {
  readonly machine?: Machine<S, C, Q> | undefined;
  readonly historyBytesMax?: number | undefined;
  readonly quotaBytes?: number | undefined;
  /** See `MemberMachineOptions`. */
  readonly isServer?: boolean;
  /** See `ClientGuard`. */
  readonly ignoresCertificateNames?: boolean | undefined;
}

/** Rejects like `openNode`, and leaves nothing open then. */
export async function openMember<S extends object, C extends object, Q extends object>(
  options: MemberOptions<S, C, Q>,
): Promise<RunningMember<S, C, Q>> {
  const {
    machine: declared,
    historyBytesMax,
    quotaBytes,
    isServer,
    ignoresCertificateNames = false,
    snapshot = {},
    ...others
  } = options;
  checkFunctions(options, ["onFailure"]);
  checkNames("snapshot.", snapshot, SNAPSHOT_OPTIONS);
  checkSizes(options);
  const memoryBytes = usableBytes();
  const platform = systemPlatform();
  const host = new ApplicationHost();
  const parts: MemberMachineOptions = {
    declared,
    historyBytesMax,
    quotaBytes: quotaBytes ?? quotaBytesFor(memoryBytes),
    logCommandsMax: logCommandsFor(memoryBytes),
    hasFixedSnapshots: snapshot.everyBytes !== undefined || snapshot.everyEntries === 0,
    isServer,
    clock: platform.clock,
    hashSeed: randomInt(2 ** 32),
    observe: (event) => host.observe(event),
    onRunning: WATCHDOG.observerFor(options.dir),
    folder: copyFolderIn(options.dir),
  };
  const machine = inNodeTerms(() => new MemberMachine(parts));
  host.problems = () => [...machine.problems, ...warnings(machine.quota.warning, host.heapWarning)];
  host.space = () => ({
    dataBytes: machine.quota.usedBytes,
    quotaBytes: machine.quota.bytes,
  });
  let member: RunningMember<S, C, Q> | undefined;
  const node = await openNodeWith<unknown>(
    {
      ...others,
      snapshot: withDefaults(snapshot, memoryBytes),
      machine: machine.combined,
      release: machine.release,
      onFailure: (error) => {
        member?.fail(error);
        options.onFailure?.(error);
      },
    },
    (source, check, file): Promise<void> =>
      file === undefined ? port.adopt(source, check) : port.adoptFile(file, check),
  );
  const port = memberPort(node.replica, machine, platform);
  node.guard.store = port.store;
  node.guard.ignoresCertificateNames = ignoresCertificateNames;
  node.host.cluster = port.served;
  node.speakFor(host);
  const inspector = new Inspector({
    node,
    members: node.members,
    store: port.store,
    machine,
    application: host,
    history: NodeHistory.of(node),
  });
  node.host.inspector = inspector;
  const { log = standardErrorLog(), tls } = options;
  member = new RunningMember(
    { node, port, inspector, fronts: new Fronts(), log, tls },
    { platform, machine: declared },
  );
  return member;
}

function checkSizes({
  historyBytesMax,
  quotaBytes,
}: Pick<MemberOptions<never, never, never>, "historyBytesMax" | "quotaBytes">): void {
  if (historyBytesMax !== undefined && !(historyBytesMax >= 0)) {
    const rule = `must be a number of bytes, got ${String(historyBytesMax)}`;
    throw new NodeConfigError("historyBytesMax", rule);
  }
  if (quotaBytes !== undefined && !(typeof quotaBytes === "number" && quotaBytes > 0)) {
    const rule = `must be a number of bytes above 0, or Infinity for none, got ${String(quotaBytes)}`;
    throw new NodeConfigError("quotaBytes", rule);
  }
}

function warnings(...texts: readonly (string | undefined)[]): Problem[] {
  return texts.flatMap((text) => (text ? [{ text, isTrouble: false, isDifference: false }] : []));
}

function withDefaults(snapshot: SnapshotPolicyOptions, memoryBytes: number): SnapshotPolicyOptions {
  // With two snapshots, followers can catch up from the log after the older one.
  const { kept, trailingBytes = kept === 1 ? undefined : LOG_BYTES_MIN } = snapshot;
  const { everyBytes = snapshotBytesFor(memoryBytes) } = snapshot;
  return { ...snapshot, everyBytes, ...(trailingBytes !== undefined && { trailingBytes }) };
}
