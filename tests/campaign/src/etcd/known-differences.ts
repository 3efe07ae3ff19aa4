/**
 * Where Holdfast deliberately differs from etcd 3.5.30. Random requests avoid these cases. Instead,
 * each is checked once at the end of a run, so that the list stays true.
 */

import { AUTH_END, AUTH_START } from "./draw-auth.ts";
import { bytes, type Request, watchOf } from "./request.ts";

export interface KnownDifference {
  readonly reason: string;
  /** Only the answers to the last one differ. */
  readonly requests: readonly Request[];
  /** For what the requests would change for the next ones. */
  readonly after?: readonly Request[];
}

const [A, B, E, END] = [bytes("a"), bytes("b"), bytes("e"), bytes("\0")];

const NO_KEY = { kind: "put", key: END } as const;

const PERMISSION: Request = {
  kind: "role-grant-permission",
  name: "r1",
  permission: { type: "write", key: A, rangeEnd: B },
};

const OF_KEYS: readonly KnownDifference[] = [
  {
    reason:
      "etcd applies the limit before it sorts if there is a sort target, but no order. " +
      "Holdfast sorts first",
    requests: [
      { kind: "put", key: A, value: B },
      { kind: "put", key: B, value: B },
      { kind: "put", key: new Uint8Array([...B, 0]), value: A },
      { kind: "range", key: A, rangeEnd: END, sortTarget: "value", limit: 1 },
    ],
  },
  {
    reason:
      "In a transaction, etcd refuses most negative revisions as compacted. Holdfast reads the " +
      "current one, as both do for a lone range",
    requests: [
      { kind: "range", key: A, revision: -2 },
      { kind: "txn", success: [{ kind: "range", key: A, revision: -2 }], isVerbatim: true },
    ],
  },
  {
    reason: "etcd ignores an unknown sort order, and panics on an unknown target. Holdfast refuses",
    requests: [{ kind: "range", key: A, sortOrder: "unknown" }],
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

const OF_AUTH: readonly KnownDifference[] = [
  {
    reason: "etcd lists no permission for the role root, although it allows everything",
    requests: [
      { kind: "role-add", name: "root" },
      { kind: "role-get", role: "root" },
    ],
  },
  {
    reason:
      "etcd adds a permission again instead of replacing it if another one begins with the same " +
      "key (its pull request 21845)",
    requests: [
      { kind: "role-add", name: "r1" },
      { ...PERMISSION, permission: { type: "write", key: A } },
      PERMISSION,
      PERMISSION,
      { kind: "role-get", role: "r1" },
    ],
  },
  {
    reason:
      "If a user has several permissions, etcd can refuse a range without keys, although they " +
      "cover its start",
    requests: [
      { kind: "role-delete", role: "r1" },
      ...AUTH_START,
      { kind: "range", key: E, rangeEnd: B, caller: "ann" },
    ],
    after: AUTH_END,
  },
];

/** It leaves other keys in etcd than in the store, so nothing can follow it. */
const LAST: KnownDifference = {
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

const OF_WATCHES: readonly KnownDifference[] = [
  {
    reason:
      "etcd cancels a watch from a negative revision as compacted. The server starts it now, as " +
      "for revision 0",
    requests: [watchOf({ key: A, startRevision: -1 })],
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

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  ...OF_KEYS,
  ...OF_WATCHES,
  ...OF_AUTH,
  LAST,
];
