/**
 * Finds out how much history must go before a damaged pack can be written again (cache-10).
 *
 * A store that fits the cache has all current values in memory, but not the overwritten ones. If a
 * damaged pack has lost one of those, no checkpoint can write that pack again, and memory may have
 * the only sound copy of its current values.
 */

import { neededIn, type PackRows } from "../packs/pack-layout.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { LateValues } from "./late-values.ts";

/** Values that are read at a time, in bytes. */
const BATCH_BYTES = 1 << 20;
/** Versions that are looked at between two pauses. */
const PART = 4096;

/**
 * The last revision that has overwritten or deleted a value of these packs which can't be read, or
 * undefined if there is none. No version may be removed until the end.
 */
export async function lastLostRevision(
  keys: KeySpace,
  damaged: readonly PackRows[],
  pause: () => Promise<void>,
): Promise<number | undefined> {
  const { versions, log } = keys;
  const lost = await unreadableIn(keys, damaged);
  for (let at = lost.size > 0 ? log.length - 1 : -1; at >= 0; at--) {
    const version = log.get(at);
    if (lost.has(versions.older(version))) return versions.modRevision(version);
    if (at % PART === 0) await pause();
  }
  return undefined;
}

async function unreadableIn(keys: KeySpace, packs: readonly PackRows[]): Promise<Set<number>> {
  const lost = new Set<number>();
  const onDisk = [...neededIn(packs)].filter((version) => keys.versions.isOnDisk(version));
  for (let next = 0; next < onDisk.length; ) {
    const [late, first] = [new LateValues(keys), next];
    while (next < onDisk.length && late.bytes < BATCH_BYTES) late.take(onDisk[next++] as number);
    const missing = new Set(await late.tryToLoad("local").finally(() => late.release()));
    for (const [nth, value] of late.wanted.entries()) {
      if (missing.has(value)) lost.add(onDisk[first + nth] as number);
    }
  }
  return lost;
}
