/** The messages of Lock and Election, as in etcd's v3lock.proto and v3election.proto. */

import type { KeyValue } from "@holdfast/kv";
import {
  BYTES,
  HEADER,
  INT64,
  KEY_VALUE,
  LEASE_ID,
  Message,
  optional,
  single,
  type WithHeader,
} from "@holdfast/kv";

interface Named {
  readonly name: Uint8Array;
}

/** A claim on a name. It ends with the lease; 0 asks for a new one. */
interface Claim extends Named {
  readonly lease: bigint;
}

export interface LeaderKey extends Claim {
  readonly key: Uint8Array;
  /** The one that has created the key: the fencing token. */
  readonly revision: number;
}

interface WithLeader {
  readonly leader: LeaderKey | undefined;
}

interface WithValue {
  readonly value: Uint8Array;
}

export const LOCK_REQUEST: Message<Claim> = new Message("LockRequest", {
  name: single(1, "name", BYTES),
  lease: single(2, "lease", LEASE_ID),
});

export const LOCK_RESPONSE: Message<WithHeader & { readonly key: Uint8Array }> = new Message(
  "LockResponse",
  { header: HEADER, key: single(2, "key", BYTES) },
);

export const UNLOCK_REQUEST: Message<{ readonly key: Uint8Array }> = new Message("UnlockRequest", {
  key: single(1, "key", BYTES),
});

const LEADER_KEY: Message<LeaderKey> = new Message("LeaderKey", {
  name: single(1, "name", BYTES),
  key: single(2, "key", BYTES),
  revision: single(3, "rev", INT64),
  lease: single(4, "lease", LEASE_ID),
});

export const CAMPAIGN_REQUEST: Message<Claim & WithValue> = new Message("CampaignRequest", {
  ...LOCK_REQUEST.fields,
  value: single(3, "value", BYTES),
});

export const CAMPAIGN_RESPONSE: Message<WithHeader & WithLeader> = new Message("CampaignResponse", {
  header: HEADER,
  leader: optional(2, "leader", LEADER_KEY),
});

export const PROCLAIM_REQUEST: Message<WithLeader & WithValue> = new Message("ProclaimRequest", {
  leader: optional(1, "leader", LEADER_KEY),
  value: single(2, "value", BYTES),
});

export const RESIGN_REQUEST: Message<WithLeader> = new Message("ResignRequest", {
  leader: optional(1, "leader", LEADER_KEY),
});

export const LEADER_REQUEST: Message<Named> = new Message("LeaderRequest", {
  name: single(1, "name", BYTES),
});

export type LeaderResponse = WithHeader & { readonly kv: KeyValue | undefined };

export const LEADER_RESPONSE: Message<LeaderResponse> = new Message("LeaderResponse", {
  header: HEADER,
  kv: optional(2, "kv", KEY_VALUE),
});
