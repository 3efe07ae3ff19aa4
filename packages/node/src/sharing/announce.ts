/** What a running member says about itself at the socket in its directory. */

import { assert } from "@holdfast/raft/internal";
import { type MemberParts, RunningMember } from "../member/running-member.ts";
import type { MemberNotice } from "./notices.ts";

/** Lets workers and the command line find this member. Call it once its start can't fail. */
export function announce<M extends object>(member: M): M {
  const parts = RunningMember.partsOf(member);
  assert(parts !== undefined, "announce: not a member");
  parts.announcer.announce({
    notice: () => noticeOf(parts),
    metrics: () => parts.node.metrics(),
    accept: (socket) => parts.network.accept(socket),
    count({ calls, leases }) {
      for (const [reason, count] of calls) parts.port.failedCalls.add(reason, count);
      for (const [id, name, holder] of leases)
        parts.inspector.locks.noteLoss(BigInt(id), name, holder);
    },
  });
  return member;
}

function noticeOf({ node, port, peers, tls }: MemberParts): MemberNotice {
  const { id, role, clusterId, address, versions, trouble, conditions = [] } = node.status();
  return {
    id,
    role,
    clusterId,
    // A listener on all IPv6 interfaces accepts IPv4, too.
    address: address.replace(/^(0\.0\.0\.0|\[::\]):/, "127.0.0.1:"),
    namedAddress: peers[id] ?? address,
    list: node.hasDiscovery ? undefined : peers,
    hasTls: tls !== undefined,
    hasAuth: port.store.local.auth.isEnabled,
    version: versions?.running ?? 0,
    trouble,
    conditions,
  };
}
