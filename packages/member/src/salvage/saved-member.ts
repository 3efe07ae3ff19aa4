/** Reads a member's snapshot into memory, as far as its packs are sound. */

import { type ContentOptions, readContent, type StoreContent } from "@holdfast/kv";
import type { SnapshotMeta } from "@holdfast/raft";
import type { Disk } from "@holdfast/replica";
import {
  DamagedImage,
  isSnapshotDamage,
  joinStates,
  type SavedState,
  statesIn,
} from "@holdfast/replica";
import { placed, salvageTools } from "../state/patch-packs.ts";

export interface SavedMember {
  readonly meta: SnapshotMeta;
  readonly sessions: Uint8Array;
  /** In the order of the snapshot. That of the store has no chunks. */
  readonly states: readonly SavedState[];
  readonly store: StoreContent;
}

/** Undefined if anything but its packs is damaged, or if it isn't the snapshot of a member. */
export async function readSaved(
  disk: Disk,
  name: string,
  isWanted?: ContentOptions["isWanted"],
): Promise<SavedMember | undefined> {
  try {
    const image = await DamagedImage.open(disk, name);
    return await image.read(async (sessions, snapshot, changed) => {
      const states: SavedState[] = [];
      let store: StoreContent | undefined;
      for await (const { chunks, position, ...state } of statesIn(snapshot)) {
        const kept: Uint8Array[] = [];
        states.push({ ...state, chunks: kept });
        if (state.name === "store") {
          store = await readContent(chunks, {
            ...salvageTools(),
            isWanted,
            onDamaged: (pack) => changed.push(placed(pack, position())),
          });
        } else for await (const chunk of chunks) kept.push(chunk.slice());
      }
      return store && { meta: image.meta, sessions, states, store };
    });
  } catch (error) {
    if (isSnapshotDamage(error)) return undefined;
    throw error;
  }
}

/** The payload of this snapshot with another store. */
export async function* payloadWith(
  { sessions, states }: Pick<SavedMember, "sessions" | "states">,
  store: Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  yield sessions;
  yield* joinStates(states.map((one) => (one.name === "store" ? { ...one, chunks: store } : one)));
}
