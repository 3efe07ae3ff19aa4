/** The messages of the service Cluster, and of MoveLeader. */

import {
  BOOL,
  HEADER,
  Message,
  optional,
  type ResponseHeader,
  repeated,
  STRING,
  single,
  UINT64,
} from "@holdfast/kv";

export interface EtcdMember {
  readonly id: number;
  readonly name: string;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  readonly isLearner: boolean;
}

export interface MembersReply {
  readonly header: ResponseHeader | undefined;
  readonly members: EtcdMember[];
}

const MEMBER = new Message<EtcdMember>("Member", {
  id: single(1, "ID", UINT64),
  name: single(2, "name", STRING),
  peerUrls: repeated(3, "peerURLs", STRING),
  clientUrls: repeated(4, "clientURLs", STRING),
  isLearner: single(5, "isLearner", BOOL),
});

export const MEMBER_ADD_REQUEST: Message<Pick<EtcdMember, "peerUrls" | "isLearner">> = new Message(
  "MemberAddRequest",
  { peerUrls: repeated(1, "peerURLs", STRING), isLearner: single(2, "isLearner", BOOL) },
);

export const MEMBER_ADD_RESPONSE: Message<
  MembersReply & { readonly member: EtcdMember | undefined }
> = new Message("MemberAddResponse", {
  header: HEADER,
  member: optional(2, "member", MEMBER),
  members: repeated(3, "members", MEMBER),
});

/** Also that of MemberPromote. */
export const MEMBER_REMOVE_REQUEST: Message<Pick<EtcdMember, "id">> = new Message(
  "MemberRemoveRequest",
  { id: single(1, "ID", UINT64) },
);

export const MEMBER_UPDATE_REQUEST: Message<Pick<EtcdMember, "id" | "peerUrls">> = new Message(
  "MemberUpdateRequest",
  { id: single(1, "ID", UINT64), peerUrls: repeated(2, "peerURLs", STRING) },
);

export const MEMBER_LIST_REQUEST: Message<{ readonly linearizable: boolean }> = new Message(
  "MemberListRequest",
  { linearizable: single(1, "linearizable", BOOL) },
);

/** Also that of MemberRemove, MemberUpdate and MemberPromote. */
export const MEMBER_LIST_RESPONSE: Message<MembersReply> = new Message("MemberListResponse", {
  header: HEADER,
  members: repeated(2, "members", MEMBER),
});

export const MOVE_LEADER_REQUEST: Message<{ readonly targetId: number }> = new Message(
  "MoveLeaderRequest",
  { targetId: single(1, "targetID", UINT64) },
);

export const MOVE_LEADER_RESPONSE: Message<Pick<MembersReply, "header">> = new Message(
  "MoveLeaderResponse",
  { header: HEADER },
);
