/** The store, on a member: for its handle, its clients, and the protocols of a server. */

import { NotDone } from "@holdfast/cluster";
import {
  limitsOf,
  type RangeAnswer,
  type RangeOptions,
  type StoreCallOptions,
  type StoreEvents,
  type StorePort,
  Turns,
  WatchStarts,
} from "@holdfast/cluster/internal";
import type {
  Caller,
  Command,
  CommandResponse,
  HistoryHash,
  RangeRequest,
  Refusal,
  Store,
  WatchRequest,
} from "@holdfast/kv";
import { OWNER } from "@holdfast/kv/internal";
import type { Signal } from "@holdfast/replica";
import { LEDGER_FORMAT } from "../consistency/ledger-entries.ts";
import { DIFFERS, type Quarantine } from "../consistency/quarantine.ts";
import type { MemberCalls } from "../member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import {
  type BegunRange,
  beginRange,
  RangeRefused,
  readRange,
  type SizeLimit,
  type StreamedRange,
  streamRange,
} from "./long-range.ts";
import { OpenWatch } from "./open-watch.ts";
import { Progress } from "./progress.ts";
import type { Quota } from "./quota.ts";
import { wholeRevisions } from "./whole-revisions.ts";

/** `caller` is needed while auth is enabled. */
export interface CalledOptions extends StoreCallOptions {
  readonly caller?: Caller | undefined;
}

export interface ExecuteOptions extends StoreCallOptions {
  /** For the encoded command. Default: no limit. */
  readonly bytesMax?: number;
  /** The request as a client has encoded it. */
  readonly encoded?: Uint8Array | undefined;
}

/** Ranges that are confirmed together copy this much at once. The others take turns. */
const BURST_BYTES_MAX = 8 << 20;

/**
 * The methods of `StorePort` act as root, and wait during a quarantine. Those for servers take a
 * caller, and fail at once then, as their clients have other members to go to.
 */
export class MemberStore implements StorePort {
  /** The turns that long reads of the store take. */
  readonly turns: Turns;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #starts: WatchStarts;
  readonly #progress: Progress;
  #burstBytes = 0;

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#machine = machine;
    this.turns = new Turns(calls.clock);
    this.#starts = new WatchStarts(this, calls.clock);
    this.#progress = new Progress(machine.store.store, calls.clock);
    machine.historyLimit.compact = (revision) => this.compactAsLeader(revision);
  }

  /** Compacts the store on the member's own authority. False if it doesn't lead, or can't. */
  async compactAsLeader(revision: number): Promise<boolean> {
    if (this.#calls.replica.status().role !== "leader") return false;
    const command = this.#machine.storeCommand({ kind: "compact", revision }, this.#machine.owner);
    return ((await this.#calls.propose(command, {})) as CommandResponse).kind === "compact";
  }

  /** The copy of this member. It may be old, and must not be changed. */
  get local(): Store {
    return this.#machine.store.store;
  }

  /**
   * False while this member catches up after its start. It must serve no watch then: what it
   * replays may be the part of a recovered log that is about to be declared lost (recovery-6).
   */
  get hasState(): boolean {
    try {
      this.checkState();
      return true;
    } catch {
      return false;
    }
  }

  /** Throws `NotDone` unless `hasState`. */
  checkState(): void {
    this.#calls.peek(() => {});
  }

  get timeoutMs(): number {
    return this.#calls.timeoutMs;
  }

  get quota(): Pick<Quota, "bytes" | "isFull"> {
    return this.#machine.quota;
  }

  get quarantine(): Quarantine {
    return this.#machine.agreement.quarantine;
  }

  /** Of the local copy: see `Store.hash`. */
  hash(revision: number): Promise<HistoryHash | Refusal> {
    return this.#machine.store.hash(revision);
  }

  async execute(
    command: Command,
    options: StoreCallOptions & { readonly caller?: never } = {},
  ): Promise<CommandResponse> {
    const caller = this.#machine.owner;
    const response = await this.#execute(caller, command, options);
    // Auth was enabled before the command was applied.
    const isLate = response.kind === "refused" && response.error === "user-empty" && !caller;
    return isLate ? await this.#execute(OWNER, command, options) : response;
  }

  /** Throws `NotDone` if it refuses the command at once. */
  executeFor(
    caller: Caller | undefined,
    command: Command,
    options: ExecuteOptions,
  ): Promise<CommandResponse> {
    this.#calls.barrier.check();
    return this.#execute(caller, command, options);
  }

  #execute(
    caller: Caller | undefined,
    command: Command,
    options: ExecuteOptions,
  ): Promise<CommandResponse> {
    const { bytesMax = Number.POSITIVE_INFINITY } = options;
    const bytes = this.#machine.storeCommand(command, caller, options.encoded);
    if (bytes.length > bytesMax) throw new NotDone("too-large", `It exceeds ${bytesMax} bytes`);
    const { quota } = this.#machine;
    const reserved = quota.reserve(command);
    const sent = this.#starts.after(options, (limits) => this.#calls.propose(bytes, limits));
    const release = (): void => quota.release(reserved);
    if (reserved !== undefined) sent.then(release, release);
    return sent as Promise<CommandResponse>;
  }

  /**
   * Continues at `revision`, unless the store has reached it: see `Store.skipTo`. Rejects with
   * `NotDone` or `Unknown`.
   */
  async skipTo(revision: number, options: StoreCallOptions): Promise<void> {
    if (this.#calls.replica.status().format < LEDGER_FORMAT) {
      const remedy = "update, start or remove the others";
      throw new NotDone("old-members", `Not all members are known to run this release: ${remedy}`);
    }
    await this.#calls.propose(this.#machine.ledgerEntry({ kind: "skip", revision }), options);
  }

  async range(request: RangeRequest, options: RangeOptions = {}): Promise<RangeAnswer> {
    const store = this.local;
    const limits = limitsOf(this.#calls.clock, this, options);
    const look = (readIndex: number) => ({
      begun: beginRange(store, request, OWNER),
      readRevision: this.#machine.store.revisionAt(readIndex),
    });
    do {
      const { begun, readRevision } = await this.#calls.read(look, limits);
      try {
        return { ...(await readRange(store, begun, this.turns, options.bytesMax)), readRevision };
      } catch (error) {
        // The rest was compacted meanwhile.
        if (!(error instanceof RangeRefused) || (request.revision ?? 0) > 0) throw error;
      }
    } while (limits.timeoutMs !== 0);
    throw new NotDone("compacted", "The keys were compacted while they were read: try again");
  }

  /**
   * Like `range`, but the keys are read while they are sent, and a serializable request is answered
   * from the local copy. Also rejects with `RangeRefused`.
   */
  async stream(request: RangeRequest, options: CalledOptions & SizeLimit): Promise<StreamedRange> {
    const begin = (store: Store) => beginRange(store, request, options.caller);
    const beginNow = (store: Store) =>
      this.#burstBytes > BURST_BYTES_MAX ? undefined : this.#counted(begin(store));
    const begun =
      (request.serializable ? this.peek(beginNow) : await this.look(beginNow, options)) ??
      (await this.turns.run(() => this.peek(begin)));
    return await streamRange(this.local, begun, options, this.turns);
  }

  #counted(begun: BegunRange): BegunRange {
    for (const { key, value } of begun.first.kvs) this.#burstBytes += key.length + value.length;
    if (this.#burstBytes <= BURST_BYTES_MAX) return begun;
    this.turns.clock.soon(() => {
      this.#burstBytes = 0;
    });
    return begun;
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  look<T>(look: (store: Store) => T, options: StoreCallOptions): Promise<T> {
    const { why } = this.#calls.barrier;
    if (why !== undefined) return Promise.reject(new NotDone(DIFFERS, why));
    return this.#calls.read(() => look(this.local), options);
  }

  /** Calls `look` at once. Throws `NotDone` while this member has no state to show. */
  peek<T>(look: (store: Store) => T): T {
    this.#calls.barrier.check();
    this.#machine.localReads.note();
    return this.#calls.peek(() => look(this.local));
  }

  /** A watch on the local copy, as etcd has it. Close it at the end. */
  openWatch(request: WatchRequest): OpenWatch {
    return new OpenWatch(this.local, request, this.turns);
  }

  watch(request: WatchRequest, signal: Signal): AsyncIterable<StoreEvents> {
    return this.#events(request, this.#starts.begin(request.startRevision, signal), signal);
  }

  async *#events(
    request: WatchRequest,
    start: () => Promise<number | undefined>,
    signal: Signal,
  ): AsyncGenerator<StoreEvents, void> {
    const startRevision = await start();
    if (startRevision === undefined) return;
    // An empty member may not know yet that it is about to join.
    const mustWait =
      !this.hasState || (this.local.revision === 1 && (request.startRevision ?? 0) > 1);
    if (mustWait && (await this.#starts.begin(undefined, signal)()) === undefined) return;
    const watch = this.openWatch({ ...request, startRevision });
    const stopProgress = this.#progress.listen(() => watch.wake());
    const close = (): void => {
      signal.removeEventListener("abort", close);
      stopProgress();
      watch.close();
    };
    // The reader may never ask for the next events.
    signal.addEventListener("abort", close);
    try {
      yield* wholeRevisions(watch, this.turns, signal, this.#calls.barrier);
    } finally {
      close();
    }
  }
}
