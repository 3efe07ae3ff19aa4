/** The store, on a member: for its handle, its clients, and the protocols of a server. */

import { NotDone, Unknown } from "@holdfast/cluster";
import {
  type CallOptions,
  gaveUp,
  JoinedSignal,
  type KeysRequest,
  type RangeAnswer,
  type RangeOptions,
  type StoreEvents,
  type StorePort,
  settles,
  Turns,
  WatchStarts,
} from "@holdfast/cluster/internal";
import type {
  Command,
  CommandResponse,
  HistoryHash,
  RangeRequest,
  Refusal,
  Store,
  TxnRequest,
  WatchRequest,
} from "@holdfast/kv";
import { memoryOfPairs, memoryOfResponse, OWNER, type Waiter } from "@holdfast/kv/internal";
import type { Signal } from "@holdfast/replica";
import { SNAPSHOTS_KEPT } from "@holdfast/replica/internal";
import { CallContext, type Identity } from "../call-context.ts";
import { LEDGER_FORMAT } from "../consistency/ledger-entries.ts";
import { DIFFERS, type Quarantine } from "../consistency/quarantine.ts";
import { guard, stopIfBug } from "../guard.ts";
import type { MemberCalls } from "../member-calls.ts";
import { PACED, PacedProposals } from "../paced-proposals.ts";
import type { Peers } from "../peers.ts";
import type { SpaceWatch } from "../space/space-reports.ts";
import { WriteGate } from "../space/write-gate.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { admit, type Encoding, inFormat } from "./admission.ts";
import { rejectUnreadable } from "./disk-values.ts";
import { writesData } from "./growth.ts";
import { LargeReads, SMALL_READ_BYTES } from "./large-reads.ts";
import { LocalFallback } from "./local-fallback.ts";
import {
  beginRange,
  checkWaiter,
  NEEDS_TURN,
  readRange,
  type SizeLimit,
  type StreamedRange,
  streamRange,
} from "./long-range.ts";
import { OpenWatch } from "./open-watch.ts";
import { Progress } from "./progress.ts";
import type { Quota } from "./quota.ts";
import { ReadAhead } from "./read-ahead.ts";
import { BURST_BYTES_MAX, ReadBurst } from "./read-burst.ts";
import { RenewalRelay } from "./renewal-relay.ts";
import { StoreRefused } from "./store-refused.ts";
import { itemsOf } from "./watch-reader.ts";

export interface WriteOptions extends Encoding {
  /** Brings the entry into the log in the caller's own session. Default: in the member's. */
  readonly propose?: (entry: Uint8Array) => Promise<unknown>;
}

/** What the store says if auth has changed between a proposal and its place in the log. */
const OVERTAKEN: readonly string[] = ["old-auth-revision", "user-empty"];
/** The size of a page of a list. While many pages are read, they share `BURST_BYTES_MAX`. */
const PAGE_BYTES_MAX = 2 << 20;
/** Each snapshot needs a new entry in the log. */
const NO_CHANGE: Command = { kind: "alarm", action: "get", type: "none", member: 0 };

/**
 * The methods of `StorePort` act as root, and wait during a quarantine. Other callers fail at once
 * then, as they have other members to go to.
 */
export class MemberStore implements StorePort {
  /** The turns that long reads of the store take. */
  readonly turns: Turns;
  /** The member itself. It has no name while auth is disabled, which keeps commands short. */
  readonly root: Identity;
  /** Fires when the member closes. It ends work that has outlived its call. */
  readonly stopped: Signal;
  readonly renewals: RenewalRelay;
  readonly gate: WriteGate;
  /** It opens and closes `gate`. A member without a budget has none. */
  headroom: SpaceWatch | undefined;
  /** Writes that were proposed here and have failed, or whose outcome is unknown. */
  failedWrites = 0;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #starts: WatchStarts;
  readonly #proposals: PacedProposals;
  readonly #ahead: ReadAhead;
  readonly #large: LargeReads;
  /** A hash reads the whole store, so it must not take the turn of a range. */
  readonly #hashes: LargeReads;
  readonly #watchesAhead = new Map<OpenWatch, number>();
  readonly #progress: Progress;
  readonly #fallback: LocalFallback;
  readonly #burst: ReadBurst;
  /** The calls of `range` that have begun to read, and wait for a turn or for the disk. */
  #reading = 0;

  constructor(
    calls: MemberCalls,
    machine: MemberMachine,
    stopped: Signal = new JoinedSignal(),
    peers?: Peers,
  ) {
    this.renewals = new RenewalRelay(calls, machine, peers);
    this.stopped = stopped;
    this.gate = new WriteGate(calls.clock);
    this.#calls = calls;
    this.#machine = machine;
    this.turns = new Turns(calls.clock);
    this.#starts = new WatchStarts(this, calls.clock);
    this.#proposals = new PacedProposals(calls);
    stopped.addEventListener("abort", () => this.#proposals.end());
    this.#ahead = new ReadAhead(machine.store, calls.clock);
    this.#large = new LargeReads(calls.clock, () => this.local.reads.responseBytesMax / 4);
    this.#burst = new ReadBurst(calls.clock);
    this.#hashes = new LargeReads(calls.clock);
    this.#progress = new Progress(machine.store.store, calls.clock);
    this.#fallback = new LocalFallback(calls, () => this.hasState);
    this.root = {
      get caller() {
        return machine.store.store.auth.isEnabled ? OWNER : undefined;
      },
    };
  }

  /** Compacts the store on the member's own authority. False if it doesn't lead, or can't. */
  async compactAsLeader(revision: number): Promise<boolean> {
    if (this.#calls.replica.status().role !== "leader") return false;
    return (await this.execute({ kind: "compact", revision })).kind === "compact";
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

  get quota(): Pick<Quota, "bytes" | "usedBytes" | "isFull"> {
    return this.#machine.quota;
  }

  get quarantine(): Quarantine {
    return this.#machine.agreement.quarantine;
  }

  /** Of the local copy: see `Store.hash`. */
  hash(revision: number, signal: Signal = this.stopped): Promise<HistoryHash | Refusal> {
    const hash = () => this.#machine.store.hashFor(signal, revision);
    return this.#hashes.run({ signal }, hash).catch(rejectUnreadable);
  }

  /**
   * Frees the disk space that compacted versions take in this member's packs. Rejects like `write`
   * and `Replica.snapshot`.
   */
  async defragment(options: CallOptions): Promise<void> {
    if (!this.local.hasPacks && !this.#calls.replica.hasPacks) return;
    this.#machine.store.defragmentations++;
    try {
      for (let taken = 0; taken < SNAPSHOTS_KEPT; taken++) {
        await this.execute(NO_CHANGE, options);
        await this.#machine.snapshots?.request("defragment");
      }
    } finally {
      this.#machine.store.defragmentations--;
    }
  }

  /** Calls `listener` soon after each change of auth. Returns what ends that. */
  onAuthChange(listener: () => void): () => void {
    const { listeners } = this.#machine.authChanges;
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  /** Stops the member if `error` is a failed assertion, and returns whether it is one. */
  stopIfBug(error: unknown): boolean {
    return stopIfBug(this.#calls.replica, error);
  }

  contextOf(options: CallOptions, identity: Identity = this.root): CallContext {
    return new CallContext(this.#calls.clock, identity, options, this.timeoutMs);
  }

  execute(command: Command, options: CallOptions = {}): Promise<CommandResponse> {
    return this.write(command, this.contextOf(options));
  }

  /** The one way of a write into the log. Rejects like `admit`, or with `Unknown`. */
  async write(
    command: Command,
    context: CallContext,
    options: WriteOptions = {},
  ): Promise<CommandResponse> {
    const { quota } = this.#machine;
    const { identity } = context;
    const { replica } = this.#calls;
    const turn = this.#turnOf(command, context);
    if (turn !== undefined) (await turn)();
    for (;;) {
      const { caller } = identity;
      const authRevision = caller?.authRevision;
      if (identity !== this.root) this.#calls.barrier.check();
      const encode = () => admit(this.#machine, inFormat(command, replica), caller, options);
      const entry = encode();
      const reserved = quota.reserve(command);
      let response: CommandResponse;
      let enteredBytes = 0;
      try {
        const entered = this.#enter(command, entry, context);
        enteredBytes = typeof entered === "number" ? entered : await entered;
        const answer = options.propose?.(entry) ?? this.#propose(command, entry, encode, context);
        response = (await this.renewals.race(command, caller, answer)) as CommandResponse;
      } catch (error) {
        this.failedWrites++;
        throw this.#withOutcome(error, identity);
      } finally {
        guard(this.#calls.replica, () => {
          quota.release(reserved);
          this.gate.leave(enteredBytes);
        });
      }
      // The store has checked the permission at the entry's place in the log.
      // A number in a client's session can be used only once.
      const isFinal = !isOvertaken(response) || options.propose !== undefined;
      if (isFinal || !this.#isRenewed(identity, authRevision)) return response;
    }
  }

  /** A member learns the format during its first read, so TTLs that were left out may fit then. */
  #propose(command: Command, entry: Uint8Array, encode: () => Uint8Array, context: CallContext) {
    const proposer = PACED.includes(command.kind) ? this.#proposals : this.#calls;
    const isRough = inFormat(command, this.#calls.replica) !== command;
    if (isRough) this.#starts.readOnce();
    const send = (limits: CallOptions) => proposer.propose(isRough ? encode() : entry, limits);
    return this.#starts.after(context, send);
  }

  /** See `ReadAhead.turnOf`. */
  #turnOf(command: Command, context: CallContext): Promise<() => void> | undefined {
    const mayWait = this.#machine.store.cache?.isUsed === true && PACED.includes(command.kind);
    return mayWait ? this.#ahead.turnOf(command, context) : undefined;
  }

  /** See `WriteGate.enter`. Renewals and upkeep never wait there. */
  #enter(command: Command, entry: Uint8Array, context: CallContext): number | Promise<number> {
    if (writesData(command)) return this.gate.enter(entry.length, context);
    return PACED.includes(command.kind) ? this.gate.enter(0, context) : 0;
  }

  /** Root is never denied, even if auth has been disabled again since the refusal. */
  #isRenewed(identity: Identity, authRevision: number | undefined): boolean {
    return (
      identity === this.root || (identity.caller?.authRevision ?? authRevision) !== authRevision
    );
  }

  /** Root is never denied. But once its call has ended, an overtaken write isn't sent again. */
  #withOutcome(error: unknown, identity: Identity): unknown {
    if (!(error instanceof Unknown) || identity !== this.root) return error;
    const outcome = async (): Promise<unknown> => {
      const response = await error.outcome();
      if (!isOvertaken(response as CommandResponse)) return response;
      throw new NotDone("superseded", "Auth was enabled before the write was applied: try again");
    };
    return new Unknown(error.message, { cause: error.cause, outcome });
  }

  /**
   * Continues at `revision`, unless the store has reached it: see `Store.skipTo`. Rejects with
   * `NotDone` or `Unknown`.
   */
  async skipTo(revision: number, options: CallOptions): Promise<void> {
    if (this.#calls.replica.status().format < LEDGER_FORMAT) {
      const remedy = "update, start or remove the others";
      throw new NotDone("old-members", `Not all members are known to run this release: ${remedy}`);
    }
    await this.#calls.propose(this.#machine.ledgerEntry({ kind: "skip", revision }), options);
  }

  range(request: KeysRequest, options: RangeOptions = {}): Promise<RangeAnswer> {
    const own = this.#range(request, options);
    return request.keysOnly === true ? this.renewals.raceRead(request, own) : own;
  }

  async #range(request: KeysRequest, options: RangeOptions): Promise<RangeAnswer> {
    const limits = this.#calls.deadlineOf(options);
    const waiter = { aborted: false };
    const read = () => this.#read(request, options.bytesMax, waiter);
    const look = (readIndex: number) => {
      const answer = this.#burst.isFull ? this.turns.run(read) : read();
      // The call may end before it looks at the answer.
      if (answer instanceof Promise) answer.catch(() => {});
      return { answer, readRevision: this.#machine.store.revisionAt(readIndex) };
    };
    const peek = () => this.peek(() => look(this.#calls.replica.status().applied));
    do {
      const reader = request.orLocal === true ? this.#fallback : this.#calls;
      const { answer, readRevision } = (await reader.read(look, limits)) ?? peek();
      const mayBeLate = answer instanceof Promise && this.local.onDiskBytes > 0;
      waiter.aborted = mayBeLate && !(await settles(this.turns.clock, answer, limits));
      if (waiter.aborted) throw gaveUp(limits, "The disk hasn't delivered its values in time");
      try {
        return { ...(await answer), readRevision };
      } catch (error) {
        // The rest was compacted meanwhile.
        if (!isCompacted(error) || (request.revision ?? 0) > 0) throw error;
      }
    } while (limits.timeoutMs !== 0);
    throw new NotDone("compacted", "The keys were compacted while they were read: try again");
  }

  #read(
    request: KeysRequest,
    bytesMax: number | undefined,
    waiter: Waiter,
  ): RangeAnswer | Promise<RangeAnswer> {
    const share = Math.min(PAGE_BYTES_MAX, BURST_BYTES_MAX / (this.#reading + 1));
    const pageBytes = request.isPage === true ? share : undefined;
    const answer = readRange(this.local, request, this.turns, { bytesMax, pageBytes, waiter });
    if (answer instanceof Promise) {
      this.#reading++;
      return answer.finally(() => this.#reading--);
    }
    this.#burst.add(memoryOfPairs(answer.kvs));
    return answer;
  }

  /**
   * Like `range`, but the keys are read while they are sent, and a serializable request is answered
   * from the local copy. Also rejects with `StoreRefused`. `context` limits the waits before the
   * read, which goes on until `waiter` fires. That must also fire once the response is sent.
   */
  async stream(
    request: RangeRequest,
    context: CallContext,
    limit: SizeLimit,
    waiter: Signal | undefined = context.signal,
  ): Promise<StreamedRange> {
    const { identity } = context;
    const begin = (store: Store) =>
      beginRange(store, request, identity.caller, SMALL_READ_BYTES, waiter);
    const beginNow = (store: Store) => {
      if (this.#burst.isFull) return undefined;
      const begun = begin(store);
      if (!(begun.first instanceof Promise)) this.#burst.add(memoryOfPairs(begun.first.kvs));
      return begun;
    };
    try {
      const begun =
        (request.serializable ? this.peek(beginNow) : await this.look(beginNow, context)) ??
        (await this.turns.run(() => this.peek(begin)));
      return await streamRange(this.local, begun, limit, this.turns, waiter);
    } catch (error) {
      if (error !== NEEDS_TURN) throw error;
    }
    // The store has only become newer since the first attempt, so the read is still linearizable.
    return await this.#large.run(context, async () => {
      checkWaiter(waiter);
      const again = (store: Store) =>
        beginRange(store, request, identity.caller, undefined, waiter);
      const range = await streamRange(this.local, this.peek(again), limit, this.turns, waiter);
      this.#large.noteUnsent(range.heldBytes, waiter);
      return range;
    });
  }

  /**
   * Answers a transaction that only reads, like `look` or like `peek`. Rejects with `NotDone`. For
   * `waiter`, see `stream`.
   */
  async query(
    txn: TxnRequest,
    context: CallContext,
    isLocal: boolean,
    waiter: Signal | undefined = context.signal,
  ): Promise<CommandResponse> {
    const read = (diskBytesMax?: number) => {
      checkWaiter(waiter);
      const answer = this.local.reads.query(txn, context.identity.caller, diskBytesMax, waiter);
      if (!(answer instanceof Promise)) this.#burst.add(memoryOfResponse(answer));
      return answer;
    };
    // In an object, so that `look` doesn't wait for the disk.
    const begin = () => ({ answer: read(SMALL_READ_BYTES) });
    const beginNow = () => (this.#burst.isFull ? undefined : begin());
    const { answer } =
      (isLocal ? this.peek(beginNow) : await this.look(beginNow, context)) ??
      (await this.turns.run(() => this.peek(begin)));
    const response = answer instanceof Promise ? await answer.catch(rejectUnreadable) : answer;
    if (response.kind !== "oversized" || response.bytesMax !== SMALL_READ_BYTES) return response;
    const again = async () => {
      const whole = await this.peek(() => read());
      this.#large.noteUnsent(memoryOfResponse(whole), waiter);
      return whole;
    };
    return await this.#large.run(context, again).catch(rejectUnreadable);
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  look<T>(look: (store: Store) => T, options: CallOptions): Promise<T> {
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
  openWatch(request: WatchRequest, identity: Identity = this.root): OpenWatch {
    const parts = { store: this.local, turns: this.turns, authChanges: this.#machine.authChanges };
    return new OpenWatch(parts, request, identity);
  }

  /** Also rejects with `StoreRefused`, once `identity` may not read the keys. */
  watch(request: WatchRequest, signal: Signal, identity?: Identity): AsyncIterable<StoreEvents> {
    const start = this.#starts.begin(request.startRevision, signal);
    return this.#events(request, identity, start, signal);
  }

  async *#events(
    request: WatchRequest,
    identity: Identity | undefined,
    start: () => Promise<number | undefined>,
    signal: Signal,
  ): AsyncGenerator<StoreEvents, void> {
    const startRevision = await start();
    if (startRevision === undefined) return;
    // An empty member may not know yet that it is about to join.
    const mustWait =
      !this.hasState || (this.local.revision === 1 && (request.startRevision ?? 0) > 1);
    if (mustWait && (await this.#starts.begin(undefined, signal)()) === undefined) return;
    // The library doesn't need old values, and they would double what is sent to a client.
    const watch = this.openWatch({ ...request, startRevision, lacksOldValues: true }, identity);
    const stopProgress = this.#progress.listen(watch.wake);
    const close = (): void => {
      signal.removeEventListener("abort", close);
      stopProgress();
      this.#watchesAhead.delete(watch);
      watch.close();
    };
    // The reader may never ask for the next events.
    signal.addEventListener("abort", close);
    try {
      const parts = { turns: this.turns, barrier: this.#calls.barrier };
      yield* itemsOf(watch, parts, this.#watchesAhead, signal);
    } finally {
      close();
    }
  }
}

function isOvertaken(response: CommandResponse): boolean {
  return response.kind === "refused" && OVERTAKEN.includes(response.error);
}

function isCompacted(error: unknown): boolean {
  return error instanceof StoreRefused && error.storeError === "compacted";
}
