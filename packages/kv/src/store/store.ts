/**
 * A key-value store with the data model of etcd, as a pure state machine: the same commands at the
 * same log times lead to the same state and the same responses everywhere.
 */

import { assert } from "../assert.ts";
import { Auth } from "../auth/auth.ts";
import type { Caller } from "../auth/auth-request.ts";
import { type LateValues, type Steps, withoutWaits } from "../cache/late-values.ts";
import type { ValueCache } from "../cache/value-cache.ts";
import { dropHistory, isConverted } from "../old-data/history.ts";
import { copyOldMarks } from "../old-data/old-marks.ts";
import type { PackReading, Pieces } from "../packs/pack-files.ts";
import { type CheckpointOptions, writeCheckpoint } from "../packs/write-checkpoint.ts";
import type { Alarm, Command, RangeRequest, TxnRequest, WatchRequest } from "../request.ts";
import type {
  CommandResponse,
  HistoryHash,
  KeyValue,
  RangeResponse,
  Refusal,
} from "../response.ts";
import { readSnapshot } from "../snapshot/read-snapshot.ts";
import { type Content, writeSnapshot } from "../snapshot/write-snapshot.ts";
import { KeySpace, type KeySpaceOptions } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";
import type { Watch } from "../watch/watch.ts";
import { Watches, type WatchOptions } from "../watch/watches.ts";
import { Alarms } from "./alarms.ts";
import { Commands, type Outcome } from "./commands.ts";
import { LeaseReads } from "./lease-reads.ts";
import { Leases } from "./leases.ts";
import { readHistory } from "./read-history.ts";
import { RESPONSE_BYTES_MAX } from "./response-budget.ts";
import { decodeSpaceReport } from "./space-report.ts";
import { StoreReads } from "./store-reads.ts";
import { StoreSizes } from "./store-sizes.ts";
import type { Operations } from "./writer.ts";

export interface StoreOptions extends KeySpaceOptions, WatchOptions {
  /**
   * Memory that the keys in the response to a transaction or deletion may take: their bytes, and
   * 256 for each. It doesn't affect the state. Default and maximum: 256 MiB.
   */
  readonly responseBytesMax?: () => number;
  /** @internal Without it, a store can't be restored from packs. */
  readonly packs?: PackReading | undefined;
  /** @internal Lets values leave memory. Then only `reads` and watches can read those. */
  readonly cache?: ValueCache | undefined;
}

/**
 * Holds keys with all their versions since the last compaction, and leases.
 *
 * Commands must have passed `checkRequest`.
 */
export class Store {
  /**
   * @internal The size of a write that a member has refused for its quota, from its last
   * report in the log. Whoever reads this resets it. Snapshots don't have it.
   */
  lackedBytes = 0;
  /** @internal Callers of `range` count for themselves, as many are not requests. */
  readonly operations: Operations = { puts: 0, deletions: 0, txns: 0, ranges: 0 };
  /** @internal */
  readonly reads: StoreReads;
  readonly sizes: StoreSizes;
  readonly leases: LeaseReads;
  /** @internal The values that must arrive before `resume` is called. */
  awaited: LateValues | undefined;
  /** @internal Called for each lease whose time has run out. It must not use the store. */
  onExpire: ((id: bigint) => void) | undefined;
  readonly #options: StoreOptions;
  /** What readers see: the keys up to the last complete revision. */
  readonly #complete: { keys: KeySpace; revision: number };
  #keys: KeySpace;
  #leases = new Leases();
  #auth = new Auth();
  #alarms = new Alarms();
  #commands: Commands;
  readonly #watches: Watches;
  /** The log time of the last command. */
  #timeMs = 0;
  /** The command that is being carried out. */
  #work: Steps<CommandResponse> | undefined;

  constructor(options: StoreOptions = {}) {
    this.#options = options;
    this.#keys = new KeySpace(options, options.cache);
    this.#complete = { keys: this.#keys, revision: 1 };
    this.#commands = this.#makeCommands();
    this.#watches = new Watches(this.#complete, options);
    this.sizes = new StoreSizes(this.#complete);
    this.leases = new LeaseReads(
      this.#complete,
      () => this.#commands,
      () => this.#leases,
      () => this.#timeMs,
    );
    this.reads = new StoreReads(
      this.#complete,
      () => this.#commands,
      options.onRelease,
      this.#watches,
    );
  }

  /** The revision of the last complete command that has changed a key. */
  get revision(): number {
    return this.#complete.revision;
  }

  /** Reads at a lower revision are refused. -1 before the first compaction. */
  get compactedRevision(): number {
    return this.#keys.compactedTo;
  }

  /** @internal */
  get spareSlabs(): Versions["spares"] {
    return this.#keys.versions.spares;
  }

  /**
   * The revision to compact to, so that at most `bytes` of history are left. Undefined if there is
   * nothing to compact. The leader can send that as a command now and then: nodes must not decide
   * alone, because they would answer differently.
   */
  compactionLeaving(bytes: number): number | undefined {
    const revision = this.#keys.history.revisionLeaving(bytes) ?? this.revision;
    return revision > this.compactedRevision ? revision : undefined;
  }

  /** Alarms, which {@link apply} takes back, too. */
  get alarms(): readonly Alarm[] {
    return this.#alarms.active;
  }

  /**
   * Applies a command at a time of the log, in ms, which never goes back. Undefined if the command
   * changes so many keys that it isn't complete yet: then give other work a turn, and call
   * {@link resume}. Until it is complete, reads return the state before it.
   *
   * While auth is enabled, the command is refused unless `caller` may send it. For commands of the
   * server itself, such as regular compactions, that is the user root.
   */
  apply(command: Command, timeMs: number, caller?: Caller): CommandResponse | undefined {
    assert(this.#work === undefined, "apply: the command before isn't complete");
    this.#timeMs = timeMs;
    // Most commands are puts, and a generator takes as long as a third of one.
    const isCalm = timeMs < this.#leases.deadlineMs && this.#alarms.active.length === 0;
    if (command.kind === "put" && isCalm && !this.#commands.writer.mayWait(command)) {
      return this.#respond(
        this.#commands.whyRefused(command, caller) ?? this.#commands.put(command),
        caller,
      );
    }
    this.#commands.writer.begin();
    this.#work = this.#run(command, timeMs, caller);
    return this.resume();
  }

  /** The log time at which the next lease ends, in ms; Infinity if there is none. */
  get deadlineMs(): number {
    return this.#leases.deadlineMs;
  }

  /** Ends the leases whose time is over, like any command at this time. Returns as `apply` does. */
  expire(timeMs: number): CommandResponse | undefined {
    assert(this.#work === undefined, "expire: the command before isn't complete");
    this.#timeMs = timeMs;
    this.#commands.writer.begin();
    this.#work = this.#expire(timeMs);
    return this.resume();
  }

  /** @internal See `copyOldMarks`. Returns as `apply` does. */
  convertMarks(): CommandResponse | undefined {
    assert(this.#work === undefined, "convert marks: the command before isn't complete");
    this.#work = this.#convertMarks();
    return this.resume();
  }

  /**
   * Continues at a higher revision, after a restore from a backup. Reads at the revisions in
   * between, and watches that start there, are refused as compacted. So are those of the last
   * `unconfirmed` commands, which may have been given out for other writes.
   */
  skipTo(revision: number, unconfirmed = 0): void {
    assert(this.#work === undefined, "skip: the command before isn't complete");
    const last = this.revision;
    assert(revision > last, "skip: goes back");
    const after = this.#keys.revisionBefore(last, unconfirmed);
    this.#keys.gaps = [...this.#keys.gaps, { after, before: revision }];
    this.#complete.revision = revision;
    this.#commands = this.#makeCommands();
    this.#watches.replaced(last + 1);
  }

  /**
   * @internal Continues at `revision` or above, and compacts all history before it. So a watch that
   * resumes from an earlier revision is refused, whichever member has given that revision out.
   */
  startOver(revision: number): void {
    this.skipTo(Math.max(revision, this.revision + 1));
    this.#keys.compact(this.revision);
  }

  /** Whether {@link skipTo} has left out revisions. */
  get hasGaps(): boolean {
    return this.#keys.gaps.length > 0;
  }

  /** The first revision from `revision` on at which a watch can start. */
  watchableFrom(revision: number): number {
    const kept = Math.max(revision, this.compactedRevision);
    return this.#keys.gapAt(kept)?.before ?? kept;
  }

  /** Goes on with a command for which `apply` has returned undefined. */
  resume(): CommandResponse | undefined {
    assert(this.#work !== undefined, "resume: there is no command");
    const { done, value } = this.#work.next();
    this.awaited = done === true ? undefined : value;
    if (done !== true) return undefined;
    this.#work = undefined;
    return value;
  }

  /** Reads keys, by default at the current revision, if `caller` may read them. */
  range(request: RangeRequest, caller?: Caller): RangeResponse | Refusal {
    return this.reads.rangeNow(request, caller);
  }

  /** @internal Answers a transaction that only reads. All its values must be in memory. */
  query(txn: TxnRequest, caller?: Caller): CommandResponse {
    const answer = this.reads.query(txn, caller);
    assert(!(answer instanceof Promise), "query: values are on disk");
    return answer;
  }

  /**
   * Calls `visit` with the changes of a key, newest first, until it returns false. A deletion has
   * the version 0, and what was compacted is missing. The bytes are valid only during the call.
   * This doesn't check callers.
   */
  history(key: Uint8Array, visit: (kv: KeyValue) => boolean): void {
    const { versions } = this.#keys;
    readHistory(this.#keys, key, this.revision, (version) => visit(versions.view(version)));
  }

  /**
   * Reads a part of a long range, in the order of the keys, so that other work gets a turn between
   * two calls. Calls `visit` with each key until it returns false; the bytes of the key are valid
   * only during that call. `next` is the key from which to go on, at the same revision; undefined
   * after the last one. Limit and order of the request are ignored, and so are callers.
   */
  rangePart(
    request: RangeRequest & { readonly revision: number },
    visit: (kv: KeyValue) => boolean,
  ): { readonly next: Uint8Array | undefined } | Refusal {
    assert(
      this.sizes.onDiskBytes === 0 || request.keysOnly === true,
      "rangePart: values are on disk",
    );
    const part = this.reads.part(request, (kv) => visit(kv));
    return "error" in part ? part : { next: part.next };
  }

  /**
   * Watches keys. `onChange` is called when there is something new to read, once between two calls
   * of `read`. It may only schedule the next one. Changes in the past can be read at once.
   *
   * This doesn't check callers: ask `auth.whyNoAccess`, and again when `auth.revision` has changed.
   */
  watch(request: WatchRequest, onChange: () => void): Watch {
    return this.#watches.open(request, onChange);
  }

  /** @internal Whether a watch is open. */
  get isWatched(): boolean {
    return this.#watches.size > 0;
  }

  /** The users and roles, which commands change. A snapshot replaces this object. */
  get auth(): Readonly<Omit<Auth, "apply">> {
    return this.#auth;
  }

  /**
   * Hashes all keys with their history up to `revision`, by default the current one, so that
   * members can be compared. Pauses with each `yield`, after about a millisecond. Commands may be
   * applied meanwhile, but no space is freed until the end.
   */
  *hash(revision = 0): Generator<undefined, HistoryHash | Refusal> {
    return yield* withoutWaits(this.reads.hash(revision));
  }

  /**
   * Returns the whole store in small chunks, as it is when the first one is read. Afterwards
   * commands may be applied while the others are read.
   */
  *snapshot(): Generator<Uint8Array, void> {
    for (const chunk of this.snapshotViews()) yield chunk.slice();
  }

  /**
   * @internal Like `snapshot`, but a chunk is valid only until the next one is read. V8 answers a
   * few dozen megabytes of new buffers with a full garbage collection.
   */
  *snapshotViews(): Generator<Uint8Array, void> {
    yield* withoutWaits(this.snapshotSteps());
  }

  /** @internal Like `snapshotViews`. It also yields values that must arrive before it goes on. */
  snapshotSteps(): Generator<Uint8Array | LateValues, void> {
    return writeSnapshot(this.#keys, this.#content);
  }

  /** @internal Like `snapshotViews`, with packs. Without `options`, the store forgets its packs. */
  save(options?: CheckpointOptions): Pieces {
    if (options !== undefined) return writeCheckpoint(this.#keys, this.#content, options);
    this.#keys.layout = undefined;
    return this.snapshotViews();
  }

  get #content(): Content {
    assert(this.#work === undefined, "snapshot: the last command isn't complete");
    const { revision } = this;
    const [leases, auth, timeMs] = [this.#leases.terms(), this.#auth.state, this.#timeMs];
    return { revision, timeMs, leases, auth, alarms: this.#alarms.active };
  }

  /** @internal Whether the store was last saved in packs, or restored from them. */
  get hasPacks(): boolean {
    return this.#keys.layout !== undefined;
  }

  /**
   * Replaces the content by that of a snapshot, whose chunks may have other sizes. Reads return the
   * old content until then. Watches go on if the snapshot has the history that they need. Throws if
   * the chunks are not a whole snapshot; then the store is as before.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.replace(chunks);
  }

  /** @internal Like `restore`. With `pause`, it also ends the watches of keys that differ. */
  async replace(chunks: AsyncIterable<Uint8Array>, pause?: () => Promise<void>): Promise<void> {
    assert(this.#work === undefined, "restore: the last command isn't complete");
    const keys = new KeySpace(this.#options, this.#options.cache);
    const restored = await readSnapshot(chunks, keys, this.#options.packs).catch((error) => {
      keys.close();
      throw error;
    });
    const contradicted = pause && (await this.#watches.contradictedBy(restored, pause));
    this.#keys.close();
    const before = this.revision;
    this.#timeMs = restored.timeMs;
    this.#keys = restored.keys;
    this.#complete.keys = restored.keys;
    this.#complete.revision = restored.revision;
    this.#leases = restored.leases;
    // At the same revision, auth can't have been disabled in between.
    if (this.#auth.isEnabled && this.#auth.revision === restored.auth.revision) {
      restored.auth.enabledSince = this.#auth.enabledSince;
    }
    this.#auth = restored.auth;
    this.#alarms = restored.alarms;
    this.#commands = this.#makeCommands();
    this.#watches.replaced(before + 1, contradicted);
  }

  /**
   * Frees the space of what was compacted, in at most `stepsMax` steps of about a microsecond.
   * Returns whether there is nothing left to do. It changes no response. What open watches have yet
   * to read stays, up to `lagBytesMax`.
   */
  clean(stepsMax: number): boolean {
    this.#watches.release();
    return this.#keys.clean(stepsMax);
  }

  *#run(command: Command, timeMs: number, caller: Caller | undefined): Steps<CommandResponse> {
    if (timeMs >= this.#leases.deadlineMs) yield* this.#expire(timeMs);
    const refusal = this.#commands.whyRefused(command, caller);
    this.lackedBytes = decodeSpaceReport(command) ?? this.lackedBytes;
    return this.#respond(refusal ?? (yield* this.#commands.execute(command, timeMs)), caller);
  }

  /** Each lease ends in a separate revision, as if a client had revoked it. */
  *#expire(timeMs: number): Generator<undefined, CommandResponse> {
    const { writer } = this.#commands;
    for (const id of this.#leases.ended(timeMs)) {
      this.onExpire?.(id);
      yield* writer.revoke(id);
      this.#endRevision();
    }
    return { kind: "expire", revision: this.revision };
  }

  *#convertMarks(): Steps<CommandResponse> {
    yield* copyOldMarks(this.#keys, this.#leases, this.#commands.writer);
    return this.#respond({ kind: "expire" }, undefined);
  }

  #respond(outcome: Outcome, caller: Caller | undefined): CommandResponse {
    this.#endRevision();
    if (isConverted(caller)) dropHistory(this.#keys, this.revision);
    this.#watches.release();
    const { revision } = this;
    // A spread of many shapes takes as long as a tenth of a put.
    if (outcome.kind === "put") return { revision, kind: "put", prevKv: outcome.prevKv };
    return { revision, ...outcome };
  }

  #endRevision(): void {
    const { writer } = this.#commands;
    const { changes, revision } = writer;
    if (changes === 0) return;
    writer.endRevision();
    this.#complete.revision = revision;
    this.#watches.changed(changes);
  }

  #makeCommands(): Commands {
    const { keys, revision } = this.#complete;
    const { operations } = this;
    const content = {
      keys,
      leases: this.#leases,
      auth: this.#auth,
      alarms: this.#alarms,
      operations,
    };
    const { responseBytesMax = () => RESPONSE_BYTES_MAX } = this.#options;
    return new Commands(content, revision, () => Math.min(responseBytesMax(), RESPONSE_BYTES_MAX));
  }
}
