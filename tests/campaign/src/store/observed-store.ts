/** The store on a simulated node. All that it answers is compared with the model. */

import {
  type CommandResponse,
  decodeFrame,
  type KeyValue,
  LateValues,
  type PatchedPack,
  patchedPacks,
  type RangeRequest,
  type Store,
  StoreMachine,
  type WatchEvent,
  type WatchRequest,
} from "@holdfast/kv";
import { salvageTools } from "@holdfast/member";
import type { Moment, PackFiles, PackUser, PatchPacks, Piece } from "@holdfast/replica";
import type { Run, SimulatedMachine } from "@holdfast/sim";
import { fillIn, pairsIn } from "./at-once.ts";
import type { ObservedCache } from "./observed-cache.ts";
import type { ObservedPacks } from "./observed-packs.ts";
import { judge, type ReadAnswer, type Replay, same } from "./replay.ts";
import { ROOT, WITH_USERS } from "./users.ts";

/** Doesn't matter in a store without users. */
const CALLER = { user: ROOT, authRevision: Number.MAX_SAFE_INTEGER };
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** Small ones, so that their end is reached. */
const SLAB_BYTES = 4096;
/** Long enough for others to read the store meanwhile. */
const PAUSE_MS = 50;
const CHUNK_MS = 100;
const SLOW_CHUNKS = 4;
/** Old revisions that are read in the end. */
const REVISIONS = 4;

export class ObservedStore implements SimulatedMachine {
  /** The last entry that it was given. */
  index = 0;
  /** How often it has got its state from a snapshot. */
  restores = 0;
  /** The compacted revision of the last of them. */
  restoredFrom = -1;
  /** No compaction overtakes its watches. Nodes differ in this, and must still answer alike. */
  readonly isPatient: boolean;
  readonly cache: ObservedCache | undefined;
  readonly packUser: PackUser | undefined;
  readonly #machine: StoreMachine;
  readonly #packs: ObservedPacks;
  readonly #run: Run;
  readonly #replay: Replay;

  constructor(node: number, run: Run, replay: Replay, packs: ObservedPacks, cache?: ObservedCache) {
    // A checkpoint pauses after each tiny pack, so long pauses end with the faults.
    const pause = (): Promise<void> =>
      this.#wait(run.scheduler.now < run.plan.safetyMs ? PAUSE_MS : 1);
    this.isPatient = node % 2 === 1;
    const lagBytesMax = (): number => (this.isPatient ? Number.POSITIVE_INFINITY : 0);
    this.#machine = new StoreMachine({
      hashSeed: node,
      slabBytes: SLAB_BYTES,
      pause,
      lagBytesMax,
      packing: packs.packing,
      caching: cache,
    });
    this.cache = cache;
    this.packUser = this.#machine.packUser && cache?.userOf(this.#machine.packUser);
    this.#packs = packs;
    this.#run = run;
    this.#replay = replay;
    for (const command of replay.hasUsers ? WITH_USERS : []) this.store.apply(command, 0);
  }

  get store(): Store {
    return this.#machine.store;
  }

  get deadline(): number {
    return this.#machine.deadline;
  }

  apply(bytes: Uint8Array, at: Moment): CommandResponse | Promise<CommandResponse> {
    const response = this.#machine.apply(bytes, at);
    if (!("then" in response)) return this.#applied(at, bytes, response);
    return response.then((late) => this.#applied(at, bytes, late));
  }

  async expire(at: Moment): Promise<void> {
    await this.#machine.expire(at);
    this.#applied(at, undefined, undefined);
  }

  snapshot(resume: () => void): AsyncIterable<Uint8Array> {
    return this.#machine.snapshotFromDisk(resume);
  }

  needsPack(name: string): boolean {
    return this.cache?.needs(name) === true;
  }

  /** As slow as that of a large store, so that commands are applied meanwhile. */
  async *saveWithPacks(resume: () => void, all: PackFiles): AsyncGenerator<Piece, void> {
    const files = this.cache?.filesOf(all) ?? all;
    let chunks = 0;
    for await (const piece of this.#packs.save(this.#machine, this.#run, { resume, files })) {
      yield piece;
      if (++chunks <= SLOW_CHUNKS) await this.#wait(CHUNK_MS);
    }
  }

  readonly patchPacks: PatchPacks = async (chunks) => {
    const packs: PatchedPack[] = [];
    for await (const pack of patchedPacks(chunks, salvageTools())) packs.push(pack);
    return packs.length > 0 ? packs : undefined;
  };

  async restore(chunks: AsyncIterable<Uint8Array>, { index }: Moment): Promise<void> {
    this.cache?.restoring();
    await this.#machine.restore(chunks);
    this.index = index;
    if (this.store.hasPacks) this.#packs.mark("packs: a store is restored from them");
    this.restores++;
    this.restoredFrom = this.store.compactedRevision;
  }

  read(request: RangeRequest): ReadAnswer {
    const { store, index } = this;
    return { index, revision: store.revision, response: store.reads.range(request, CALLER) };
  }

  /** Compares the whole history with the model. Throws `CheckFailed`. */
  checkHistory(): void {
    const { store } = this;
    const { model } = this.#replay;
    const first = Math.max(store.compactedRevision, 1);
    const hasAll = store.sizes.onDiskBytes === 0;
    // A node that stays paused may be in the middle of a command, which rules out a snapshot. Its
    // history is then compared revision by revision.
    const isAmidCommand = !hasAll && store.awaited !== undefined;
    const count = isAmidCommand ? Math.max(REVISIONS, store.revision - first + 1) : REVISIONS;
    for (let nth = 0; nth < count; nth++) {
      const revision = first + Math.floor(((store.revision - first) * nth) / (count - 1));
      const request = { ...ALL, revision };
      const expected = model.read(request);
      const pairs = () => ({
        ...expected,
        kvs: pairsIn(this.#machine, request, this.#packs.bytesOf),
      });
      same(
        "store: an old revision differs",
        hasAll ? store.range(request, CALLER) : pairs(),
        expected,
      );
    }
    const watched = { ...ALL, startRevision: first, prevKv: true };
    const expected = model.events(watched, first, store.revision, store.compactedRevision);
    if (hasAll) same("store: the history differs", this.#eventsOf(watched), expected);
    else if (!isAmidCommand)
      same(
        "store: the history differs",
        this.#changes(),
        expected.map(({ kv }) => kv),
      );
  }

  /** The history as a snapshot has it. A watch would have to wait for the disk. */
  #changes(): readonly KeyValue[] {
    const changes: KeyValue[] = [];
    for (const step of this.store.snapshotSteps()) {
      if (step instanceof LateValues) fillIn(step.wanted, this.#packs.bytesOf);
      else changes.push(...decodeFrame(step.slice(4)).changes.map((kv) => ({ ...kv })));
    }
    return changes;
  }

  #eventsOf(watched: WatchRequest): readonly WatchEvent[] {
    const { store } = this;
    const watch = store.watch(watched, () => {});
    const events: WatchEvent[] = [];
    for (let hasMore = true; hasMore; ) {
      const batch = watch.read();
      if ("events" in batch) events.push(...batch.events);
      hasMore = "events" in batch && batch.hasMore;
    }
    watch.close();
    return events;
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#run.scheduler.after(ms, resolve));
  }

  #applied<R extends CommandResponse | undefined>(
    at: Moment,
    bytes: Uint8Array | undefined,
    response: R,
  ): R {
    this.index = at.index;
    const { revision, compactedRevision } = this.store;
    const actual = { revision, compactedRevision, response };
    judge(this.#run, () =>
      same("store: differs from the model", actual, this.#replay.applied(at, bytes)),
    );
    return response;
  }
}
