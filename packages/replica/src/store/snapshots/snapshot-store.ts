/**
 * Stores the snapshots of this replica. Each is written to a temporary file, then installed by a
 * rename. Only the newest ones are kept (§7).
 */

import type { Index, SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { type Disk, DiskError } from "../../ports.ts";
import { setAsideDamaged } from "../damaged-file.ts";
import { streamImage, streamWithoutPacks } from "../packs/checkpoint.ts";
import { type Pack, type PackUser, type Pieces, packName } from "../packs/pack.ts";
import { PackReader } from "../packs/pack-reader.ts";
import { type FoundPacks, type PackOwner, PackStore } from "../packs/pack-store.ts";
import type { PatchPacks } from "../packs/patches.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import {
  incomingName,
  incomingPackName,
  SAVING_NAME,
  snapshotIndexOf,
  snapshotName,
} from "./file-names.ts";
import { type ClusterIdentity, writeImage } from "./image.ts";
import type { IncomingSnapshot } from "./incoming-snapshot.ts";
import { KeptSnapshots } from "./kept-snapshots.ts";
import type { Chunk } from "./read-chunk.ts";
import { ReceivedSnapshots } from "./received-snapshots.ts";
import { SnapshotReads } from "./snapshot-reads.ts";
import { SpaceMeter } from "./space-meter.ts";
import type { DamagedSnapshot, HeldSnapshot, Stored } from "./stored.ts";

/** Default number of snapshots to keep. With two, one of them may get damaged. */
export const SNAPSHOTS_KEPT = 2;

export interface SnapshotOptions {
  readonly identity: ClusterIdentity;
  /** Size of the chunks in which snapshots are read and sent to peers, in bytes. */
  readonly chunkBytes: number;
  /** Number of good snapshots to keep. Default 2. */
  readonly kept?: number;
  /** @internal Without it, no packs can be written. */
  readonly packOwner?: PackOwner;
  /** @internal */
  readonly patchPacks?: PatchPacks | undefined;
  /** @internal */
  readonly packUser?: PackUser | undefined;
}

type Content = Pick<Stored, "bytes" | "format" | "table" | "hasUnreadValues">;

export class SnapshotStore {
  /** For a warning: the unusable snapshots that `openSnapshots` found, or the last one since. */
  damaged: readonly DamagedSnapshot[];
  /** Whether this snapshot is being sent. If so, it is kept even if it is old. */
  isSending: (index: Index) => boolean = () => false;
  /** @internal Where the durable log begins. A start can't use a snapshot from before that. */
  logStart: () => Index = () => 0;
  /** @internal Called when a save begins, with `SpaceMeter.ended`. */
  onSave: (ended: Promise<void>) => void = () => {};
  /** @internal Set while a snapshot is being written. */
  saving: Pick<SpaceMeter, "bytes" | "ended"> | undefined;
  /** @internal */
  readonly packs: PackStore;
  /** @internal */
  readonly reader: PackReader;
  readonly #disk: Disk;
  readonly #options: SnapshotOptions;
  readonly #kept: KeptSnapshots;
  readonly #reads: SnapshotReads;
  readonly #received: ReceivedSnapshots;
  /** Damaged files that still have the name of a snapshot. */
  readonly #damagedNames: Set<string>;
  /** Those of them that a start may still be able to use (packs-6). */
  readonly #patchableNames = new Set<string>();
  #saving: Promise<void> = Promise.resolve();
  /** Snapshots that have their name, or are about to, but aren't in `#kept` yet. */
  readonly #installing = new Set<Index>();
  /** The last `dropOld` has failed, so files may be left that `#kept` no longer has. */
  #hasLeftovers = false;

  /** @internal Use `openSnapshots`. */
  constructor(
    disk: Disk,
    options: SnapshotOptions,
    stored: readonly Stored[],
    damaged: readonly DamagedSnapshot[],
    packs: FoundPacks = { sound: [], names: [] },
  ) {
    this.packs = new PackStore(disk, options.packOwner, packs);
    this.reader = new PackReader(disk, this.packs);
    this.#disk = disk;
    this.#options = options;
    this.#kept = new KeptSnapshots(stored, options.kept ?? SNAPSHOTS_KEPT);
    this.#reads = new SnapshotReads(disk, options, this.#kept, this.packs, this.reader);
    this.damaged = damaged;
    this.#damagedNames = new Set(damaged.map(({ name }) => name));
    this.#received = new ReceivedSnapshots({ ...options, disk, packs: this.packs });
  }

  /** The usable snapshots, oldest first. */
  get stored(): readonly Stored[] {
    return this.#kept.all;
  }

  /** The newest usable snapshot. */
  newest(): SnapshotMeta | undefined {
    return this.#kept.newest();
  }

  /**
   * The log must be kept after this index, so that the replica can start from the oldest kept
   * snapshot as well as from the newest. 0, for the whole log, while there are fewer snapshots than
   * should be kept.
   */
  get logNeededAfter(): Index {
    return this.#kept.logNeededAfter;
  }

  /** @internal Whether `dropOld` has something to remove. */
  get hasUnneeded(): boolean {
    if (this.#hasLeftovers || (this.packs.hasReleased && this.#kept.all.length > 0)) return true;
    if (this.#kept.all.length < 2) return false;
    const oldest = this.#oldestUseful();
    return this.#kept.all.some(({ meta: { index } }) => index < oldest && !this.#isInUse(index));
  }

  /** @internal Whether this snapshot is on disk, and not known to be damaged. */
  has(index: Index): boolean {
    return this.#kept.find(index) !== undefined;
  }

  /**
   * @internal For a full disk: the snapshots before this one are no longer kept in case it gets
   * damaged. The caller must have verified it (space-2).
   */
  giveUpBefore(index: Index): void {
    this.#kept.giveUpBefore(index);
  }

  /** @internal Backups of the snapshots that were given up no longer keep them, and fail. */
  releaseGivenUp(): void {
    this.#kept.releaseGivenUp();
  }

  /** Stops using a snapshot that was found damaged. Its file stays until it is replaced. */
  markDamaged(stored: Stored, error: Error): void {
    const { name } = stored;
    this.#kept.retain((other) => other !== stored);
    this.damaged = [{ name, error }];
    // A file that only couldn't be read may be sound. If it were set aside, a crash could come
    // before its replacement has the name.
    if (!(error instanceof DiskError)) this.#damagedNames.add(name);
    if (stored.table !== undefined || stored.patched !== undefined) this.#patchableNames.add(name);
  }

  /** @internal Stops using a pack that was found damaged, and all snapshots that list it. */
  markPackDamaged(pack: Pack, error: Error): void {
    this.packs.markDamaged(pack);
    for (const stored of this.#kept.all) {
      if (stored.table?.packs.some(({ id }) => id === pack.id)) this.markDamaged(stored, error);
    }
  }

  /** Size of a snapshot file, in bytes; 0 if there is no such snapshot. */
  bytesOf(index: Index): number {
    return this.#kept.find(index)?.bytes ?? 0;
  }

  /**
   * Saves a snapshot of the application's state. Resolves when it is on disk and older ones that
   * are no longer needed are removed. Rejects with a `DiskError`, or with the error that `chunks`
   * throws; then nothing was installed. Calls queue up.
   */
  save(meta: SnapshotMeta, chunks: Pieces): Promise<void> {
    const saved = this.#saving.then(() => this.#save(meta, chunks));
    this.#saving = saved.catch(() => undefined);
    return saved;
  }

  /**
   * Yields the application's bytes. Throws `SnapshotMissingError`, or `SnapshotDamagedError`,
   * possibly only after the last chunk. So don't rely on any of it before the end. With `areViews`,
   * each chunk overwrites the last.
   */
  stream(index: Index, areViews = false): AsyncGenerator<Uint8Array, void, undefined> {
    return this.#reads.stream(index, areViews);
  }

  /** @internal Like `stream`, for the state machine: see `PackSource.areSkipped`. */
  streamToMachine(index: Index, areViews: boolean): AsyncGenerator<Uint8Array, void> {
    return this.#reads.streamToMachine(index, areViews);
  }

  /** @internal */
  get chunkBytes(): number {
    return this.#options.chunkBytes;
  }

  /** Yields the file in chunks. Throws `SnapshotMissingError` if it is gone or can't be read. */
  file(index: Index): AsyncGenerator<Uint8Array, void, undefined> {
    return this.#reads.file(index);
  }

  /** For a backup. */
  holdNewest(): HeldSnapshot {
    return this.#reads.holdNewest();
  }

  /**
   * Reads a chunk of the file for a peer. `undefined` if the snapshot is gone or can't be read.
   * For `announcesPacks`, see `readChunk`.
   */
  chunk(
    index: Index,
    offset: number,
    announcesPacks = false,
    into?: Uint8Array,
  ): Promise<Chunk | undefined> {
    return this.#reads.chunk(index, offset, announcesPacks, into);
  }

  /**
   * Stores a chunk of an incoming snapshot. A chunk at offset 0 starts again. A repeated chunk, or
   * one of a snapshot that was already checked, changes nothing (E17). Calls queue up.
   */
  receive(chunk: SnapshotChunk): Promise<void> {
    return this.#received.receive(chunk);
  }

  /** Whether this snapshot was received completely and is undamaged. */
  check(meta: SnapshotMeta): Promise<boolean> {
    return this.#received.check(meta);
  }

  /** Yields the payload of a received snapshot that has just passed `check`, without its packs. */
  streamReceived(meta: SnapshotMeta): AsyncGenerator<Uint8Array, void, undefined> {
    const [name, table] = [incomingName(meta.index), this.#received.checked(meta)?.table];
    if (table !== undefined) return streamWithoutPacks(this.#disk, name, table);
    return streamImage(this.#disk, name, this.#options);
  }

  /** Removes a checked snapshot that will not be installed. */
  discard(meta: SnapshotMeta): Promise<void> {
    return this.#received.discard(meta);
  }

  /** @internal Removes the part of a snapshot that has arrived, as the rest never will. */
  dropIncoming(): Promise<void> {
    return this.#received.dropIncoming();
  }

  /**
   * Installs a received snapshot that was checked before. Does nothing if it is already installed.
   */
  install(meta: SnapshotMeta): Promise<void> {
    return this.#received.inTurn(async () => {
      const incoming = this.#received.checked(meta);
      if (incoming === undefined) {
        assert(this.#kept.find(meta.index) !== undefined, "snapshots.install: nothing was checked");
        return;
      }
      await incoming.sync();
      await this.#installReceived(incoming);
      await this.dropOld();
      await this.#received.forgetBefore(meta.index);
    });
  }

  /** @internal Installs a synced file that holds a plain snapshot of this cluster. */
  adopt(meta: SnapshotMeta, bytes: number, name: string): Promise<void> {
    return this.#installFile(meta, { bytes, format: this.#options.identity.format }, name);
  }

  /** Waits for pending operations, then closes the files. */
  async close(): Promise<void> {
    await this.#saving;
    await this.reader.close();
    await this.#received.close();
  }

  async #save(meta: SnapshotMeta, chunks: Pieces): Promise<void> {
    // A crash may have left packs behind that take the space for this one.
    await this.packs.removeUnlisted(() => this.#kept.all);
    // The scrubber may take hours to get to a pack, and memory has its last copy until then.
    for (const pack of await this.packs.missing()) {
      this.markPackDamaged(
        pack,
        new SnapshotDamagedError(packName(pack.id), "the file is missing"),
      );
    }
    const meter = new SpaceMeter(this.#disk, () => this.#abandon());
    this.packs.meter = meter;
    this.saving = meter;
    this.onSave(meter.ended);
    let isDurable = false;
    try {
      await this.#installFile(meta, await this.#write(meta, chunks, meter), SAVING_NAME);
      isDurable = true;
    } catch (error) {
      throw meter.explain(error);
    } finally {
      this.saving = undefined;
      meter.end();
      await this.packs.end(isDurable);
      this.packs.release();
    }
    await this.dropOld();
  }

  async #write(meta: SnapshotMeta, chunks: Pieces, meter: SpaceMeter): Promise<Content> {
    const { clusterId, format } = this.#options.identity;
    try {
      // A follower may apply the entry that begins a format before it has stored that (formats-2).
      if (format !== undefined) await this.#options.packOwner?.allowFormat(format);
      const file = await meter.create(SAVING_NAME);
      const content = await writeImage(file, { clusterId, format }, meta, chunks);
      meter.requireWritten();
      // The names of the packs must be durable before that of a checkpoint (packs-1).
      if (content.table !== undefined) await this.#disk.syncDirectory();
      await file.close();
      return format === undefined ? content : { ...content, format };
    } catch (error) {
      await meter.giveUp();
      throw error;
    }
  }

  /**
   * Removes half-written files, which would only take space. If this fails too, the next save or
   * start removes them.
   */
  async #abandon(): Promise<void> {
    await this.packs.abandon();
    try {
      await this.#disk.remove(SAVING_NAME);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  async #installReceived(incoming: IncomingSnapshot): Promise<void> {
    const { meta, name, bytes, table, format } = incoming;
    const packs = table?.packs ?? [];
    const releases = packs.map((pack) => this.packs.keep(pack));
    try {
      await this.#received.release(incoming);
      for (const pack of packs)
        await this.packs.install(pack, incomingPackName(meta.index, pack.id));
      // The names of the packs must be durable before that of a checkpoint (packs-1).
      if (table !== undefined) await this.#disk.syncDirectory();
      const isLarge = bytes > (this.#options.packUser?.skipsValuesFrom ?? bytes);
      const unread = isLarge && { hasUnreadValues: true as const };
      const more = { ...(table && { table, ...unread }), ...(format !== undefined && { format }) };
      await this.#installFile(meta, { bytes, ...more }, name);
    } finally {
      for (const release of releases) release();
    }
  }

  /**
   * Renames a synced file, then syncs the directory. Only then does it count as the
   * newest snapshot.
   */
  async #installFile(meta: SnapshotMeta, content: Content, from: string): Promise<void> {
    const name = snapshotName(meta.index);
    // It may be the last copy, so it must keep its name until the rename replaces it.
    if (this.#patchableNames.delete(name)) this.#damagedNames.delete(name);
    if (this.#damagedNames.has(name)) await this.#setAside(name);
    const { clusterId } = this.#options.identity;
    this.#installing.add(meta.index);
    try {
      await this.#disk.rename(from, name);
      await this.#disk.syncDirectory();
    } finally {
      this.#installing.delete(meta.index);
    }
    const stored = { meta, clusterId, name, ...content };
    this.#kept.add(stored);
    if (this.newest() === meta) this.packs.releaseAdopted();
    const lost = this.packs.surpriseAmong(content.table?.packs ?? []);
    if (lost !== undefined) {
      const error = new SnapshotDamagedError(
        packName(lost.id),
        "this was found while saving a snapshot, and the next one rewrites its data",
      );
      this.markDamaged(stored, error);
      throw error;
    }
    for (const damaged of this.#damagedNames) {
      // Names sort in the order of the indexes.
      if (damaged < name) await this.#setAside(damaged);
    }
  }

  /**
   * Removes snapshots that are no longer needed. This needs no sync: a snapshot that comes back
   * after a crash is old but complete, and is removed again.
   *
   * @internal
   */
  async dropOld(): Promise<void> {
    const oldest = this.#oldestUseful();
    this.#hasLeftovers = false;
    try {
      if (oldest > 0) await this.#dropBefore(oldest);
      // Without any snapshot, packs may be all that is left of a state.
      if (this.#kept.all.length > 0) await this.packs.removeUnlisted(() => this.#kept.all);
    } catch (error) {
      this.#hasLeftovers = true;
      throw error;
    }
  }

  /** No start will use a snapshot before this index. The newest one is never before it. */
  #oldestUseful(): Index {
    const logStart = this.logStart();
    return this.#kept.oldestUseful(logStart);
  }

  #isInUse(index: Index): boolean {
    return this.isSending(index) || this.#kept.isHeld(index);
  }

  async #dropBefore(oldest: Index): Promise<void> {
    assert(oldest <= (this.newest()?.index ?? 0), "snapshots.dropBefore: the newest would go");
    this.#kept.retain(({ meta: { index } }) => index >= oldest || this.#isInUse(index));
    for (const name of await this.#disk.list()) {
      const index = snapshotIndexOf(name) ?? oldest;
      if (index >= oldest || this.has(index) || this.#installing.has(index)) continue;
      if (this.#damagedNames.has(name)) await this.#setAside(name);
      else await this.#disk.remove(name);
    }
  }

  async #setAside(name: string): Promise<void> {
    await setAsideDamaged(this.#disk, name);
    this.#patchableNames.delete(name);
    this.#damagedNames.delete(name);
  }
}
