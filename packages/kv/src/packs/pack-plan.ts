/** Decides which packs a checkpoint keeps, and which versions it writes into new ones. */

import type { PackRows } from "./pack-layout.ts";

/**
 * Packs are cleaned while they take more than this times what is needed. A lower figure saves
 * space, and costs more copying: at 1.5, uniform overwrites copy about 0.8 bytes per byte.
 */
const SPACE_FACTOR = 1.5;
/** The factor for a defragmentation. Sizes are estimates, so 1 would copy full packs too. */
const THOROUGH_FACTOR = 1.05;
/** A pack below this share of the usual size is small. */
const SMALL_SHARE = 1 / 8;

/** A pack that stays as it is, or those whose needed rows are written together. */
export type Step = { readonly kept: PackRows } | { readonly copied: readonly PackRows[] };

export interface PlanInputs {
  readonly compactedTo: number;
  readonly packBytes: number;
  /**
   * Cleaning copies at most this much, or one pack, and leaves the rest to later checkpoints. A
   * checkpoint that runs out of space frees nothing. Default: no limit.
   */
  readonly spareBytes?: number | undefined;
  /** Leave almost no garbage, however much that copies. */
  readonly isThorough: boolean;
  /** False for new versions, and for a pack that is damaged or was another member's. */
  readonly isOnDisk: (pack: PackRows) => boolean;
  /** Those that can't be copied, because a value in them is lost. They stay as they are. */
  readonly pinned: ReadonlySet<PackRows>;
}

/** The steps are in the order of the packs that result. */
export function planPacks(all: readonly PackRows[], inputs: PlanInputs): readonly Step[] {
  const smallBytes = inputs.packBytes * SMALL_SHARE;
  const packs = all.filter(({ neededBytes }) => neededBytes > 0);
  const saved = new Set(packs.filter((pack) => !inputs.pinned.has(pack) && inputs.isOnDisk(pack)));
  const cleaned = toClean([...saved], inputs, smallBytes);
  const steps: Step[] = [];
  let copied: PackRows[] = [];
  let copiedBytes = 0;
  for (const pack of packs.toReversed()) {
    if (cleaned.has(pack)) continue;
    // Joining only those of like size keeps the copies of a row few.
    const isJoined = sizeOf(pack) < smallBytes && pack.neededBytes <= 2 * copiedBytes;
    if (!inputs.pinned.has(pack) && (isJoined || !saved.has(pack))) {
      copied.unshift(pack);
      copiedBytes += pack.neededBytes;
      continue;
    }
    steps.push({ copied }, { kept: pack });
    [copied, copiedBytes] = [[], 0];
  }
  // Rows that have outlived the rest of their pack tend to last, so they get packs of their own.
  steps.push({ copied }, { copied: packs.filter((pack) => cleaned.has(pack)) });
  return steps.toReversed().filter((step) => "kept" in step || step.copied.length > 0);
}

export function neededBytesOf(packs: readonly PackRows[]): number {
  return packs.reduce((sum, { neededBytes }) => sum + neededBytes, 0);
}

/** The emptiest packs. Those with history are left out: cleaned rows move to the front. */
function toClean(
  packs: readonly PackRows[],
  { compactedTo, isThorough, spareBytes = Number.POSITIVE_INFINITY }: PlanInputs,
  smallBytes: number,
): ReadonlySet<PackRows> {
  const factor = isThorough ? THOROUGH_FACTOR : SPACE_FACTOR;
  // A small pack counts as partly empty, so that there are never very many.
  const spaceOf = (pack: PackRows): number => Math.max(sizeOf(pack), smallBytes);
  const fillOf = (pack: PackRows): number => pack.neededBytes / spaceOf(pack);
  const space = packs.reduce((sum, pack) => sum + spaceOf(pack), 0);
  let excess = space - factor * neededBytesOf(packs);
  const old = packs.filter(({ lastRevision }) => lastRevision < compactedTo);
  const cleaned = new Set<PackRows>();
  let copiedBytes = 0;
  for (const pack of old.sort((a, b) => fillOf(a) - fillOf(b))) {
    if (excess <= 0 || fillOf(pack) * factor >= 1) break;
    copiedBytes += pack.neededBytes;
    if (cleaned.size > 0 && copiedBytes > spareBytes) break;
    cleaned.add(pack);
    excess -= spaceOf(pack) - pack.neededBytes;
  }
  return cleaned;
}

function sizeOf({ file }: PackRows): number {
  return file?.length ?? 0;
}
