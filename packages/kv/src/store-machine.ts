/**
 * The store as a replicated state machine: the commands in the log, snapshots and expiry. It has
 * the form of `Machine` of `@holdfast/replica`.
 */

import { assert } from "./assert.ts";
import type { Caller } from "./auth/auth-request.ts";
import { LateValues, type Steps } from "./cache/late-values.ts";
import {
  type CacheOptions,
  UnreadableValue,
  ValueCache,
  type Waiter,
} from "./cache/value-cache.ts";
import { checkRequest } from "./check-request.ts";
import type { PackFile, PackFiles, Packing, PackSource, ReadPack } from "./packs/pack-files.ts";
import { verifyRows } from "./packs/pack-rows.ts";
import { decodeCaller, decodeCommand } from "./protobuf/command.ts";
import type { Command } from "./request.ts";
import type { CommandResponse, HistoryHash, Refusal } from "./response.ts";
import { SPARING_FORMAT } from "./spared-keys.ts";
import type { KeySpaceOptions } from "./storage/key-space.ts";
import { RecentRevisions } from "./store/recent-revisions.ts";
import { Store, type StoreOptions } from "./store/store.ts";

export interface StoreMachineOptions
  extends KeySpaceOptions,
    Pick<StoreOptions, "lagBytesMax" | "responseBytesMax"> {
  /** Gives other work a turn, between the parts of a long command. */
  readonly pause: () => Promise<void>;
  /** @internal Without it, the machine neither writes nor reads packs. */
  readonly packing?: Packing | undefined;
  /** @internal Without it, all values stay in memory. It needs `packing`. */
  readonly caching?: CacheOptions | undefined;
}

/** @internal See `PackUser` of the replica. */
export interface PackUser {
  readonly skipsValuesFrom: number;
  attach(source: PackSource): void;
  verifyRows(file: PackFile, read: ReadPack): Promise<void>;
}

/** The place of a command in the log. */
interface Moment {
  readonly index?: number;
  readonly time: number;
}

/** Steps of cleaning after each command, and between two pauses if that isn't enough. */
const CLEAN_STEPS = 4;
const CLEAN_STEPS_MAX = 2000;
const STOPPED =
  "It needs a value that can't be read from the disk, nor from another member. Start this member " +
  "again: it then verifies its files, and takes the data of the others or says how to recover";

export class StoreMachine {
  /** The newest version of snapshots that it reads. */
  readonly version: number;
  readonly store: Store;
  /** @internal Calls that wait for a checkpoint without garbage. */
  defragmentations = 0;
  /** @internal Both are undefined if all values stay in memory. */
  readonly cache: ValueCache | undefined;
  /** @internal */
  readonly packUser: PackUser | undefined;
  /** @internal A command can't get a value, so no entry is applied. */
  isStalled = false;
  /** @internal Gets each valid command, while the store still has the state before it. */
  onCommand: ((command: Command) => void) | undefined;
  readonly #pause: () => Promise<void>;
  readonly #packing: Packing | undefined;
  #isCleaning = false;
  readonly #recent = new RecentRevisions();

  constructor({ pause, packing, caching, ...options }: StoreMachineOptions) {
    const packs = packing && { crc32: packing.crc32, pause };
    const cache =
      packing && caching && new ValueCache(caching, packing.crc32, packing.inlineBytesMax);
    this.cache = cache;
    this.packUser = packing &&
      cache && {
        skipsValuesFrom: cache.options.bytesMax,
        attach: (source) => {
          cache.source = source;
        },
        verifyRows: (file, read) => verifyRows(file, read, packing.crc32),
      };
    this.store = new Store({ ...options, packs, cache, onRelease: () => void this.#cleanAll() });
    this.#pause = pause;
    this.#packing = packing;
    this.version = packing === undefined ? 2 : 3;
  }

  /** Version 2 has gaps in its revisions, 3 packs. Without them, older releases can read it. */
  get savedVersion(): number {
    if (this.isPacking) return 3;
    return this.store.hasGaps ? 2 : 1;
  }

  get deadline(): number {
    return this.store.deadlineMs;
  }

  /** Bytes that aren't a valid command change nothing, because they must not stop the cluster. */
  apply(
    bytes: Uint8Array,
    { index = 0, time }: Moment,
  ): CommandResponse | Promise<CommandResponse> {
    this.#recent.add(index, this.store.revision);
    const command = decodeCommand(bytes);
    if (command === undefined || !isAllowed(command)) {
      return { kind: "refused", error: "malformed", revision: this.store.revision };
    }
    this.onCommand?.(command);
    const response = this.store.apply(command, time, decodeCaller(bytes));
    this.#clean();
    return response ?? this.#finish();
  }

  /** @internal See `StoreReads.readAhead`. The command may be invalid. */
  readAhead(
    command: Command,
    caller: Caller | undefined,
    waiter?: Waiter,
  ): Promise<void> | undefined {
    if (command.kind !== "put" && command.kind !== "delete-range" && command.kind !== "txn") return;
    return isAllowed(command) ? this.store.reads.readAhead(command, caller, waiter) : undefined;
  }

  /** The revision before the first command after `index`; a later one if that is long ago. */
  revisionAt(index: number): number {
    return this.#recent.at(index) ?? this.store.revision;
  }

  async expire({ time }: Moment): Promise<void> {
    if (this.store.expire(time) === undefined) await this.#finish();
  }

  /** @internal Called by the replica at the entry that begins a cluster format. */
  async beginFormat(format: number, before: number): Promise<void> {
    if (before >= SPARING_FORMAT || format < SPARING_FORMAT) return;
    if (this.store.convertMarks() === undefined) await this.#finish();
  }

  /** Called by the replica where a restored cluster begins. */
  skip(raise: (revision: number) => number, _at?: Moment, unconfirmed = 0): void {
    this.store.skipTo(raise(this.store.revision), unconfirmed);
    this.#recent.clear();
  }

  /** @internal See `Store.startOver`. */
  startOver(revision: number): void {
    this.store.startOver(revision);
    this.#recent.clear();
    this.#clean();
  }

  *snapshot(resume: () => void): Generator<Uint8Array, void> {
    for (const chunk of this.snapshotViews(resume)) yield chunk.slice();
  }

  /** @internal A chunk is valid only until the next one is read. */
  *snapshotViews(resume: () => void): Generator<Uint8Array, void> {
    try {
      // The loop also ends the store's snapshot if the reader stops early, at whichever chunk.
      for (const chunk of this.store.snapshotViews()) {
        // Commands don't change what the other chunks contain.
        resume();
        yield chunk;
      }
    } finally {
      this.#clean();
    }
  }

  /** @internal Like `snapshot`, also with values on disk. Throws `UnreadableValue`. */
  async *snapshotFromDisk(resume: () => void): AsyncGenerator<Uint8Array, void> {
    try {
      for (const step of this.store.snapshotSteps()) {
        resume();
        if (step instanceof LateValues) await step.load("upkeep");
        else yield step.slice();
      }
    } finally {
      this.#clean();
    }
  }

  /**
   * @internal The snapshot for a replica's disk, with packs if the store is large. A chunk is valid
   * only until the next one is read. `onShare` gets how much has been saved, from 0 to 1.
   */
  async *saveWithPacks(
    resume: () => void,
    files: PackFiles,
    onShare: (share: number) => void = () => {},
  ): AsyncGenerator<Uint8Array | PackFile, void> {
    const { snapshotBytes } = this.store.sizes;
    const packing = this.isPacking ? this.#packing : undefined;
    const atEnd: PackFiles["atEnd"] = (work) =>
      files.atEnd((isDurable) => work(isDurable).finally(() => this.#clean()));
    const own: PackFiles = {
      has: (file) => files.has(file),
      keepDamaged: (file) => files.keepDamaged(file),
      write: (all) => files.write(all),
      atEnd,
    };
    const options = {
      files: own,
      pause: this.#pause,
      onShare,
      isThorough: this.defragmentations > 0,
    };
    const chunks = this.store.save(packing && { ...packing, ...options });
    let bytes = 0;
    onShare(0);
    try {
      for await (const chunk of chunks) {
        resume();
        bytes += chunk.length;
        if (packing === undefined) onShare(Math.min(1, bytes / (snapshotBytes || 1)));
        yield chunk;
      }
      onShare(1);
    } finally {
      this.#clean();
    }
  }

  /** @internal Whether the next snapshot is a checkpoint. */
  get isPacking(): boolean {
    if (this.#packing === undefined) return false;
    const { thresholdBytes, isAllowed } = this.#packing;
    const { hasPacks } = this.store;
    const { snapshotBytes, onDiskBytes } = this.store.sizes;
    return hasPacks
      ? snapshotBytes >= thresholdBytes / 2 || onDiskBytes > 0
      : snapshotBytes >= thresholdBytes && isAllowed();
  }

  /** Like `Store.hash`, with pauses. */
  hash(revision = 0): Promise<HistoryHash | Refusal> {
    return this.#hash(this.store.reads.hash(revision));
  }

  /** @internal Like `hash`, but it reads no more values once `waiter` has aborted. */
  hashFor(waiter: Waiter, revision: number): Promise<HistoryHash | Refusal> {
    return this.#hash(this.store.reads.hash(revision), waiter);
  }

  /** @internal Another hash of the current revision, which reads no file. It needs `packing`. */
  hashChecksums(): Promise<HistoryHash | Refusal> {
    return this.#hash(this.store.reads.hash(0, this.#packing?.crc32));
  }

  async #hash(work: Steps<HistoryHash | Refusal>, waiter?: Waiter): Promise<HistoryHash | Refusal> {
    try {
      for (let step = work.next(); ; step = work.next()) {
        if (step.done === true) return step.value;
        await (step.value?.load("upkeep", waiter) ?? this.#pause());
      }
    } finally {
      work.return(undefined as never);
      this.#clean();
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.store.restore(chunks);
    this.#recent.clear();
  }

  /**
   * @internal Like `restore`, for a snapshot that is not a later state of this store, but another
   * outcome of the same commands. The watches of keys that differ in it end.
   */
  async adopt(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.store.replace(chunks, this.#pause);
    this.#recent.clear();
  }

  /** Frees a little space now, and the rest while there is nothing else to do. */
  #clean(): void {
    if (!this.store.clean(CLEAN_STEPS)) void this.#cleanAll();
  }

  /** After a compaction, an idle cluster must get its memory back, too. */
  async #cleanAll(): Promise<void> {
    if (this.#isCleaning) return;
    this.#isCleaning = true;
    do await this.#pause();
    while (!this.store.clean(CLEAN_STEPS_MAX));
    this.#isCleaning = false;
  }

  async #finish(): Promise<CommandResponse> {
    for (;;) {
      const { awaited } = this.store;
      await (awaited === undefined ? this.#pause() : this.#waitFor(awaited));
      const response = this.store.resume();
      if (response !== undefined) return response;
    }
  }

  /**
   * A command gets its values or never ends, because the other members have carried it out with
   * them (cache-5). Rejects if the member should stop.
   */
  async #waitFor(late: LateValues): Promise<void> {
    const { cache } = this;
    assert(cache !== undefined, "store machine: a value is on disk without a cache");
    for (let attempts = 1; (await late.tryToLoad("command")).length > 0; attempts++) {
      late.isLost = late.isForResponse && cache.options.mayLoseResponse(late.responseBytes);
      if (late.isLost) break;
      this.isStalled = true;
      if (await cache.options.waitForRetry(attempts)) continue;
      await cache.source?.verifyAtNextStart();
      throw new UnreadableValue(STOPPED);
    }
    this.isStalled = false;
  }
}

/** The node that wrote the command into the log has checked it, perhaps with another limit. */
function isAllowed(command: Command): boolean {
  const isOperation =
    command.kind === "put" || command.kind === "delete-range" || command.kind === "txn";
  return !isOperation || checkRequest(command, Number.POSITIVE_INFINITY) === undefined;
}
