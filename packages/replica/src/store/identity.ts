/**
 * The identity of a directory, in a file next to the log: the node it belongs to, its own random
 * id, the founding record of the cluster, and a random word for each start. Other nodes remember
 * these, so they recognize a directory that was emptied, swapped or restored from an old copy.
 */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { FORMATS, UNRECORDED_FORMAT } from "../basics/formats.ts";
import { StoreIdentityError } from "../basics/identity-errors.ts";
import { joinedId } from "../basics/node-id.ts";
import { type Disk, type DiskFile, isFull } from "../ports.ts";
import { isDataFile } from "./data-files.ts";
import { type Founding, isFounder } from "./founding.ts";
import { decodeIdentity, encodeIdentity, type IdentityContent } from "./identity-bytes.ts";
import { StoreIncompleteError } from "./store-errors.ts";
import { refuseUnconverted } from "./unconverted.ts";
import type { StoreIdentity } from "./wal/segment-header.ts";

export const IDENTITY_NAME = "identity.dat";
/** The identity that the next start gives to this directory: see `Identity.leaveFor`. */
export const JOINING_NAME = "identity.joining";
const NEW_NAME = "identity.tmp";
/** Holds the space for the identity with a new cluster format: see `Identity.reserveSpace`. */
const SPARE_NAME = "identity-spare.tmp";
/** The spare is this much longer than the identity, which may yet get its founding record. */
const SPARE_MARGIN_BYTES = 1024;
/** Number of starts whose words are kept. A peer that remembers an older start is believed. */
const WORDS_MAX = 64;

/** A start of the node on this directory. */
export interface Start {
  /** The number of this start on this directory, from 1. */
  readonly number: number;
  /** A random number that only this start has. */
  readonly word: number;
}

export interface IdentityOptions {
  /** The id in the options. */
  readonly number: NodeId;
  /**
   * The founding record to use if the directory is empty; undefined if the nodes found the
   * cluster themselves.
   */
  readonly founding: Founding | undefined;
  /** Random integers from 0 to 2^32 - 1. */
  readonly random: () => number;
  /** A directory that has never had a cluster takes `number`, even if it has another. */
  readonly mayRenumber?: boolean;
}

/**
 * Reads the identity of this directory, or creates one if the directory is empty. Rejects with
 * `StoreIdentityError`, `StoreIncompleteError`, `IdentityDamagedError`, `StoreVersionError` or
 * a `DiskError`.
 */
export async function openIdentity(disk: Disk, options: IdentityOptions): Promise<Identity> {
  const { number, random } = options;
  const names = await disk.list();
  if (names.includes(IDENTITY_NAME)) {
    const content = await readIdentity(disk);
    if (content.number !== number && options.mayRenumber && content.founding === undefined) {
      // Its log is empty, but has the old number. Without starts, a missing log is not damage.
      await writeIdentity(disk, { ...content, starts: 0, words: [] });
      for (const name of names.filter(isDataFile)) await disk.remove(name);
      await disk.syncDirectory();
      return await createIdentity(disk, options);
    }
    if (content.number !== number) {
      const remedy =
        content.founding?.origin && content.starts === 1
          ? "restore on one member only, with --id for its number, and start the others empty"
          : `check the path, or start this member as number ${content.number}`;
      throw new StoreIdentityError(IDENTITY_NAME, "node", number, content.number, remedy);
    }
    return new Identity(disk, random, content);
  }
  await refuseUnconverted(disk, names);
  if (names.some(isDataFile)) throw new StoreIncompleteError("identity");
  return await createIdentity(disk, options);
}

async function createIdentity(disk: Disk, options: IdentityOptions): Promise<Identity> {
  const { number, founding, random } = options;
  const founder = founding?.founders.find(({ id }) => id === number);
  const storeId = founder?.storeId ?? drawId(random);
  const content = { number, storeId, founding, starts: 0, words: [] };
  await writeIdentity(disk, content);
  return new Identity(disk, random, content);
}

/**
 * Reads the identity of this directory. Rejects with `IdentityDamagedError`, `StoreVersionError` or
 * a `DiskError`.
 */
export async function readIdentity(
  disk: Disk,
  name: string = IDENTITY_NAME,
): Promise<IdentityContent> {
  const file = await disk.open(name);
  try {
    return decodeIdentity(name, await file.read(0, file.size));
  } finally {
    await file.close();
  }
}

/**
 * Gives an empty directory a new identity for the node that lost `earlier`. It may not found a
 * cluster: together with other nodes that lost their data, it would replace the existing one.
 */
export async function joinOnly(
  disk: Disk,
  { number, founding }: IdentityContent,
  random: () => number,
): Promise<void> {
  const storeId = drawId(random);
  const cluster = founding && { clusterId: founding.clusterId, founders: [] };
  await writeIdentity(disk, { number, storeId, founding: cluster, starts: 0, words: [] });
}

/** See `Identity.nodeId`. */
export function nodeIdOf({ number, storeId, founding }: IdentityContent): NodeId {
  const mayBeFounder = founding === undefined || isFounder(founding, { id: number, storeId });
  return mayBeFounder ? number : joinedId(number, storeId);
}

/** What the log of this directory is marked with. */
export function directoryOf({ number, storeId }: IdentityContent): StoreIdentity {
  return { nodeId: number, storeId };
}

export class Identity {
  /** Set when the node gives way to another cluster. Resolves once it has recorded that. */
  leaving: Promise<void> | undefined;
  readonly #disk: Disk;
  readonly #random: () => number;
  #content: IdentityContent;
  #rewriting: Promise<void> | undefined;
  /** The newest format that `allowFormat` was asked for. It may not be on disk yet. */
  #askedFormat: number | undefined;
  #hasSpare = false;

  /** @internal Use `openIdentity`. */
  constructor(disk: Disk, random: () => number, content: IdentityContent) {
    this.#disk = disk;
    this.#random = random;
    this.#content = content;
  }

  /** The id in the options. */
  get number(): NodeId {
    return this.#content.number;
  }

  /**
   * The id in the cluster. No other directory ever has it, because this one's votes and
   * acknowledgments belong to it (identity-1). Until the node knows its cluster, it uses `number`.
   */
  get nodeId(): NodeId {
    return nodeIdOf(this.#content);
  }

  /** The id that this directory has if it joins a founded cluster. */
  get joinedId(): NodeId {
    return joinedId(this.#content.number, this.#content.storeId);
  }

  get storeId(): number {
    return this.#content.storeId;
  }

  /** Whether `allowPacks` has ever marked this directory. */
  get mayHavePacks(): boolean {
    return this.#content.mayHavePacks === true;
  }

  /** The newest recorded cluster format that this directory may hold, or is about to. */
  get format(): number | undefined {
    return this.#askedFormat ?? this.#content.format;
  }

  /** What the log of this directory is marked with. */
  get directory(): StoreIdentity {
    return directoryOf(this.#content);
  }

  /** Undefined until the cluster is founded and this node belongs to it. */
  get founding(): Founding | undefined {
    const { founding } = this.#content;
    return founding?.founders.length === 0 ? undefined : founding;
  }

  /** 0 until this directory belongs to a cluster, or may only join one. */
  get clusterId(): number {
    return this.#content.founding?.clusterId ?? 0;
  }

  /** True if a process has run on this directory, so there must be a log. */
  get wasStarted(): boolean {
    return this.#content.starts > 0;
  }

  /** The current start. */
  get start(): Start {
    const { starts, words } = this.#content;
    return { number: starts, word: words.at(-1) ?? 0 };
  }

  /** False if this directory never had that start: it is an older copy, or another directory. */
  remembers({ number, word }: Start): boolean {
    const { starts, words } = this.#content;
    if (number > starts) return false;
    const known = words[words.length - 1 - (starts - number)];
    return known === undefined || known === word;
  }

  /**
   * Records this start. Call it once the log is open, and before any other node hears from
   * this process.
   */
  async begin(): Promise<void> {
    const { starts, words } = this.#content;
    const next = [...words, drawId(this.#random)].slice(-WORDS_MAX);
    await this.#change({ starts: starts + 1, words: next });
  }

  /** Writes the founding record to disk. A restore gives the format of what it has copied, too. */
  saveFounding(founding: Founding, more: Pick<IdentityContent, "format"> = {}): Promise<void> {
    assert(founding.clusterId !== 0, "identity: a record without a cluster");
    assert([0, founding.clusterId].includes(this.clusterId), "identity: enters a second cluster");
    assert(this.leaving === undefined, "identity: enters a cluster while it leaves");
    return this.#change({ founding, ...more });
  }

  /**
   * Makes the next start set all files aside, and join this cluster instead (identity-10). If the
   * disk fails, that start runs as before until it is called again.
   */
  leaveFor(clusterId: number, number: NodeId): void {
    assert(clusterId !== this.clusterId, "identity: leaves for its own cluster");
    if (this.leaving !== undefined) return;
    const founding = { clusterId, founders: [] };
    const next = { number, storeId: this.newId(), founding, starts: 0, words: [] };
    const write = (): Promise<void> => writeIdentity(this.#disk, next, JOINING_NAME);
    // Both use the same temporary file.
    this.leaving = (this.#rewriting?.then(write) ?? write()).catch(() => {});
  }

  /** Replaces a damaged file by the content in memory. */
  rewrite(parts: Pick<IdentityContent, "mayHavePacks" | "format"> = {}): Promise<void> {
    const change = (): Promise<void> => this.#change(parts);
    this.#rewriting = this.leaving ?? this.#rewriting?.then(change, change) ?? change();
    return this.#rewriting;
  }

  /** See `PackOwner`. */
  async allowPacks(): Promise<void> {
    if (!this.#content.mayHavePacks) await this.rewrite({ mayHavePacks: true });
  }

  /** Whether the file says already that the directory may hold data of this cluster format. */
  allows(format: number): boolean {
    return format <= (this.#content.format ?? UNRECORDED_FORMAT);
  }

  /**
   * Lets `allowFormat` succeed on a disk that is full by then. The log has its space reserved too,
   * so the entry that begins a format would otherwise stop members that could still take deletes.
   */
  async reserveSpace(): Promise<void> {
    const bytes = new Uint8Array(encodeIdentity(this.#content).length + SPARE_MARGIN_BYTES);
    try {
      await fill(await this.#disk.create(SPARE_NAME), bytes);
      this.#hasSpare = true;
    } catch (error) {
      if (!isFull(error)) throw error;
    }
  }

  /** Resolves once releases without this cluster format refuse the directory (formats-2). */
  async allowFormat(format: number): Promise<void> {
    if (this.allows(format)) return;
    this.#askedFormat = Math.max(format, this.#askedFormat ?? format);
    const hadSpare = this.#hasSpare;
    await this.rewrite({ format: this.#askedFormat });
    // The next format needs that space too, and the replaced file has just freed it.
    if (hadSpare && !this.allows(FORMATS.newest)) await this.reserveSpace();
  }

  /** A new random id. */
  newId(): number {
    return drawId(this.#random);
  }

  /** Changes the content once it is on disk, because other nodes will rely on it. */
  async #change(parts: Partial<IdentityContent>): Promise<void> {
    const next = { ...this.#content, ...parts };
    const usesSpare = this.#hasSpare && parts.format !== undefined;
    if (usesSpare) this.#hasSpare = false;
    await (usesSpare ? writeIntoSpare : writeIdentity)(this.#disk, next);
    const isKept = this.clusterId === 0 || next.founding?.clusterId === this.clusterId;
    assert(isKept, "identity: a concurrent write has replaced the founding record");
    this.#content = next;
  }
}

/** Writes the identity of a directory. Replaces an existing one atomically. */
export async function writeIdentity(
  disk: Disk,
  content: IdentityContent,
  name: string = IDENTITY_NAME,
): Promise<void> {
  await fill(await disk.create(NEW_NAME), encodeIdentity(content));
  await disk.rename(NEW_NAME, name);
  await disk.syncDirectory();
}

/** Like `writeIdentity`, but it overwrites the spare file, which needs no new space. */
async function writeIntoSpare(disk: Disk, content: IdentityContent): Promise<void> {
  await fill(await disk.open(SPARE_NAME), encodeIdentity(content));
  await disk.rename(SPARE_NAME, IDENTITY_NAME);
  await disk.syncDirectory();
}

/** Makes these bytes the whole content of the file, syncs it, and closes it. */
async function fill(file: DiskFile, bytes: Uint8Array): Promise<void> {
  try {
    file.write(0, bytes);
    if (file.size > bytes.length) await file.truncate(bytes.length);
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * A random id, from `JOINED_ID_MIN` to 2^48 - 1: short to encode, and practically unique. `random`
 * returns integers from 0 to 2^32 - 1.
 */
export function drawId(random: () => number): number {
  return Math.max(random() >>> 0, 2 ** 16) * 2 ** 16 + (random() >>> 16);
}
