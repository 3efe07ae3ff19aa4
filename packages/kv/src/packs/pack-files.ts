/** What a store needs to save itself in packs. It owns their content, the replica the files. */

/** An immutable file. Among the chunks of a snapshot it stands for its bytes. */
export interface PackFile {
  readonly id: number;
  readonly length: number;
  readonly crc: number;
}

export type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array | PackFile>;

/** The packs of a replica, while it saves one snapshot. */
export interface PackFiles {
  /** Whether this pack is on disk and not known as damaged. If so, it stays for this snapshot. */
  has(file: PackFile): boolean;
  /** Whether this snapshot may list a damaged pack. See `PackFiles` of the replica. */
  keepDamaged(file: PackFile): Promise<boolean>;
  /** Writes a new pack. A chunk may be overwritten once the next is read. */
  write(chunks: (id: number) => AsyncIterable<Uint8Array>): Promise<PackFile>;
  /** Has `work` run once the snapshot is durable or has failed, while its packs still stay. */
  atEnd(work: (isDurable: boolean) => Promise<void>): void;
}

/** Reads a part of one pack. Returns fewer bytes only at its end, perhaps as a view of `into`. */
export type ReadPack = (position: number, length: number, into?: Uint8Array) => Promise<Uint8Array>;

/** The packs of a replica, from its start to its end. See `PackSource` there. */
export interface PackSource {
  readonly areSkipped: boolean;
  has(file: PackFile): boolean;
  keep(file: PackFile): () => void;
  read(file: PackFile, position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  readMany?(
    spans: readonly { readonly file: PackFile; readonly at: number; readonly end: number }[],
  ): Promise<Uint8Array | undefined>;
  reportDamage(file: PackFile, why: string): void;
  adopt(file: PackFile, chunks: AsyncIterator<Uint8Array>): Promise<void>;
  verifyAtNextStart(): Promise<void>;
  readonly willVerify?: boolean;
}

export type Crc32 = (bytes: Uint8Array, seed?: number) => number;

export interface PackSizes {
  /** A store gets packs from this size on, and keeps them down to half of it. */
  readonly thresholdBytes: number;
  readonly packBytes: number;
  /** Longer values follow the rows, and may leave memory. Only tests set it. */
  readonly inlineBytesMax?: number | undefined;
}

export const PACK_SIZES: PackSizes = { thresholdBytes: 32 << 20, packBytes: 16 << 20 };

export interface Packing extends PackSizes {
  readonly crc32: Crc32;
  /** Whether all members read packs. A store that has them doesn't ask again. */
  isAllowed(): boolean;
  /** The disk space that a checkpoint may use to clean packs now. Default: any. */
  readonly spareBytes?: () => number;
}

export interface PackReading {
  readonly crc32: Crc32;
  /** Gives other work a turn. */
  readonly pause: () => Promise<void>;
}
