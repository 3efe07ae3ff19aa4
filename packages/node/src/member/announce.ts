/** What a running member says about itself at the socket in its directory. */

import { assert } from "@holdfast/raft";
import { writeLog } from "../basics/logger.ts";
import { DirectoryInUseError, userOf } from "../disk/directory-lock.ts";
import { BlockedHost } from "../host/blocked-host.ts";
import { isHostWorker } from "../host/host-socket.ts";
import { networkId } from "../host/network-id.ts";
import type { MemberNotice } from "../host/notices.ts";
import { type MemberParts, RunningMember } from "./running-member.ts";

const WORKERS_REMEDY =
  "workers of share have the directory, and stopping one only passes it to the next; call share " +
  "instead of open here too, or stop all workers and change them to connect";

/** Lets workers and the command line find this member. Call it once its start can't fail. */
export function announce<M extends object>(member: M): M {
  const parts = RunningMember.partsOf(member);
  assert(parts !== undefined, "announce: not a member");
  const blocked = new BlockedHost();
  parts.network.countWorkers = () => parts.announcer.listenerCount;
  parts.announcer.announce({
    notice: () => noticeOf(parts),
    metrics: () => parts.node.metrics(),
    accept: (socket) => parts.network.accept?.(socket),
    count({ calls, leases }) {
      for (const [reason, count] of calls) parts.port.failedCalls.add(reason, count);
      for (const [id, name, holder] of leases)
        parts.inspector.locks.noteLoss(BigInt(id), name, holder);
    },
    explain(failures) {
      const text = blocked.explain(failures, parts.node.recentStallMs);
      if (text === undefined) return;
      const fields = { node: parts.node.status().id, event: "stalled" };
      writeLog(parts.log, "warn", fields, `runs in process ${process.pid}, and that ${text}`);
    },
  });
  return member;
}

/**
 * Rejects with the error of a start. If workers have the directory, its usual advice to stop the
 * holder would only move the member to the next one, so the error gets other advice.
 */
export async function rejectNamingWorkers(error: unknown): Promise<never> {
  if (!(error instanceof DirectoryInUseError) || !isHostWorker(error.dir)) throw error;
  const holder = await userOf(error.dir).catch(() => undefined);
  if (holder === undefined) throw error;
  const message = `Directory ${error.dir} is in use by ${holder}: ${WORKERS_REMEDY}`;
  const stack = error.stack?.replace(error.message, () => message);
  throw Object.assign(error, { message, stack });
}

function noticeOf({ node, port, peers, access }: MemberParts): MemberNotice {
  const status = node.status();
  const { id, role, clusterId, address, versions, trouble, conditions = [] } = status;
  return {
    id,
    role,
    clusterId,
    // A listener on all IPv6 interfaces accepts IPv4, too.
    address: address.replace(/^(0\.0\.0\.0|\[::\]):/, "127.0.0.1:"),
    namedAddress: peers[id] ?? address,
    network: networkId(),
    list: node.hasDiscovery ? undefined : peers,
    hasTls: access.tls !== undefined,
    secret: access.secret,
    hasAuth: port.store.local.auth.isEnabled,
    version: versions?.running ?? 0,
    hasBackup: status.backup !== undefined,
    blockedMs: Math.round(node.recentStallMs),
    trouble,
    conditions,
  };
}
