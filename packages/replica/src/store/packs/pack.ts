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

export interface PackSpan {
  readonly file: Pack;
  readonly at: number;
  readonly end: number;
}

export type Piece = Uint8Array | Pack;
export type Pieces = Iterable<Piece> | AsyncIterable<Piece>;

/** What a state machine may do while one snapshot is saved. */
export interface PackFiles {
  /** Whether this pack is on disk and not known as damaged. If so, it stays for this snapshot. */
  has(pack: Pack): boolean;
  /**
   * Lets this snapshot list a damaged pack that can't be written again. Resolves with false if an
   * older snapshot and the log may still have what the pack has lost, because this snapshot would
   * replace them (cache-7).
   */
  keepDamaged(pack: Pack): Promise<boolean>;
  /** Writes a new pack. A chunk may be overwritten once the next is read. */
  write(chunks: (id: number) => Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Pack>;
  /** Has `work` run once the snapshot is durable or has failed, while its packs still stay. */
  atEnd(work: (isDurable: boolean) => Promise<void>): void;
}

/** What a state machine may do with packs at any time, so that its state needn't fit in memory. */
export interface PackSource {
  /** The snapshot that is being restored has zeros in place of its packs: read their files. */
  readonly areSkipped: boolean;
  /** Whether this pack is on disk and not known as damaged. */
  has(pack: Pack): boolean;
  /** The file stays until the returned function is called, whichever snapshots list it. */
  keep(pack: Pack): () => void;
  /** Like `DiskFile.read`. Rejects with a `DiskError`. */
  read(pack: Pack, position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /** See `Disk.readMany`. The spans of a pack must follow each other. */
  readMany?(spans: readonly PackSpan[]): Promise<Uint8Array | undefined>;
  /** The next checkpoint must not list this pack. */
  reportDamage(pack: Pack, why: string): void;
  /**
   * Gives a pack of the snapshot that is being restored a file of its own, unless it has one or the
   * disk is full. It may leave chunks unread. The file stays for the next checkpoint.
   */
  adopt(pack: Pack, chunks: AsyncIterator<Uint8Array>): Promise<void>;
  /** Makes the next start read every byte. Never rejects. */
  verifyAtNextStart(): Promise<void>;
  /** This process has asked for that, and no sound checkpoint has followed. */
  readonly willVerify?: boolean;
}

/** A state machine that reads its packs while it runs. */
export interface PackUser {
  /** A start skips the values of a checkpoint whose image has more bytes than this. */
  readonly skipsValuesFrom: number;
  /** Called at the start, before a snapshot is restored. */
  attach(source: PackSource): void;
  /** Rejects if anything is damaged that such a start reads, and like `read`. */
  verifyRows(
    pack: Pack,
    read: (position: number, length: number, into?: Uint8Array) => Promise<Uint8Array>,
  ): Promise<void>;
}

export interface PackingMachine {
  /** Takes the place of `snapshot`. `restore` gets the bytes of each pack where it stood. */
  readonly saveWithPacks?: ((resume: () => void, files: PackFiles) => Pieces) | undefined;
  /** Without it, any damage in a pack makes the snapshots with that pack unusable. */
  readonly patchPacks?: PatchPacks | undefined;
  readonly packUser?: PackUser | undefined;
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
