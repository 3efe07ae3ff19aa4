/**
 * Requests for a lease that ends. As etcd's clock is real, the comparison then has to wait for it.
 */

import type { Random } from "@holdfast/virtual";
import { type KeyRequest, LEASES } from "./draw-request.ts";

const [LONG, SHORT] = LEASES as [bigint, bigint];
/** In s. Enough for these requests, unless the machine is very busy. */
export const EXPIRY_TTL = 3;
const KEYS = [..."fbdaec"].map((key) => new Uint8Array(Buffer.from(key)));
export const ALL: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } = {
  key: Uint8Array.of(0),
  rangeEnd: Uint8Array.of(0),
};

/** Puts keys with the lease, with another one and without. Some of them change it. */
export function requestsBeforeExpiry(random: Random): readonly KeyRequest[] {
  const puts = Array.from({ length: 10 }, (): KeyRequest => {
    const [key, lease] = [KEYS[random.below(KEYS.length)], [0n, LONG, SHORT, SHORT]];
    return { kind: "put", key: key as Uint8Array, lease: lease[random.below(4)] };
  });
  return [
    { kind: "lease-grant", id: SHORT, ttl: EXPIRY_TTL },
    ...puts,
    // At least one key, so that the end of the lease is an event.
    { kind: "put", key: KEYS[0] as Uint8Array, lease: SHORT },
  ];
}

export const AFTER_EXPIRY: readonly KeyRequest[] = [
  { kind: "range", ...ALL },
  { kind: "lease-keep-alive", id: SHORT },
  { kind: "lease-keep-alive", id: LONG },
  { kind: "lease-revoke", id: SHORT },
];
