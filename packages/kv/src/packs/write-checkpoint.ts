/**
 * Writes a checkpoint: a snapshot that names packs in place of versions. Only new versions are
 * written, and those that cleaning moves. Commands may be applied once the first chunk is read.
 */

import { assert } from "../assert.ts";
import { ProtoWriter } from "../protobuf/proto-writer.ts";
import type { KeyValue } from "../response.ts";
import { encodeFrame, withLength } from "../snapshot/snapshot-frame.ts";
import { visitHistory } from "../snapshot/visit-history.ts";
import { type Content, emptyFrameOf, firstFrames } from "../snapshot/write-snapshot.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE, type Versions } from "../storage/versions.ts";
import { type BlockKey, writeBlock } from "./pack-block.ts";
import type { PackFile, PackFiles, PackReading, PackSizes } from "./pack-files.ts";
import { PackLayout, PackRows } from "./pack-layout.ts";
import { neededBytesOf, planPacks } from "./pack-plan.ts";

/** A block ends with the row that exceeds one of these. It takes about a millisecond. */
const BLOCK_BYTES = 1 << 18;
const BLOCK_ROWS = 512;
/** Versions of the history that are looked at between two pauses. */
const PART = 4096;

export interface CheckpointOptions extends PackReading, Pick<PackSizes, "packBytes"> {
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
  const release = keys.hold();
  keys.layout?.seal();
  try {
    yield* firstFrames(keys, content);
    const layout = keys.layout ?? (await finish(convert(keys, compactedTo, content), pause));
    await finish(dropCompacted(keys, layout, { compactedTo, deletionsAfter }), pause);
    const isOnDisk = ({ file }: PackRows): boolean => file !== undefined && files.has(file);
    const steps = planPacks(layout.packs, { compactedTo, packBytes, isThorough, isOnDisk });
    const copied = steps.flatMap((step) => ("copied" in step ? step.copied : []));
    const writer = new PackWriter(keys.versions, neededBytesOf(copied), options);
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
    yield encodeFrame({ ...empty, isLast: true });
    // On a full disk the new packs were only measured, and the old ones still have the rows.
    if (packs.every(isOnDisk)) await finish(layout.replace(packs), pause);
  } finally {
    release();
  }
}

async function finish<T>(work: Generator<undefined, T>, pause: () => Promise<void>): Promise<T> {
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
  readonly #versions: Versions;
  readonly #options: CheckpointOptions;
  readonly #scratch = new ProtoWriter();
  readonly #totalBytes: number;
  #writtenBytes = 0;

  constructor(versions: Versions, totalBytes: number, options: CheckpointOptions) {
    this.#versions = versions;
    this.#totalBytes = totalBytes;
    this.#options = options;
  }

  /** Writes the needed rows of these packs into new ones of equal size. */
  async copy(sources: readonly PackRows[]): Promise<readonly PackRows[]> {
    const { files, packBytes, crc32, onShare } = this.#options;
    const versions = neededIn(sources);
    const packs: PackRows[] = [];
    for (let left = neededBytesOf(sources); left > 0; ) {
      const pack = new PackRows();
      const bytes = left / Math.ceil(left / packBytes);
      pack.file = await files.write((id) => this.#blocks(pack, versions, bytes, { id, crc32 }));
      packs.push(pack);
      left -= pack.neededBytes;
      this.#writtenBytes += pack.neededBytes;
      onShare(this.#writtenBytes / this.#totalBytes);
    }
    return packs;
  }

  /** Adds versions to `pack` until it has `bytes`. A block is valid until the next is read. */
  *#blocks(
    pack: PackRows,
    versions: Iterator<number, void>,
    bytes: number,
    key: BlockKey,
  ): Generator<Uint8Array, void> {
    while (pack.neededBytes < bytes) {
      const end = Math.min(bytes, pack.neededBytes + BLOCK_BYTES);
      const kvs: KeyValue[] = [];
      while (pack.neededBytes < end && kvs.length < BLOCK_ROWS) {
        const next = versions.next();
        assert(next.done !== true, "packs: fewer rows than counted");
        pack.add(next.value, this.#versions);
        kvs.push(this.#versions.view(next.value));
      }
      this.#scratch.reset();
      writeBlock(this.#scratch, kvs, key);
      yield withLength(this.#scratch);
    }
  }
}

function* neededIn(packs: readonly PackRows[]): Generator<number, void> {
  for (const { versions } of packs) {
    for (let row = 0; row < versions.length; row++) {
      if (versions.get(row) !== NONE) yield versions.get(row);
    }
  }
}
