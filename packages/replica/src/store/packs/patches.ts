/**
 * Reads a snapshot whose packs are damaged only in bytes that it doesn't need (packs-6). The state
 * machine, which alone knows what those are, names patches for them. The files stay as they are.
 */

import type { ReadableFile } from "../../ports.ts";

/** These bytes read as `bytes`, followed by zeros. */
export interface Patch {
  readonly at: number;
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** A pack whose bytes aren't those that were written. */
export interface ChangedPack {
  /** As it was written. */
  readonly listed: { readonly length: number; readonly crc: number };
  /** The number of the state machine's bytes before it. */
  readonly at: number;
  /** Its checksum now. */
  readonly crc: number;
}

/** The places of the patches count from the start of the pack, and `crc` is that with them. */
export interface PatchedPack extends ChangedPack {
  readonly patches: readonly Patch[];
}

/**
 * Gets the state machine's bytes of a damaged snapshot, unchecked. Resolves with undefined, or
 * rejects, if it has no packs or needs something that is damaged.
 */
export type PatchPacks = (
  chunks: AsyncIterable<Uint8Array>,
) => Promise<readonly PatchedPack[] | undefined>;

/** What makes the image of a damaged snapshot a sound one. */
export interface Patched {
  /** In the order of their places, which count from the start of the image. */
  readonly patches: readonly Patch[];
  /** The checksum of the payload with them. */
  readonly payloadCrc: number;
}

/** Reads up to the next border of a patch. Patched bytes aren't read, as they may be gone. */
export async function readPatched(
  file: ReadableFile,
  patches: readonly Patch[],
  from: number,
  to: number,
): Promise<Uint8Array> {
  const patch = patches.find(({ at, length }) => at + length > from);
  if (patch === undefined || patch.at > from) {
    return await file.read(from, Math.min(to, patch?.at ?? to) - from);
  }
  const part = new Uint8Array(Math.min(to, patch.at + patch.length) - from);
  part.set(patch.bytes.subarray(from - patch.at, from - patch.at + part.length));
  return part;
}
