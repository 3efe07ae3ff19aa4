/** What the comparison sends. */

import type { AuthQuery, Command, Operation, WatchCreateRequest, WatchId } from "@holdfast/kv";

/** Has one response. */
export type UnaryRequest = (
  | Exclude<Command, { readonly kind: "lease-renew" }>
  | Extract<Operation, { readonly kind: "range" }>
  | AuthQuery
  | { readonly kind: "authenticate"; readonly name: string; readonly password: string }
  | { readonly kind: "lease-time-to-live"; readonly id: bigint; readonly keys: boolean }
  | { readonly kind: "lease-leases" }
) & {
  /** The user whose last token is sent, which may be invalid by now. */
  readonly caller?: string | undefined;
  /** etcd gets a transaction with its negative revisions, and not with 0 in their place. */
  readonly isVerbatim?: boolean;
};

export type CreateWatch = { readonly kind: "watch" } & WatchCreateRequest;

/** All watches share a stream, which `watch-close` ends. */
export type Request =
  | UnaryRequest
  | CreateWatch
  | { readonly kind: "watch-cancel"; readonly watchId: WatchId }
  /** Waits until all watches have begun and have had their events. */
  | { readonly kind: "watch-progress" }
  /** Waits until both have reported a deletion. */
  | { readonly kind: "watch-deletion" }
  | { readonly kind: "watch-close" };

export function bytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "latin1"));
}

export function watchOf(fields: Partial<WatchCreateRequest>): CreateWatch {
  const range = { key: bytes(""), rangeEnd: bytes("") };
  const flags = { progressNotify: false, prevKv: false, filters: [] };
  return { kind: "watch", ...range, startRevision: 0, watchId: 0, ...flags, ...fields };
}
