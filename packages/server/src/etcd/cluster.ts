/** The service Cluster, and MoveLeader. */

import { type Method, unary } from "../rpc/method.ts";
import {
  MEMBER_ADD_REQUEST,
  MEMBER_ADD_RESPONSE,
  MEMBER_LIST_REQUEST,
  MEMBER_LIST_RESPONSE,
  MEMBER_REMOVE_REQUEST,
  MEMBER_UPDATE_REQUEST,
  MOVE_LEADER_REQUEST,
  MOVE_LEADER_RESPONSE,
} from "./cluster-messages.ts";
import type { ClusterService } from "./cluster-service.ts";

export function clusterMethods(cluster: ClusterService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Cluster/MemberList",
      paths: ["cluster/member/list"],
      request: MEMBER_LIST_REQUEST,
      response: MEMBER_LIST_RESPONSE,
      isRead: true,
      // Patroni lists the members before it signs in.
      access: "anyone",
      answer: ({ linearizable }) => cluster.list(linearizable),
    }),
    unary({
      name: "etcdserverpb.Cluster/MemberAdd",
      paths: ["cluster/member/add"],
      request: MEMBER_ADD_REQUEST,
      response: MEMBER_ADD_RESPONSE,
      answer: ({ peerUrls, isLearner }) => cluster.add(peerUrls, isLearner),
    }),
    unary({
      name: "etcdserverpb.Cluster/MemberRemove",
      paths: ["cluster/member/remove"],
      request: MEMBER_REMOVE_REQUEST,
      response: MEMBER_LIST_RESPONSE,
      answer: ({ id }) => cluster.remove(id),
    }),
    unary({
      name: "etcdserverpb.Cluster/MemberUpdate",
      paths: ["cluster/member/update"],
      request: MEMBER_UPDATE_REQUEST,
      response: MEMBER_LIST_RESPONSE,
      answer: ({ id, peerUrls }) => cluster.update(id, peerUrls),
    }),
    unary({
      name: "etcdserverpb.Cluster/MemberPromote",
      paths: ["cluster/member/promote"],
      request: MEMBER_REMOVE_REQUEST,
      response: MEMBER_LIST_RESPONSE,
      answer: ({ id }) => cluster.promote(id),
    }),
    unary({
      name: "etcdserverpb.Maintenance/MoveLeader",
      paths: ["maintenance/transfer-leadership"],
      request: MOVE_LEADER_REQUEST,
      response: MOVE_LEADER_RESPONSE,
      // Without a header, as in etcd.
      answer: ({ targetId }) => cluster.moveLeader(targetId).then(() => ({ header: undefined })),
    }),
  ];
}
