/** The state machines on a member's log: the application's, its ledger and dates, and the store. */

import {
  type AnyMachine,
  ApplicationMachine,
  type ApplicationMachineOptions,
  type Call,
  compacted,
  encodeAnswer,
  encodeCall,
  type Holder,
  NO_MACHINE,
  type Observe,
  type Problem,
  readAnswer,
  upgradeFailed,
  validatedNow,
} from "@holdfast/cluster/internal";
import { type Caller, type Command, type CommandResponse, StoreMachine } from "@holdfast/kv";
import { commandOf, encodeCommand, OWNER, type PackSizes, withCaller } from "@holdfast/kv/internal";
import { assert, EMPTY } from "@holdfast/raft/internal";
import { type Clock, type CombinedMachine, combineMachines, type Moment } from "@holdfast/replica";
import type { EvolvingMachine, MachineStart } from "@holdfast/replica/internal";
import { encodeCapabilities } from "../capabilities.ts";
import { Agreement } from "../consistency/agreement.ts";
import type { Copies } from "../consistency/copies.ts";
import type { CopyFolder } from "../consistency/copy-files.ts";
import type { Digests } from "../consistency/digests.ts";
import {
  decodeEntry,
  encodeEntry,
  type LedgerEntry,
  type ReleaseEntry,
} from "../consistency/ledger-entries.ts";
import type { Shadow } from "../consistency/shadows.ts";
import { translating } from "../legacy/translating.ts";
import type { MemberReplica } from "../member-calls.ts";
import { packPatcher, salvageTools } from "../salvage/patch-packs.ts";
import { type FilledSettings, fillSettings, type MemberSettings } from "../settings.ts";
import { AuthChanges } from "../store/auth-changes.ts";
import { isLockKey } from "../store/growth.ts";
import { HistoryLimit, historyBytesFor, historyBytesWithin } from "../store/history-limit.ts";
import { Quota } from "../store/quota.ts";
import { Calendar } from "./calendar.ts";
import { DueTimers } from "./due-timers.ts";
import { LocalReads } from "./local-reads.ts";
import { DataLogLimit } from "./log-limit.ts";
import { packingOf } from "./packing.ts";
import { ReplayFilter } from "./replay-filter.ts";
import { RESPONSE_BYTES_MIN, storeAnswers } from "./store-answers.ts";

export interface MemberMachineOptions extends MemberSettings {
  /** The machine in the user's options. */
  readonly declared: AnyMachine | undefined;
  readonly clock: Clock;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
  /** A random integer that outsiders can't guess, from 0 to 2^32 - 1. */
  readonly hashSeed: number;
  readonly observe?: Observe;
  readonly onRunning?: ApplicationMachineOptions["onRunning"];
  /** Default: a state that is replaced is not kept. */
  readonly folder?: CopyFolder | undefined;
  /** Commands after which the member asks for a snapshot in any case. Default: no limit. */
  readonly logCommandsMax?: number | undefined;
  /** The member asks for no snapshots to keep its log short. */
  readonly hasFixedSnapshots?: boolean | undefined;
  /** The other members may be servers of 17fdeedd: see {@link MemberMachine.isStoreOnly}. */
  readonly isServer?: boolean | undefined;
  /** Only tests set them. */
  readonly packSizes?: PackSizes | undefined;
}

/** What the machine gets once the log has been replayed: the replica doesn't exist before. */
export interface Runtime {
  readonly replica: MemberReplica;
  /** Tells the consistency checker that there is work. */
  wake(isUrgent: boolean): void;
  /** Has the leader compact the store. Resolves with whether this member has done that. */
  readonly compact: (revision: number) => Promise<boolean>;
  /** Writes to the store as the member itself. */
  readonly write: (command: Command) => Promise<unknown>;
  /** See `ReplayingMachine`. */
  afterLastEntry(isOrderly: boolean): Promise<void>;
}

export class MemberMachine {
  readonly settings: FilledSettings;
  readonly application: ApplicationMachine;
  readonly store: StoreMachine;
  /** What the replica runs. */
  readonly combined: CombinedMachine<"app" | "store" | "ledger" | "dates", unknown>;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
  readonly calendar: Calendar;
  readonly historyLimit: HistoryLimit;
  readonly quota: Quota;
  readonly digests: Digests;
  readonly agreement: Agreement;
  readonly localReads: LocalReads;
  readonly observe: Observe;
  readonly authChanges: AuthChanges;
  /** A query has run since the upkeep last looked. */
  wasAsked = false;
  /** A restart must not depend on the entries so far: other code may replay them otherwise. */
  wantsSnapshot = false;
  /** Share of the store that has been read for the latest snapshot, from 0 to 1. */
  snapshotShare = 0;
  readonly #logLimit: DataLogLimit | undefined;
  readonly #copies: Copies;
  readonly #timers: DueTimers;
  readonly #clock: Clock;
  readonly #isServer: boolean;
  readonly #watchers = new Set<() => void>();
  readonly #replay = new ReplayFilter();
  #runtime: Runtime | undefined;
  #isWaking = false;
  /** Whether the last command with a lease has found it held. */
  #wasHeld = false;

  /** Throws `ConfigError` if the declared machine can't be used. */
  constructor(options: MemberMachineOptions) {
    const { declared = NO_MACHINE, clock, hashSeed, folder } = options;
    const observe: Observe = (event) => {
      if (!this.#replay.isOld(event)) options.observe?.(event);
    };
    const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
    const application = new ApplicationMachine(declared, {
      isHeld: (holder) => this.isHeld(holder),
      observe,
      pause,
      onRunning: options.onRunning,
      isProvisional: () => this.agreement.saved.coversReplay,
      onOutcome: (name, outcome, input) => {
        this.digests.noteOutcome(name, outcome);
        this.agreement.record.noteOutcome(name, outcome, input);
      },
    });
    const lagBytesMax = (): number => historyBytesWithin(this.quota.bytes);
    const responseBytesMax = (): number => Math.max(RESPONSE_BYTES_MIN, this.quota.bytes);
    const packing = packingOf(options.packSizes, () => this.#runtime?.replica);
    const store = new StoreMachine({
      hashSeed,
      pause,
      lagBytesMax,
      responseBytesMax,
      isLockKey,
      packing,
    });
    this.#clock = clock;
    this.date = options.date;
    this.calendar = new Calendar({
      date: options.date,
      hasTimers: () => Number.isFinite(application.deadline),
      entryOf: (command) => this.combined.command("dates", command),
    });
    this.localReads = new LocalReads(clock);
    this.#isServer = options.isServer === true;
    this.observe = observe;
    this.application = application;
    this.store = store;
    this.settings = fillSettings(options);
    this.quota = new Quota(store.store, { ownBytes: this.settings.quotaBytes, clock, observe });
    this.authChanges = new AuthChanges(store.store, clock);
    this.historyLimit = this.#limitHistory(options.historyBytesMax);
    const { hasFixedSnapshots = false, logCommandsMax } = options;
    this.#logLimit = hasFixedSnapshots ? undefined : new DataLogLimit(store.store, logCommandsMax);
    this.agreement = new Agreement({
      ...{ application, store, clock, hashSeed, observe, folder },
      wake: () => this.#runtime?.wake(true),
      taken: (isSaved) => this.#adopted(isSaved),
      isOpen: () => this.#runtime !== undefined,
      resultPrefix: () => this.combined.command("app", EMPTY),
      acceptState: this.settings.acceptState,
    });
    this.digests = this.agreement.digests;
    this.#copies = this.agreement.copies;
    this.#timers = new DueTimers(clock, this.agreement.record, () => this.#changed());
    this.combined = translating(this.#combine(pause));
  }

  attach(runtime: Runtime): void {
    assert(this.#runtime === undefined, "member machine: attached twice");
    this.#runtime = runtime;
    this.#replay.upTo = 0;
    this.agreement.record.flush();
    this.quota.start(runtime.replica, runtime.write);
  }

  /** For the option `release` of the replica. */
  get release(): Uint8Array {
    return this.releaseWith(this.settings.priority, 0);
  }

  /** The same after the priority has been set this often. */
  releaseWith(priority: number, priorityChanges: number): Uint8Array {
    const { quotaBytes } = this.settings;
    return encodeCapabilities({
      ...this.application.release,
      quotaBytes,
      priority,
      priorityChanges,
    });
  }

  /**
   * Whether some member may have nothing but the store. Such a server stops at a command or a
   * snapshot of another machine, and keeps no answers, whose size decides when sessions end.
   */
  get isStoreOnly(): boolean {
    const { agreed, logVersion } = this.application;
    return this.#isServer && agreed === undefined && logVersion === 0;
  }

  /** Changes with whatever may change the state of the application's machine. */
  get changes(): number {
    return this.digests.changes;
  }

  get problems(): readonly Problem[] {
    const { agreed, version } = this.application;
    const all = this.agreement.problems;
    if (agreed?.failed !== version) return all;
    return [
      ...all,
      { text: upgradeFailed(agreed.version, ""), isTrouble: false, isDifference: false },
    ];
  }

  /** The bytes to propose. Throws `ValueError` if the input can't be sent. */
  call(call: Call): Uint8Array {
    return this.combined.command("app", encodeCall(call));
  }

  ledgerEntry(entry: LedgerEntry): Uint8Array {
    return this.combined.command("ledger", encodeEntry(entry));
  }

  /** See `ApplicationMachine.ask`. */
  ask(name: string, input: unknown, holder?: Holder): Uint8Array {
    const { why } = this.agreement.quarantine.state;
    assert(why === undefined, "member machine: a query reads a state in quarantine");
    this.wasAsked = true;
    this.#runtime?.wake(false);
    return this.application.ask(name, input, holder);
  }

  /** A copy of the answer from the local state. Throws like `ask`, and `Refused`. */
  peek(name: string, input: unknown): unknown {
    this.agreement.quarantine.state.check();
    this.localReads.note();
    const schema = this.application.current.version.inputs.get(name);
    return readAnswer(this.ask(name, validatedNow(schema, input)));
  }

  /** `caller` is needed while auth is enabled. `encoded` is the request, if that is at hand. */
  storeCommand(command: Command, caller?: Caller, encoded?: Uint8Array): Uint8Array {
    const bytes = encoded ? commandOf(command.kind, encoded) : encodeCommand(command);
    return this.combined.command("store", caller === undefined ? bytes : withCaller(bytes, caller));
  }

  isHeld({ key, token }: Holder): boolean {
    const found = this.store.store.range({ key, keysOnly: true }, OWNER);
    this.#wasHeld = "kvs" in found && found.kvs[0]?.createRevision === token;
    return this.#wasHeld;
  }

  /** Calls `wake` after each turn with a change. Returns what ends that. */
  watch(wake: () => void): () => void {
    this.#watchers.add(wake);
    return () => this.#watchers.delete(wake);
  }

  /** Clients of etcd read old revisions, and expect to be the only ones that compact. */
  #limitHistory(bytesMax: number | undefined): HistoryLimit {
    const { store, quota } = this;
    const defaultFor = (dataBytes: number): number =>
      this.#isServer ? historyBytesWithin(quota.bytes) : historyBytesFor(dataBytes, quota.bytes);
    return new HistoryLimit(
      store.store,
      (dataBytes) => bytesMax ?? defaultFor(dataBytes),
      (revision, limit) => {
        if (this.#isServer) this.observe(compacted(revision, limit));
      },
    );
  }

  #combine(pause: () => Promise<void>): MemberMachine["combined"] {
    const { agreement, application, calendar: dates } = this;
    const ledger = application.ledger((bytes, at) => this.#record(bytes, at), agreement.note);
    const combined = combineMachines({
      app: this.#observed(),
      store: this.#limited(),
      ledger,
      dates,
    });
    const restore = combined.restore.bind(combined);
    combined.restore = async (chunks, at) => {
      await agreement.restore(at.index, () => restore(chunks, at));
      this.#changed();
    };
    const afterLastEntry = (isOrderly: boolean): Promise<void> =>
      this.#timers.ended.then(() => this.#runtime?.afterLastEntry(isOrderly));
    agreement.saved.watch(combined);
    return Object.defineProperties(combined, {
      beforeReplay: { value: (start: MachineStart) => agreement.beforeReplay(start) },
      afterLastEntry: { value: afterLastEntry },
      needsLog: { get: () => agreement.needsLog },
      snapshotVeto: { get: () => agreement.snapshotVeto },
      logLimit: { value: this.#logLimit },
      patchPacks: { value: packPatcher(salvageTools(pause)) },
      noteTime: { value: dates.noteTime.bind(dates) },
      replaysUpTo: {
        value: (index: number) => {
          this.#replay.upTo = index;
        },
      },
    });
  }

  #observed(): EvolvingMachine<Uint8Array> {
    const { application } = this;
    const watchers = this.#watchers;
    const savedVersion = (): number | undefined =>
      this.isStoreOnly ? undefined : application.savedVersion;
    return {
      version: application.version,
      isOptional: true,
      get savedVersion() {
        return savedVersion();
      },
      get deadline() {
        return application.deadline;
      },
      get isWatched() {
        return watchers.size > 0;
      },
      results: application.results,
      snapshot: (resume) => {
        // A replay from here would miss the beginning of the copy, so another snapshot must follow.
        this.wantsSnapshot ||= this.#copies.isBusy;
        return application.snapshot(resume);
      },
      apply: (command, at) => {
        this.#replay.index = at.index;
        this.#changed();
        const date = this.calendar.dateAt(at);
        if (at.time < application.deadline) return this.#run(command, at, date);
        const timers = application.runTimers(at, date, command);
        return this.#timers.run(timers, () => this.#run(command, at, date));
      },
      expire: (at) => {
        this.#replay.index = at.index;
        this.#changed();
        const date = this.calendar.dateAt(at);
        return this.#timers.run(application.runTimers(at, date), () =>
          this.#stateChanged(at, 0, (shadow) => shadow.application.expire(at, date)),
        );
      },
      restore: (chunks, at, version) => application.restore(chunks, at, version),
    };
  }

  #run(command: Uint8Array, at: Moment, date: number | undefined): Uint8Array {
    const answer = this.application.apply(command, at, date);
    const isHeld = this.#wasHeld;
    this.#stateChanged(at, command.length, (shadow) => {
      shadow.isHeld = isHeld;
      shadow.application.apply(command, at, date);
    });
    return answer;
  }

  /** `step` does to a copy of the state what the entry, which has this size, has done to it. */
  #stateChanged({ index }: Moment, bytes: number, step: (shadow: Shadow) => unknown): void {
    const { record, saved } = this.agreement;
    this.#copies.note("state", bytes, step);
    saved.follow(index, step);
    if (this.digests.hasHistory) record.applied(index);
  }

  /** Applies an entry of the ledger. Its result is its index. */
  #record(bytes: Uint8Array, at: Moment): Uint8Array | Promise<Uint8Array> {
    this.#replay.index = at.index;
    const work = this.#carryOut(decodeEntry(bytes), at);
    const result = encodeAnswer(at.index);
    return work === undefined ? result : work.then(() => result);
  }

  #carryOut(entry: LedgerEntry, at: Moment): Promise<void> | undefined {
    switch (entry.kind) {
      case "copy":
        return this.#copies.begin(entry, at);
      case "chunk":
        return this.#copies.chunk(entry, at);
      case "release":
        this.#agree(entry, at);
        return undefined;
      case "check":
        return this.digests.check(entry, at.index);
      case "report":
        if (at.index <= this.digests.liveAfter) this.agreement.saved.noteReport(entry);
        this.digests.report(entry);
        return undefined;
      case "skip":
        this.#skipTo(entry.revision);
        return undefined;
    }
  }

  #skipTo(revision: number): void {
    const skip = (machine: StoreMachine): void => {
      if (machine.store.revision < revision) machine.skip(() => revision);
    };
    this.#runtime?.wake(false);
    this.#copies.note("store", 0, (shadow) => skip(shadow.store));
    skip(this.store);
  }

  #agree(entry: ReleaseEntry, at: Moment): void {
    const { application } = this;
    const { agreed: before, logVersion } = application;
    application.agree(entry, at);
    this.#stateChanged(at, 0, (shadow) => shadow.application.agree(entry, at));
    const isFirst = (before?.version ?? 0) === 0 && entry.version > 0;
    const lacksFirstState = isFirst && (logVersion > 0 || entry.first === undefined);
    if (lacksFirstState || application.agreed?.failed === entry.version) this.wantsSnapshot = true;
    this.#changed();
    this.#runtime?.wake(true);
  }

  /** A snapshot after a saved state would hide the next change of the code. */
  #adopted(isSaved: boolean): void {
    this.wantsSnapshot ||= !isSaved;
    this.#storeChanged();
    this.#changed();
  }

  #limited(): EvolvingMachine<CommandResponse> {
    const { store, historyLimit, localReads } = this;
    const copies = this.#copies;
    return {
      version: store.version,
      get savedVersion() {
        return store.savedVersion;
      },
      skip: (raise, at, unconfirmed) => store.skip(raise, at, unconfirmed),
      results: storeAnswers(() => !this.isStoreOnly),
      get deadline() {
        return store.deadline;
      },
      get isWatched() {
        return store.store.isWatched || localReads.areRecent;
      },
      expire: (at) => {
        this.#runtime?.wake(false);
        copies.note("store", 0, (shadow) => shadow.store.expire(at));
        return store.expire(at);
      },
      snapshot: (resume) => store.snapshot(resume),
      saveWithPacks: (resume, files) => {
        this.#logLimit?.noteSnapshot();
        this.quota.noteSnapshot();
        return store.saveWithPacks(resume, files, (share) => {
          this.snapshotShare = share;
        });
      },
      restoresFromViews: true,
      restore: async (chunks) => {
        await store.restore(chunks);
        this.#storeChanged();
        this.#logLimit?.noteSnapshot();
      },
      apply: (command, at) => {
        historyLimit.check(this.#runtime?.compact);
        this.#runtime?.wake(false);
        copies.note("store", command.length, (shadow) => shadow.store.apply(command, at));
        const response = store.apply(command, at);
        this.#storeChanged();
        return response;
      },
    };
  }

  #storeChanged(): void {
    this.quota.check();
    this.authChanges.check();
  }

  /** Commands that follow each other closely wake the watchers once. */
  #changed(): void {
    this.digests.changes++;
    this.#runtime?.wake(false);
    if (this.#isWaking || this.#watchers.size === 0) return;
    this.#isWaking = true;
    this.#clock.soon(() => {
      this.#isWaking = false;
      for (const wake of this.#watchers) wake();
    });
  }
}
