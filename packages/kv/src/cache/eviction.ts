/**
 * Decides which values are in memory. They leave it only here, right after a checkpoint or while a
 * snapshot is restored, so a command pays nothing for the cache (cache-1).
 *
 * Overwritten and deleted values go first, except the most recent ones. Current values go only if
 * they exceed the cache, the oldest first. A value that is read again stays on disk: the page cache
 * of the system has those that are read often.
 */

import type { PackFile } from "../packs/pack-files.ts";
import type { PackLayout, PackRows } from "../packs/pack-layout.ts";
import { NO_BYTES } from "../protobuf/proto-reader.ts";
import { HistoryCursor } from "../storage/history-cursor.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE, type Versions } from "../storage/versions.ts";
import { LateValues } from "./late-values.ts";

/** The history that stays in memory, for watches that lag a little and their previous values. */
const HISTORY_BYTES_MAX = 2 << 20;
/** Versions that are looked at between two pauses. */
const PART = 2048;
/** Values that a start reads at a time, in bytes. */
const LOADED_BYTES = 1 << 20;

export interface Saved {
  /** All versions up to this revision are in packs. */
  readonly revision: number;
  /** False for a pack that is damaged, or isn't on this member's disk. */
  readonly isSound: (file: PackFile) => boolean;
}

/**
 * Whether a restore should evict values now, instead of leaving that to the next checkpoint. A
 * short history takes little memory beside the current values, and is often compacted by then.
 */
export function hasMuchToEvict({ cache, cachedBytes, dataBytes, obsolete }: KeySpace): boolean {
  const freeBytes = (cache?.options.bytesMax ?? 0) - cachedBytes;
  return obsolete.bytes > Math.min(freeBytes, dataBytes / 4);
}

/** Pauses with each `yield`. No version may be removed until the end. */
export function* evict(keys: KeySpace, saved: Saved): Generator<undefined, void> {
  const { cache, layout } = keys;
  if (cache?.source === undefined || layout === undefined) return;
  const { bytesMax } = cache.options;
  const historyBytes = Math.max(0, Math.min(HISTORY_BYTES_MAX, bytesMax - keys.movableBytes));
  const oldestKept = keys.obsolete.revisionLeaving(historyBytes) ?? Number.POSITIVE_INFINITY;
  const revision = Math.min(oldestKept - 1, saved.revision);
  yield* evictHistory(keys, layout, { revision, isSound: saved.isSound });
  for (const pack of layout.packs) {
    if (keys.cachedBytes <= bytesMax) break;
    if (!pack.isEvicted) yield* evictCurrent(keys, layout, pack, saved);
  }
  while (keys.versions.freeSlab()) yield;
}

/**
 * After a start that has read no values, or once a store has shrunk: reads the current values if
 * they fit the cache, and always those that must stay in memory. One that can't be read stays on
 * disk, where calls find it later. No version may be removed until the end.
 */
export async function loadCurrent(keys: KeySpace, bytesMax: number): Promise<void> {
  const { versions } = keys;
  const fits = keys.movableBytes <= bytesMax;
  for (const pack of keys.layout?.packs ?? []) {
    const wanted = wantedIn(keys, pack, fits);
    for (let next = 0; next < wanted.length; ) {
      const late = new LateValues(keys);
      late.isShortLived = true;
      const batch = takeBatch(late, versions, wanted, next);
      const missing = new Set(await late.tryToLoad("local"));
      late.wanted.forEach((value, nth) => {
        if (!missing.has(value)) keys.moveToMemory(batch[nth] as number, value.bytes);
      });
      late.release();
      next += batch.length;
    }
    pack.isEvicted = false;
  }
  while (versions.freeSlab());
}

/** The versions of a pack whose values are on disk, and belong in memory. */
function wantedIn(keys: KeySpace, pack: PackRows, fits: boolean): readonly number[] {
  const wanted: number[] = [];
  for (let row = 0; row < pack.versions.length; row++) {
    const version = pack.versions.get(row);
    if (version === NONE || !keys.versions.isOnDisk(version)) continue;
    if ((fits && keys.isNewest(version)) || keys.movableBytesOf(version) === 0)
      wanted.push(version);
  }
  return wanted;
}

function takeBatch(
  late: LateValues,
  versions: Versions,
  all: readonly number[],
  from: number,
): readonly number[] {
  let to = from;
  while (to < all.length && late.bytes < LOADED_BYTES)
    late.deliverTo({ value: NO_BYTES }, versions, all[to++] as number);
  return all.slice(from, to);
}

/** Evicts what the revisions up to `saved.revision` have overwritten or deleted. */
function* evictHistory(
  keys: KeySpace,
  layout: PackLayout,
  saved: Saved,
): Generator<undefined, void> {
  const cursor = new HistoryCursor(layout.evictedTo + 1);
  const visit = (version: number): boolean => {
    const older = keys.versions.older(version);
    if (older !== NONE) evictOne(keys, layout, older, saved);
    return true;
  };
  while (!cursor.read(keys, saved.revision, PART, visit)) yield;
  // While a snapshot is restored, the next pack may have more changes of the last revision.
  layout.evictedTo = Math.max(layout.evictedTo, saved.revision - 1);
}

function* evictCurrent(
  keys: KeySpace,
  layout: PackLayout,
  pack: PackRows,
  saved: Saved,
): Generator<undefined, void> {
  const bytesMax = keys.cache?.options.bytesMax ?? 0;
  for (let row = 0; row < pack.versions.length; row++) {
    if (keys.cachedBytes <= bytesMax) return;
    const version = pack.versions.get(row);
    if (version !== NONE) evictOne(keys, layout, version, saved);
    if (row % PART === PART - 1) yield;
  }
  pack.isEvicted = true;
}

function evictOne(keys: KeySpace, layout: PackLayout, version: number, { isSound }: Saved): void {
  if (keys.versions.isOnDisk(version) || keys.movableBytesOf(version) === 0) return;
  const address = layout.addressOf(version);
  if (address !== undefined && isSound(address.file)) keys.moveToDisk(version, address);
}
