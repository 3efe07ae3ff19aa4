/** What the store of snapshots says about each of them. */

import type { Index, SnapshotMeta } from "@holdfast/raft";
import type { Pack } from "../packs/pack.ts";
import type { PackTable } from "../packs/pack-table.ts";
import type { Patched } from "../packs/patches.ts";
import type { ClusterIdentity, ImageHeader } from "./image.ts";

/**
 * A snapshot that can't be used. Once another one replaces it, the file gets the ending
 * `.damaged`, which no later start looks at. It is never removed.
 */
export interface DamagedSnapshot {
  readonly name: string;
  readonly error: Error;
}

/** An installed snapshot. */
export interface Stored extends ClusterIdentity {
  readonly meta: SnapshotMeta;
  readonly name: string;
  /** With its packs. */
  readonly bytes: number;
  /** @internal Only a checkpoint has one. */
  readonly table?: PackTable;
  /** @internal Set if the state machine reads only the rows of its packs (cache-6). */
  readonly hasUnreadValues?: true;
  /** @internal Set if it is damaged in these packs, but only where it doesn't need them. */
  readonly patched?: Patched & { readonly packs: readonly Pack[]; readonly error: Error };
}

/** A snapshot that stays on disk until it is released, also if newer ones are taken. */
export interface HeldSnapshot {
  readonly index: Index;
  header(): Promise<ImageHeader>;
  /** As `SnapshotStore.stream`. */
  payload(): AsyncGenerator<Uint8Array, void, undefined>;
  /** As `SnapshotStore.file`. */
  file(): AsyncGenerator<Uint8Array, void, undefined>;
  release(): void;
}
