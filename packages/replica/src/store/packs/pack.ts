/**
 * A pack is an immutable file with a part of a large state. Snapshots share it instead of copying
 * it; one that does so is a checkpoint. Only the state machine knows what the bytes mean.
 */

import type { PatchPacks } from "./patches.ts";

/** Among the chunks of a snapshot it stands for its bytes. */
export interface Pack {
  readonly id: number;
  readonly length: number;
  readonly crc: number;
}

export type Piece = Uint8Array | Pack;
export type Pieces = Iterable<Piece> | AsyncIterable<Piece>;

/** What a state machine may do while one snapshot is saved. */
export interface PackFiles {
  /** Whether this pack is on disk and not known as damaged. If so, it stays for this snapshot. */
  has(pack: Pack): boolean;
  /** Writes a new pack. A chunk may be overwritten once the next is read. */
  write(chunks: (id: number) => Iterable<Uint8Array>): Promise<Pack>;
}

export interface PackingMachine {
  /** Takes the place of `snapshot`. `restore` gets the bytes of each pack where it stood. */
  readonly saveWithPacks?: ((resume: () => void, files: PackFiles) => Pieces) | undefined;
  /** Without it, any damage in a pack makes the snapshots with that pack unusable. */
  readonly patchPacks?: PatchPacks | undefined;
}

export function isPack(piece: Piece): piece is Pack {
  return (piece as Partial<Pack>).crc !== undefined;
}

export function packName(id: number): string {
  return `pack-${id.toString(16).padStart(12, "0")}.pack`;
}

/** Undefined for other files. */
export function packIdOf(name: string): number | undefined {
  const digits = /^pack-([0-9a-f]{12})\.pack$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}
