/**
 * Makes a snapshot readable whose packs are damaged only where it doesn't need them (packs-6).
 * Patches replace the damaged bytes, so that every reader accepts the packs and sees none of them.
 */

import type { Crc32 } from "../packs/pack-files.ts";
import { hasBit } from "../snapshot/read-frames.ts";
import type { Frame } from "../snapshot/snapshot-frame.ts";
import { fillerBlock, type Patch, type SalvageTools, type Span, scanPack } from "./scan-pack.ts";
import { type FoundPack, framesWithPacks } from "./whole-packs.ts";

/** A damaged pack. Its `crc` is that of the patched bytes. */
export interface PatchedPack extends FoundPack {
  /** They don't overlap. */
  readonly patches: readonly Patch[];
}

const NO_BYTES = new Uint8Array(0);

/**
 * Yields each damaged pack as soon as it has been read. Throws if the snapshot needs something that
 * is damaged.
 */
export async function* patchedPacks(
  chunks: AsyncIterable<Uint8Array>,
  tools: SalvageTools,
): AsyncGenerator<PatchedPack, void> {
  for await (const part of framesWithPacks(chunks, tools.crc32)) {
    if (part.found === undefined || part.found.crc === part.found.listed.crc) continue;
    const { frame, found, bytes } = part;
    const patches = patchesOf(await scanPack(bytes, frame.pack, tools), frame.pack, tools.crc32);
    for (const patch of patches) {
      bytes.fill(0, patch.at, patch.at + patch.length).set(patch.bytes, patch.at);
    }
    yield { ...found, crc: tools.crc32(bytes), patches };
  }
}

function patchesOf(
  spans: readonly Span[],
  { id, rows: total, needed }: NonNullable<Frame["pack"]>,
  crc32: Crc32,
): readonly Patch[] {
  const joined = withOneGap(spans);
  const unread = joined.reduce((left, { rows }) => left - (rows?.length ?? 0), total);
  const patches: Patch[] = [];
  let nth = 0;
  const leaveOut = (): void => {
    if (hasBit(needed, nth)) throw new Error("The store needs a row that is damaged");
  };
  for (const { start, end, rows, patches: corrections } of joined) {
    patches.push(...corrections);
    for (const { row, damagedAt } of rows ?? []) {
      if (damagedAt !== undefined) {
        leaveOut();
        patches.push({ at: damagedAt, length: row.valueBytes, bytes: NO_BYTES });
      }
      nth++;
    }
    if (rows !== undefined) continue;
    for (const last = nth + unread; nth < last; nth++) leaveOut();
    const bytes = fillerBlock(end - start, unread, id, crc32);
    if (unread === 0 || bytes.length > end - start) throw new Error("A pack has foreign blocks");
    patches.push({ at: start, length: end - start, bytes });
  }
  return patches;
}

/** Between two unreadable spans the numbers of the rows are unknown, and so are their bits. */
function withOneGap(spans: readonly Span[]): readonly Span[] {
  const first = spans.findIndex(({ rows }) => rows === undefined);
  const last = spans.findLastIndex(({ rows }) => rows === undefined);
  const [from, to] = [spans[first], spans[last]];
  if (from === undefined || to === undefined) return spans;
  return spans.toSpliced(first, last - first + 1, { ...from, end: to.end });
}
