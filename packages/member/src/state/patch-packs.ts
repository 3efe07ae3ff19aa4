/** Lets a member start with packs that are damaged only where it doesn't need them (packs-6). */

import { type PatchedPack, patchedPacks, type SalvageTools } from "@holdfast/kv";
import { bitsFromEnd, crc32, type PatchPacks, statesIn } from "@holdfast/replica";

/** The version of the store's snapshots from which on they may have packs. */
const PACKS_VERSION = 3;

/** `pause` gives other work a turn. A command of the operator has no other work. */
export function salvageTools(pause: () => Promise<void> = async () => {}): SalvageTools {
  return { crc32, bitsFromEnd, pause };
}

export function packPatcher(tools: SalvageTools = salvageTools()): PatchPacks {
  return async (snapshot) => {
    for await (const { name, version, chunks, position } of statesIn(snapshot)) {
      if (name !== "store") continue;
      if (version < PACKS_VERSION) break;
      const packs: PatchedPack[] = [];
      for await (const pack of patchedPacks(chunks, tools)) packs.push(placed(pack, position()));
      return packs;
    }
    return undefined;
  };
}

/**
 * The store counts only its own bytes, and the replica those of all machines. A pack is a single
 * chunk among them, so `end`, up to which they have been read, tells where it begins.
 */
export function placed<P extends Omit<PatchedPack, "patches">>(pack: P, end: number): P {
  return { ...pack, at: end - pack.listed.length };
}
