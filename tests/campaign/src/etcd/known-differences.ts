/**
 * Where Holdfast deliberately differs from etcd 3.4. Random requests avoid these cases. Instead,
 * each is shown once at the end of a run, so that the list stays true.
 *
 * The hash of the history isn't compared either, because etcd's depends on its storage format.
 */

import type { KnownDifference } from "./comparison.ts";
import { AUTH_END, AUTH_START } from "./draw-auth.ts";
import type { KeyRequest } from "./draw-request.ts";
import type { Request } from "./gateway-request.ts";
import { type GrpcRequest, watchOf } from "./grpc/grpc-request.ts";

const [A, B, E] = [..."abe"].map((key) => new Uint8Array(Buffer.from(key))) as [
  Uint8Array,
  Uint8Array,
  Uint8Array,
];
const END = new Uint8Array(1);

const NO_KEY = { kind: "put", key: END } as const;

const PERMISSION: Request = {
  kind: "role-grant-permission",
  name: "r1",
  permission: { type: "write", key: A, rangeEnd: B },
};

const OF_KEYS: readonly KnownDifference<KeyRequest>[] = [
  {
    reason:
      "etcd 3.4 applies the limit before it sorts if there is a sort target, but no order. " +
      "Newer versions sort first",
    requests: [
      { kind: "put", key: A, value: B },
      { kind: "put", key: B, value: B },
      { kind: "put", key: new Uint8Array([...B, 0]), value: A },
      { kind: "range", key: A, rangeEnd: END, sortTarget: "value", limit: 1 },
    ],
  },
  {
    reason:
      "While etcd has no space, it accepts a put in a transaction inside another one. " +
      "The store refuses it",
    requests: [
      { kind: "alarm", action: "activate", member: 1, type: "nospace" },
      // There is no such key, so neither puts it.
      { kind: "txn", success: [{ kind: "txn", success: [{ ...NO_KEY, ignoreValue: true }] }] },
    ],
    after: [{ kind: "alarm", action: "deactivate", member: 1, type: "nospace" }],
  },
];

const OF_AUTH: readonly KnownDifference<Request>[] = [
  {
    reason: "In etcd 3.4 the role root has no permissions, although it allows everything",
    requests: [
      { kind: "role-add", name: "root" },
      { kind: "role-get", role: "root" },
    ],
  },
  {
    reason: "etcd 3.4 grants permissions for empty ranges, newer versions don't",
    requests: [
      { kind: "role-add", name: "r1" },
      {
        kind: "role-grant-permission",
        name: "r1",
        permission: { type: "read", key: B, rangeEnd: A },
      },
    ],
  },
  {
    reason:
      "etcd adds a permission again instead of replacing it if another one begins with the same " +
      "key (its pull request 21845)",
    requests: [
      { kind: "role-delete", role: "r1" },
      { kind: "role-add", name: "r1" },
      { ...PERMISSION, permission: { type: "write", key: A } },
      PERMISSION,
      PERMISSION,
      { kind: "role-get", role: "r1" },
    ],
  },
  {
    reason:
      "etcd 3.4 doesn't check transactions inside others, and in any transaction neither the " +
      "previous value nor the lease of a put. Newer versions do",
    requests: [
      { kind: "role-delete", role: "r1" },
      ...AUTH_START,
      {
        kind: "txn",
        success: [{ kind: "txn", success: [{ kind: "range", key: END }] }],
        caller: "ann",
      },
    ],
  },
  {
    reason:
      "If a user has several permissions, etcd can refuse a range without keys, although they " +
      "cover its start",
    requests: [{ kind: "range", key: E, rangeEnd: B, caller: "ann" }],
  },
  {
    reason: "etcd refuses even an empty transaction if users or roles have changed since the login",
    requests: [
      { kind: "range", key: A, caller: "ann" },
      { kind: "role-add", name: "r3", caller: "root" },
      { kind: "txn", caller: "ann", hasOldToken: true },
    ],
    after: [{ kind: "role-delete", role: "r3", caller: "root" }],
  },
  {
    reason: "etcd 3.4 lets anyone grant leases and renew them. Newer versions ask for a user",
    requests: [{ kind: "lease-grant", id: 100n, ttl: 5000 }],
  },
  {
    reason: "etcd 3.4 lets anyone compact. Newer versions ask for the role root",
    requests: [{ kind: "compact", revision: 1, caller: "ann" }],
    after: AUTH_END,
  },
];

/** It leaves other keys in etcd than in the store, so nothing can follow it. */
const LAST: KnownDifference<KeyRequest> = {
  reason:
    "etcd doesn't notice that a transaction puts a key that it deletes if the deleted range has " +
    "no end. It then loses the key in a compaction (its issue 22376), or panics if the put keeps " +
    "the old value. The store refuses the transaction, as for other ranges",
  requests: [
    {
      kind: "txn",
      success: [
        { kind: "delete-range", key: A, rangeEnd: END },
        { kind: "put", key: B },
      ],
    },
  ],
};

const CLOSE = [{ kind: "watch-close" }] as const;

const OF_WATCHES: readonly KnownDifference<GrpcRequest>[] = [
  {
    reason:
      "etcd 3.4.23 reports progress although a watch starts later, or still lacks events. Newer " +
      "versions don't. The server waits for the events, and doesn't answer for a later start",
    requests: [watchOf({ key: A, startRevision: 1000 }), { kind: "watch-progress", isEarly: true }],
    after: CLOSE,
  },
  {
    reason:
      "etcd keeps a watch that a compaction has canceled: its id stays taken, and a request to " +
      "cancel it is answered. The server forgets it",
    requests: [
      { kind: "compact", revision: 3 },
      watchOf({ key: A, startRevision: 1 }),
      { kind: "watch-cancel", watchId: 0 },
    ],
    after: CLOSE,
  },
  {
    reason:
      "etcd cancels a watch from a negative revision as compacted. The server starts it now, as " +
      "for revision 0",
    requests: [
      watchOf({ key: A, startRevision: -1, filters: ["noput"] }),
      { kind: "watch-progress" },
    ],
    after: CLOSE,
  },
  {
    reason:
      "etcd splits a response into fragments at 0.5 MiB above the limit for requests, the " +
      "server at that limit",
    requests: [
      watchOf({ key: E, prevKv: true, rangeEnd: END, fragment: true, filters: ["noput"] }),
      { kind: "put", key: E, value: new Uint8Array(900_000) },
      { kind: "put", key: Uint8Array.of(...E, 0), value: new Uint8Array(900_000) },
      { kind: "delete-range", key: E, rangeEnd: END },
      { kind: "watch-progress" },
    ],
    after: CLOSE,
  },
];

export const STORE_DIFFERENCES: readonly KnownDifference<Request>[] = [
  ...OF_KEYS,
  ...OF_AUTH,
  LAST,
];

export const GRPC_DIFFERENCES: readonly KnownDifference<GrpcRequest>[] = [
  ...OF_KEYS,
  ...OF_WATCHES,
  LAST,
];
