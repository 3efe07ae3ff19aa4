/**
 * Writes a checkpoint: a snapshot that names packs in place of versions. Only new versions are
 * written, and those that cleaning moves. Commands may be applied once the first chunk is read.
 */

import { assert } from "../assert.ts";
import { evict, loadCurrent } from "../cache/eviction.ts";
import { LateValues, unreadable } from "../cache/late-values.ts";
import { lastLostRevision } from "../cache/lost-history.ts";
import { UnreadableValue } from "../cache/value-cache.ts";
import { ProtoWriter } from "../protobuf/proto-writer.ts";
import { encodeFrame, LENGTH_BYTES, withLength } from "../snapshot/snapshot-frame.ts";
import { visitHistory } from "../snapshot/visit-history.ts";
import { type Content, emptyFrameOf, firstFrames } from "../snapshot/write-snapshot.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import { type BlockKey, writeBlock } from "./pack-block.ts";
import type { PackFile, PackFiles, Packing, PackReading, PackSizes } from "./pack-files.ts";
import { neededIn, PackLayout, PackRows, pairBytes } from "./pack-layout.ts";
import { neededBytesOf, planPacks } from "./pack-plan.ts";

/**
 * A block ends with the row that exceeds one of these. Writing it takes a millisecond or two. A
 * start makes two reads for each block, so smaller ones would slow it down.
 */
const BLOCK_BYTES = 1 << 20;
const BLOCK_ROWS = 512;
/** Versions of the history that are looked at between two pauses. */
const PART = 4096;

export interface CheckpointOptions
  extends PackReading,
    Omit<PackSizes, "thresholdBytes">,
    Pick<Packing, "spareBytes"> {
  readonly files: PackFiles;
  readonly isThorough: boolean;
  /** Gets how much of the new packs has been written, from 0 to 1. */
  readonly onShare: (share: number) => void;
}

/** If it fails or is ended early, the next one has the same work to do. */
export async function* writeCheckpoint(
  keys: KeySpace,
  content: Content,
  options: CheckpointOptions,
): AsyncGenerator<Uint8Array | PackFile, void> {
  const { compactedTo, deletionsAfter } = keys;
  const { files, packBytes, isThorough, pause } = options;
  const empty = emptyFrameOf(keys, content);
  let release = keys.hold();
  keys.layout?.seal();
  try {
    yield* firstFrames(keys, content);
    const layout = keys.layout ?? (await finish(convert(keys, compactedTo, content), pause));
    await finish(dropCompacted(keys, layout, { compactedTo, deletionsAfter }), pause);
    const isOnDisk = ({ file }: PackRows): boolean => file !== undefined && files.has(file);
    const damaged = layout.packs.filter((pack) => pack.file !== undefined && !isOnDisk(pack));
    await giveUpLostHistory(keys, damaged, compactedTo, pause);
    const pinned = await beyondRepair(keys, layout.packs, files);
    const spareBytes = isThorough ? undefined : options.spareBytes?.();
    const inputs = { compactedTo, packBytes, spareBytes, isThorough, isOnDisk, pinned };
    const steps = planPacks(layout.packs, inputs);
    const copied = steps.flatMap((step) => ("copied" in step ? step.copied : []));
    const writer = new PackWriter(keys, neededBytesOf(copied), options);
    const packs: PackRows[] = [];
    for (const step of steps) {
      packs.push(...("kept" in step ? [step.kept] : await writer.copy(step.copied)));
    }
    for (const rows of packs) {
      const file = rows.file as PackFile;
      const pack = { ...file, rows: rows.versions.length, needed: rows.neededBits() };
      yield encodeFrame({ ...empty, pack });
      yield file;
    }
    // Until the checkpoint is durable, its new packs may be removed again (cache-1).
    const releaseAtEnd = release;
    release = () => {};
    files.atEnd(async (isDurable) => {
      try {
        if (isDurable) await finish(useNewPacks(keys, layout, packs, content, files), pause);
        const { cachedBytes, movableBytes, cache } = keys;
        const bytesMax = cache?.options.bytesMax ?? 0;
        if (cachedBytes < movableBytes && movableBytes <= bytesMax)
          await loadCurrent(keys, bytesMax);
      } finally {
        releaseAtEnd();
      }
    });
    yield encodeFrame({ ...empty, isLast: true });
  } finally {
    release();
  }
}

/** Throws if it gives up history, because this checkpoint would still need that (cache-10). */
async function giveUpLostHistory(
  keys: KeySpace,
  damaged: readonly PackRows[],
  compactedTo: number,
  pause: () => Promise<void>,
): Promise<void> {
  const { giveUpHistory, bytesMax = 0 } = keys.cache?.options ?? {};
  const fits = keys.cachedBytes === keys.movableBytes && keys.movableBytes <= bytesMax;
  if (damaged.length === 0 || giveUpHistory === undefined || !fits) return;
  const revision = await lastLostRevision(keys, damaged, pause);
  if (revision === undefined || revision <= compactedTo) return;
  if (revision > keys.compactedTo) giveUpHistory(revision);
  throw new UnreadableValue(`A damaged file has lost history: compacting to revision ${revision}`);
}

/**
 * The damaged packs that this checkpoint lists again, because no member has one of their values.
 * Otherwise a single value would stop all checkpoints, and the log would fill the memory (cache-7).
 */
async function beyondRepair(
  keys: KeySpace,
  packs: readonly PackRows[],
  files: PackFiles,
): Promise<ReadonlySet<PackRows>> {
  const pinned = new Set<PackRows>();
  for (const pack of packs) {
    const { file, lostRow, versions } = pack;
    const version = lostRow === undefined ? NONE : versions.get(lostRow);
    if (file === undefined || version === NONE || files.has(file)) continue;
    const late = new LateValues(keys);
    late.take(version);
    const missing = await late.tryToLoad("upkeep").finally(() => late.release());
    const isLost = missing.length > 0 && keys.cache?.options.haveAllAnswered === true;
    if (isLost && (await files.keepDamaged(file))) pinned.add(pack);
  }
  return pinned;
}

function* useNewPacks(
  keys: KeySpace,
  layout: PackLayout,
  packs: readonly PackRows[],
  { revision }: Content,
  files: PackFiles,
): Generator<undefined, void> {
  yield* layout.replace(packs);
  yield* evict(keys, { revision, isSound: (file) => files.has(file) });
}

/** Runs the work to its end, with a pause for each `yield`. */
export async function finish<T>(
  work: Generator<undefined, T>,
  pause: () => Promise<void>,
): Promise<T> {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value;
    await pause();
  }
}

/** Gives a store its layout, in which no version is saved yet. */
function* convert(
  keys: KeySpace,
  from: number,
  { revision }: Content,
): Generator<undefined, PackLayout> {
  yield* keys.beginCounting();
  const layout = new PackLayout(keys.versions);
  const add = (version: number): boolean => {
    layout.add(version);
    return true;
  };
  yield* visitHistory(keys, { from, to: revision }, add);
  layout.seal();
  keys.visitChanges({ from: revision + 1, to: Number.POSITIVE_INFINITY, skip: 0 }, add);
  keys.layout = layout;
  return layout;
}

/** Drops what is compacted but not cleaned yet. Then the layout has what `visitHistory` visits. */
function* dropCompacted(
  { versions, log }: KeySpace,
  layout: PackLayout,
  { compactedTo, deletionsAfter }: Pick<KeySpace, "compactedTo" | "deletionsAfter">,
): Generator<undefined, void> {
  for (let at = 0; at < log.length; at++) {
    const version = log.get(at);
    const revision = versions.modRevision(version);
    if (revision > compactedTo) return;
    const older = versions.older(version);
    if (older !== NONE && versions.modRevision(older) < compactedTo) layout.drop(older);
    const isOld = revision < compactedTo || revision <= deletionsAfter;
    if (isOld && versions.count(version) === 0) layout.drop(version);
    if (at % PART === PART - 1) yield;
  }
}

class PackWriter {
  readonly #keys: KeySpace;
  readonly #options: CheckpointOptions;
  readonly #scratch = new ProtoWriter();
  readonly #totalBytes: number;
  #writtenBytes = 0;

  constructor(keys: KeySpace, totalBytes: number, options: CheckpointOptions) {
    this.#keys = keys;
    this.#totalBytes = totalBytes;
    this.#options = options;
  }

  /** Writes the needed rows of these packs into new ones of equal size. */
  async copy(sources: readonly PackRows[]): Promise<readonly PackRows[]> {
    const { files, packBytes, onShare } = this.#options;
    const versions = neededIn(sources);
    const packs: PackRows[] = [];
    for (let left = neededBytesOf(sources); left > 0; ) {
      const pack = new PackRows();
      const bytes = left / Math.ceil(left / packBytes);
      pack.file = await files.write((id) => this.#blocks(pack, versions, bytes, id));
      packs.push(pack);
      left -= pack.neededBytes;
      this.#writtenBytes += pack.neededBytes;
      onShare(this.#writtenBytes / this.#totalBytes);
    }
    return packs;
  }

  /**
   * Adds versions to `pack` until it has `bytes`. A block is valid until the next is read. Throws
   * `UnreadableValue`: a checkpoint without that value would replace its last copy.
   */
  async *#blocks(
    pack: PackRows,
    needed: Iterator<number, void>,
    bytes: number,
    id: number,
  ): AsyncGenerator<Uint8Array, void> {
    const { crc32, inlineBytesMax } = this.#options;
    for (let length = 0; pack.neededBytes < bytes; length += this.#scratch.length) {
      const rows = this.#takeRows(pack, needed, Math.min(bytes, pack.neededBytes + BLOCK_BYTES));
      const read = await this.#readFromDisk(rows);
      this.#encode(pack, rows, read, { id, crc32, at: length + LENGTH_BYTES }, inlineBytesMax);
      yield withLength(this.#scratch);
    }
  }

  /** Adds versions to `pack` until it has `bytes`, or they fill a block. */
  #takeRows(pack: PackRows, needed: Iterator<number, void>, bytes: number): readonly number[] {
    const { versions } = this.#keys;
    const rows: number[] = [];
    while (pack.neededBytes < bytes && rows.length < BLOCK_ROWS) {
      const next = needed.next();
      assert(next.done !== true, "packs: fewer rows than counted");
      pack.add(next.value, pairBytes(next.value, versions), versions.modRevision(next.value));
      rows.push(next.value);
    }
    return rows;
  }

  /** It must not wait between its views and their use, because commands move values in memory. */
  #encode(
    pack: PackRows,
    rows: readonly number[],
    read: readonly (Uint8Array | undefined)[],
    key: BlockKey,
    inlineBytesMax: number | undefined,
  ): void {
    const kvs = rows.map((version, nth) => this.#keys.versions.view(version, read[nth]));
    this.#scratch.reset();
    for (const place of writeBlock(this.#scratch, kvs, key, inlineBytesMax)) pack.noteValue(place);
  }

  /** Undefined for each value that is in memory. */
  async #readFromDisk(rows: readonly number[]): Promise<readonly (Uint8Array | undefined)[]> {
    const { versions, layout } = this.#keys;
    const late = new LateValues(this.#keys);
    const read = rows.map((row) => (versions.isOnDisk(row) ? late.take(row) : undefined));
    if (late.bytes === 0) return read;
    const [missing] = await late.tryToLoad("upkeep").finally(() => late.release());
    if (missing === undefined) return read;
    layout?.noteLost(rows[read.indexOf(missing.bytes)] as number);
    throw unreadable(missing);
  }
}
