/** The store as a machine on a member's log, with the limits on its data, history and log. */

import { type CommandResponse, StoreMachine } from "@holdfast/kv";
import { compacted, compactedPastDamage, isHistoryKey, type Observe } from "@holdfast/library";
import type { EvolvingMachine } from "@holdfast/replica";
import { historyBytesFor, historyBytesWithin } from "../basics/budget.ts";
import type { FilledSettings } from "../basics/settings.ts";
import type { Copies } from "../consistency/copies.ts";
import type { LastWrite } from "../consistency/last-write.ts";
import { OtherCopies, type ValueSources } from "../peers/other-copies.ts";
import { HistoryLimit } from "../space/history-limit.ts";
import { Quota } from "../space/quota.ts";
import { AuthChanges } from "./auth-changes.ts";
import { changesData } from "./changes-data.ts";
import { isLockKey } from "./growth.ts";
import { LocalReads } from "./local-reads.ts";
import { DataLogLimit } from "./log-limit.ts";
import type { MemberMachineOptions, Runtime } from "./machine-options.ts";
import { packingOf, packSizesFor } from "./packing.ts";
import { RESPONSE_BYTES_MIN, storeAnswers } from "./store-answers.ts";

export interface StorePartOptions extends MemberMachineOptions {
  readonly observe: Observe;
  readonly pause: () => Promise<void>;
  /** Undefined during the replay. */
  readonly runtime: () => Runtime | undefined;
  readonly sources: () => ValueSources | undefined;
  /** Asks for a snapshot that replaces a damaged pack. */
  readonly repair: () => void;
  /** All members keep the results of the store's commands. */
  readonly keepsAnswers: () => boolean;
}

export class StorePart {
  readonly store: StoreMachine;
  readonly historyLimit: HistoryLimit;
  readonly quota: Quota;
  readonly authChanges: AuthChanges;
  readonly localReads: LocalReads;
  readonly logLimit: DataLogLimit | undefined;
  /** Share of the store that has been read for the latest snapshot, from 0 to 1. */
  snapshotShare = 0;
  readonly #runtime: () => Runtime | undefined;
  readonly #repair: () => void;
  readonly #keepsAnswers: () => boolean;
  /** The last compacted revision for which a lost value has caused a snapshot. */
  #savedCompaction = -1;
  /** The size of the store's commands since the last snapshot. */
  #unsavedBytes = 0;

  constructor(options: StorePartOptions, { quotaBytes, cacheBytes }: FilledSettings) {
    const { clock, hashSeed, pause, observe, runtime, hasFixedSnapshots, logCommandsMax } = options;
    const { responseBytesMax = Number.POSITIVE_INFINITY } = options;
    this.#runtime = runtime;
    this.#repair = options.repair;
    this.#keepsAnswers = options.keepsAnswers;
    const keepsHistory = options.historyBytesMax === Number.POSITIVE_INFINITY;
    const compact = (revision: number): void =>
      void runtime()
        ?.compact(revision)
        .then((isDone) => isDone && observe(compactedPastDamage(revision)))
        .catch(() => {});
    const copies = { ...options, giveUpHistory: keepsHistory ? undefined : compact };
    this.store = new StoreMachine({
      hashSeed,
      pause,
      lagBytesMax: () => historyBytesWithin(this.quota.memoryBytes),
      responseBytesMax: () =>
        Math.max(RESPONSE_BYTES_MIN, Math.min(this.quota.memoryBytes, responseBytesMax)),
      isLockKey,
      isOptionalKey: isHistoryKey,
      packing: packingOf(
        options.packSizes ?? packSizesFor(options, quotaBytes),
        () => runtime()?.replica,
        options.packSizes === undefined ? options.budget : undefined,
      ),
      caching: Number.isFinite(cacheBytes) ? new OtherCopies(cacheBytes, copies) : undefined,
    });
    const { store } = this.store;
    this.quota = new Quota(store, {
      ownBytes: quotaBytes,
      ownMemoryBytes: options.memoryQuotaBytes,
      clock,
      observe,
      onRefresh: () => this.historyLimit.forget(),
    });
    this.authChanges = new AuthChanges(store, clock);
    this.localReads = new LocalReads(clock);
    this.logLimit = hasFixedSnapshots ? undefined : new DataLogLimit(this.store, logCommandsMax);
    this.historyLimit = this.#limitHistory(options);
  }

  /** The receiver of a copy through the log holds all of it in memory (application-12). */
  get isTooLargeToCopy(): boolean {
    const { dataBytes, onDiskBytes } = this.store.store.sizes;
    return onDiskBytes > 0 && dataBytes > this.quota.memoryBytes;
  }

  /** Values leave memory only after a checkpoint, so that can't be put off forever (machine-9). */
  get needsCheckpoint(): boolean {
    return this.#unsavedBytes > this.quota.memoryBytes && this.store.isPacking;
  }

  /** What the replica runs. */
  machine(copies: Copies, lastWrite: LastWrite): EvolvingMachine<CommandResponse> {
    const { store, localReads } = this;
    let isChange = false;
    store.onCommand = (command) => {
      isChange = changesData(command, store.store);
    };
    return {
      version: store.version,
      get savedVersion() {
        return store.savedVersion;
      },
      skip: (raise, at, unconfirmed) => {
        lastWrite.originTerm = at.term;
        store.skip(raise, at, unconfirmed);
      },
      results: storeAnswers(this.#keepsAnswers),
      get deadline() {
        return store.deadline;
      },
      get isWatched() {
        return store.store.isWatched || localReads.areRecent;
      },
      expire: (at) => {
        this.#runtime()?.wake(false);
        copies.note("store", 0, (shadow) => shadow.store.expire(at));
        return store.expire(at);
      },
      snapshot: (resume) => store.snapshotFromDisk(resume),
      saveWithPacks: (resume, files) => {
        this.logLimit?.noteSnapshot();
        this.quota.noteSnapshot();
        this.#unsavedBytes = 0;
        return store.saveWithPacks(resume, files, (share) => {
          this.snapshotShare = share;
        });
      },
      restoresFromViews: true,
      restore: async (chunks) => {
        await store.restore(chunks);
        this.changed();
        this.logLimit?.noteSnapshot();
        this.#unsavedBytes = 0;
      },
      apply: (command, at) => {
        const runtime = this.#runtime();
        this.historyLimit.check(runtime?.compact);
        runtime?.wake(false);
        copies.note("store", command.length, (shadow) => shadow.store.apply(command, at));
        this.#unsavedBytes += command.length;
        const response = store.apply(command, at);
        if (isChange && (response instanceof Promise || response.kind !== "refused"))
          lastWrite.note(at);
        this.changed();
        runtime?.headroom?.noteWritten(command.length);
        return response;
      },
    };
  }

  /** The store continues at this revision, unless it has reached it. So does a copy on its way. */
  skipTo(revision: number, copies: Copies): void {
    const skip = (machine: StoreMachine): void => {
      if (machine.store.revision < revision) machine.skip(() => revision);
    };
    this.#runtime()?.wake(false);
    copies.note("store", 0, (shadow) => skip(shadow.store));
    skip(this.store);
  }

  /** See `StoreMachine.beginFormat`. A copy on its way does the same. */
  async beginFormat(format: number, before: number, copies: Copies): Promise<void> {
    this.#runtime()?.wake(false);
    copies.note("store", 0, (shadow) => shadow.store.beginFormat(format, before));
    await this.store.beginFormat(format, before);
    this.changed();
  }

  changed(): void {
    this.quota.check();
    this.authChanges.check();
    if (this.store.cache?.lost.size) this.#saveIfCompacted();
  }

  /** After a compaction, a checkpoint may be able to write a damaged pack again (cache-7). */
  #saveIfCompacted(): void {
    const { compactedRevision } = this.store.store;
    if (compactedRevision === this.#savedCompaction) return;
    this.#savedCompaction = compactedRevision;
    this.#repair();
  }

  /** Clients of etcd read old revisions, and expect to be the only ones that compact. */
  #limitHistory({ historyBytesMax, isServer, observe }: StorePartOptions): HistoryLimit {
    const { store, quota } = this;
    const defaultFor = (dataBytes: number): number =>
      historyBytesFor(isServer ? Number.POSITIVE_INFINITY : dataBytes, quota.memoryBytes);
    return new HistoryLimit(
      store.store,
      (dataBytes) => historyBytesMax ?? defaultFor(dataBytes),
      (revision, limit) => {
        if (isServer) observe(compacted(revision, limit));
      },
    );
  }
}
