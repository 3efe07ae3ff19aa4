/** When a member may save its store in packs (packs-5). */

import type { StoreMachineOptions } from "@holdfast/kv";
import { PACK_SIZES, type PackSizes } from "@holdfast/kv/internal";
import { crc32 } from "@holdfast/replica/internal";
import type { MemberReplica } from "../member-calls.ts";
import type { MemberMachineOptions } from "./machine-options.ts";

/** The cluster format from which on all members read packs. */
const PACKS_FORMAT = 4;

/**
 * Values count against the quota for memory until they are in packs. So on a small host, a store
 * that may grow beyond that quota must get its packs well before it.
 */
export function packSizesFor(
  { memoryQuotaBytes }: Pick<MemberMachineOptions, "memoryQuotaBytes">,
  quotaBytes: number,
): PackSizes {
  if (memoryQuotaBytes === undefined || memoryQuotaBytes >= quotaBytes) return PACK_SIZES;
  const thresholdBytes = Math.min(PACK_SIZES.thresholdBytes, memoryQuotaBytes / 4);
  return { ...PACK_SIZES, thresholdBytes };
}

/** `replica` is undefined while a start replays the log. */
export function packingOf(
  sizes: PackSizes,
  replica: () => MemberReplica | undefined,
): StoreMachineOptions["packing"] {
  const isAllowed = (): boolean => (replica()?.status().format ?? 0) >= PACKS_FORMAT;
  const spareBytes = (): number => replica()?.space.reserve.spareBytes ?? Number.POSITIVE_INFINITY;
  return { ...sizes, crc32, isAllowed, spareBytes };
}
