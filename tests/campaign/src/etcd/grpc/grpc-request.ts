/** What the comparison sends by gRPC. */

import type { WatchCreateRequest, WatchId } from "@holdfast/kv/internal";
import type { KeyRequest } from "../draw-request.ts";

/** Has one response. */
export type UnaryRequest =
  | KeyRequest
  | { readonly kind: "lease-time-to-live"; readonly id: bigint; readonly keys: boolean }
  | { readonly kind: "lease-leases" };

export type CreateWatch = { readonly kind: "watch" } & WatchCreateRequest;

/** All watches share a stream, which `watch-close` ends. */
export type WatchStep =
  | CreateWatch
  | { readonly kind: "watch-cancel"; readonly watchId: WatchId }
  /** If `isEarly`, without waiting until all watches have begun and have had their events. */
  | { readonly kind: "watch-progress"; readonly isEarly?: boolean }
  /** Waits until both have reported a deletion. */
  | { readonly kind: "watch-deletion" }
  | { readonly kind: "watch-close" };

export type GrpcRequest = UnaryRequest | WatchStep;

const NONE = new Uint8Array(0);

export function watchOf(fields: Partial<WatchCreateRequest>): CreateWatch {
  const flags = { progressNotify: false, prevKv: false, filters: [] };
  return {
    kind: "watch",
    key: NONE,
    rangeEnd: NONE,
    startRevision: 0,
    watchId: 0,
    ...flags,
    ...fields,
  };
}
