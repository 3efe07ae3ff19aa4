/**
 * The reads of a store whose values may be on disk. Each answers for the moment of its call, and
 * returns a promise only if it has to wait. Such a promise rejects with `UnreadableValue`, also
 * if its `waiter` has aborted.
 */

import type { Caller } from "../auth/auth-request.ts";
import { blankOf, LateValues, type Steps, visitValues } from "../cache/late-values.ts";
import type { Purpose, ValueName, Waiter } from "../cache/value-cache.ts";
import { normalizeTxn } from "../normalize-txn.ts";
import type { Crc32 } from "../packs/pack-files.ts";
import type { Operation, RangeRequest, TxnRequest } from "../request.ts";
import type {
  CommandResponse,
  HistoryHash,
  KeyValue,
  OversizedResponse,
  RangeResponse,
  Refusal,
} from "../response.ts";
import { hashHistory } from "../snapshot/history-hash.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import type { Watches } from "../watch/watches.ts";
import { type Commands, refused } from "./commands.ts";
import { ProtobufPart } from "./protobuf-part.ts";
import { readHistory } from "./read-history.ts";
import { keyValueOf, readPart, readRange } from "./read-range.ts";
import { sharedCopier } from "./shared-copier.ts";
import { readAnyRange } from "./sort-by-value.ts";

/** The store as it is now. A snapshot replaces all of it. */
interface ReadState {
  readonly keys: KeySpace;
  readonly revision: number;
}

export interface RangePart {
  /** The key from which to go on; undefined after the last one. */
  readonly next: Uint8Array | undefined;
  /** Set if copies lack their values until then. The caller may ignore a rejection. */
  readonly arrival: Promise<void> | undefined;
}

interface LostValue extends ValueName {
  /** The revision that has overwritten or deleted it; undefined while it is current. */
  readonly replacedAt: number | undefined;
}

/** What another member may ask for at once, besides one value of any size. */
const GIVEN_BYTES_MAX = 1 << 20;
const NO_VALUES: readonly never[] = [];

export class StoreReads {
  readonly #state: ReadState;
  readonly #commands: () => Commands;
  readonly #onRelease: (() => void) | undefined;
  readonly #watches: Pick<Watches, "keep">;

  constructor(
    state: ReadState,
    commands: () => Commands,
    onRelease: (() => void) | undefined,
    watches: Pick<Watches, "keep">,
  ) {
    this.#watches = watches;
    this.#state = state;
    this.#commands = commands;
    this.#onRelease = onRelease;
  }

  /** The limit of the response to a transaction. */
  get responseBytesMax(): number {
    return this.#commands().newBudget().bytesMax;
  }

  /** See `Store.range`. All its values must be in memory. */
  rangeNow(request: RangeRequest, caller?: Caller): RangeResponse | Refusal {
    const { keys } = this.#state;
    return this.#whyRefused(request, caller) ?? readRange(keys, request, this.#revisionOf(request));
  }

  /**
   * A key, without a check of the caller. Undefined if it doesn't exist or its value is on disk.
   * The bytes are valid until the store changes.
   */
  peek(key: Uint8Array): KeyValue | undefined {
    const { keys, revision } = this.#state;
    const version = keys.find(key, revision);
    const isInMemory = version !== NONE && !keys.versions.isOnDisk(version);
    return isInMemory ? keys.versions.view(version) : undefined;
  }

  /**
   * Like `Store.range`. With values on disk, the answer is limited like that of a transaction. An
   * answer that needs the disk and exceeds `diskBytesMax` is `oversized`, and names that limit.
   */
  range(
    request: RangeRequest,
    caller?: Caller,
    diskBytesMax?: number,
    waiter?: Waiter,
  ): RangeResponse | OversizedResponse | Refusal | Promise<RangeResponse | OversizedResponse> {
    if (this.#state.keys.versions.addresses.bytes === 0) return this.rangeNow(request, caller);
    return (
      this.#whyRefused(request, caller) ??
      this.#run(this.#rangeSteps(request, diskBytesMax), waiter)
    );
  }

  /** Answers a transaction that only reads. Like `range`, it ignores alarms. */
  query(
    txn: TxnRequest,
    caller?: Caller,
    diskBytesMax?: number,
    waiter?: Waiter,
  ): CommandResponse | Promise<CommandResponse> {
    return this.#run(this.#querySteps(txn, caller, diskBytesMax), waiter);
  }

  /**
   * Keeps the values in memory that a write would need now. Undefined if none is on disk. Throws or
   * rejects with `ExcessiveRead` if the write must not enter the log.
   */
  readAhead(
    write: Operation,
    caller: Caller | undefined,
    waiter?: Waiter,
  ): Promise<void> | undefined {
    const { cachedBytes, movableBytes } = this.#state.keys;
    if (cachedBytes === movableBytes && !readsHistory(write)) return undefined;
    const txn = write.kind === "txn" ? write : { success: [write] };
    return (
      this.#run(this.#commands().rehearse(normalizeTxn(txn), caller), waiter, "ahead") ?? undefined
    );
  }

  /**
   * Lets `part` read this revision after a compaction, if its request has `isKept`. That lasts
   * until the result is called, or `lagBytesMax` bytes have been overwritten or deleted since.
   */
  keep(revision: number): () => void {
    return this.#watches.keep(revision);
  }

  /** For the values of one or more calls of `part`. Call its `arrive` or `release` afterwards. */
  newLateValues(): LateValues {
    return new LateValues(this.#state.keys);
  }

  /**
   * Like `Store.rangePart`, but a value that is on disk has only its length: see `isBlank`. `copy`
   * returns the pair with its value, in bytes that stay valid. With `shared`, the caller reads the
   * values from the disk, so the part has no `arrival`.
   */
  part(
    request: RangeRequest & { readonly revision: number; readonly isKept?: boolean },
    visit: (kv: KeyValue, copy: () => KeyValue) => boolean,
    shared?: LateValues,
  ): RangePart | Refusal {
    const { keys } = this.#state;
    const { versions } = keys;
    const oldest = request.isKept === true ? keys.keptFrom : keys.compactedTo;
    const error = this.#commands().whyUnreadable(request.revision, undefined, oldest);
    if (error !== undefined) return refused(error);
    const keysOnly = request.keysOnly === true;
    const late = shared ?? new LateValues(keys);
    let current = NONE;
    const copyBytes = late.isShortLived ? sharedCopier() : undefined;
    const copy = (): KeyValue => keyValueOf(versions, current, keysOnly, late, copyBytes);
    const next = readPart(keys, request, request.revision, (version) => {
      current = version;
      const hasValue = !keysOnly && !versions.isOnDisk(version);
      const blank = hasValue ? undefined : blankOf(keysOnly ? 0 : versions.valueLength(version));
      return visit(versions.view(version, blank), copy);
    });
    return { next, arrival: shared === undefined ? late.arrive() : undefined };
  }

  /** Like `part` at a revision that is kept, for a response in protobuf. See `ProtobufPart`. */
  protobufPart(
    request: RangeRequest & { readonly revision: number },
    countMax: number,
    bytesMax: number,
  ): ProtobufPart | Refusal {
    const { keys } = this.#state;
    const error = this.#commands().whyUnreadable(request.revision, undefined, keys.keptFrom);
    return error === undefined
      ? new ProtobufPart(keys, request, countMax, bytesMax)
      : refused(error);
  }

  /** What `summarize` keeps of the last changes of a key, newest first: see `Store.history`. */
  async lastChanges<T>(
    key: Uint8Array,
    countMax: number,
    summarize: (kv: KeyValue) => T,
  ): Promise<readonly T[]> {
    const { keys, revision } = this.#state;
    const found: number[] = [];
    readHistory(keys, key, revision, (version) => found.push(version) < countMax);
    const changes: T[] = [];
    const add = (value: Uint8Array, version: number): boolean =>
      changes.push(summarize(keys.versions.view(version, value))) > 0;
    await this.#run(visitValues(keys, found, add));
    return changes;
  }

  /** See `Store.hash`, and `hashHistory` for `crc32`. */
  *hash(revision: number, crc32?: Crc32): Steps<HistoryHash | Refusal> {
    const { keys } = this.#state;
    const error = revision > 0 ? this.#commands().whyUnreadable(revision) : undefined;
    if (error !== undefined) return refused(error);
    const compactedRevision = keys.compactedTo;
    const to = this.#revisionOf({ revision });
    const hash = yield* hashHistory(keys, { from: compactedRevision, to }, crc32);
    return { hash, revision: to, compactedRevision };
  }

  /** For a member whose own copies are damaged. Null for each that this one can't read either. */
  async valuesFor(names: readonly ValueName[]): Promise<readonly (Uint8Array | null)[]> {
    const late = new LateValues(this.#state.keys);
    let bytes = 0;
    const values = names.map((name) => {
      const version = bytes > GIVEN_BYTES_MAX ? NONE : this.#find(name);
      if (version === NONE) return null;
      bytes += name.length;
      return late.take(version);
    });
    const missing = await late.tryToLoad("local").finally(() => late.release());
    const unread = new Set<Uint8Array | null>(missing.map((value) => value.bytes));
    return values.map((value) => (unread.has(value) ? null : value));
  }

  /** The values that the store still has, but couldn't get at its last attempt. */
  get lost(): readonly LostValue[] {
    const { keys } = this.#state;
    const lost = keys.cache?.lost;
    if (lost === undefined || lost.size === 0) return NO_VALUES;
    return [...lost].flatMap(([id, name]) => {
      const version = this.#find(name);
      const isOnDisk = version !== NONE && keys.versions.isOnDisk(version);
      if (isOnDisk && keys.cache?.isDamaged(keys.versions.address(version).file) === true) {
        return { ...name, replacedAt: replacementOf(keys, version) };
      }
      lost.delete(id);
      return [];
    });
  }

  /** A transaction may put a key and then delete it, so the revision isn't enough. */
  #find({ key, revision, length }: ValueName): number {
    const { keys } = this.#state;
    const { versions } = keys;
    let at = keys.findChange(key, revision);
    for (; at !== NONE && versions.modRevision(at) === revision; at = versions.older(at)) {
      if (versions.valueLength(at) === length) return at;
    }
    return NONE;
  }

  #whyRefused(request: RangeRequest, caller: Caller | undefined): Refusal | undefined {
    const commands = this.#commands();
    const { revision = 0 } = request;
    const error =
      commands.auth.whyNoAccess(caller, "read", request) ??
      (revision > 0 ? commands.whyUnreadable(revision) : undefined);
    return error && refused(error);
  }

  #revisionOf({ revision = 0 }: Pick<RangeRequest, "revision">): number {
    return revision > 0 ? revision : this.#state.revision;
  }

  *#rangeSteps(
    request: RangeRequest,
    diskBytesMax?: number,
  ): Steps<RangeResponse | OversizedResponse> {
    const { keys } = this.#state;
    const budget = this.#commands().newBudget(diskBytesMax);
    const response = yield* readAnyRange(keys, request, this.#revisionOf(request), budget);
    return yield* budget.checked(response, false);
  }

  *#querySteps(
    txn: TxnRequest,
    caller: Caller | undefined,
    diskBytesMax?: number,
  ): Steps<CommandResponse> {
    const { revision } = this.#state;
    return {
      revision,
      ...(yield* this.#commands().query(normalizeTxn(txn), caller, diskBytesMax)),
    };
  }

  #run<T>(steps: Steps<T>, waiter?: Waiter, purpose: Purpose = "call"): T | Promise<T> {
    const first = steps.next();
    if (first.done === true) return first.value;
    const answer = this.#finish(steps, first.value, purpose, waiter);
    // The call may have ended before it looks at the answer.
    answer.catch(() => {});
    return answer;
  }

  async #finish<T>(
    steps: Steps<T>,
    first: LateValues | undefined,
    purpose: Purpose,
    waiter: Waiter | undefined,
  ): Promise<T> {
    // A read that has yet to select its versions needs them, whatever is compacted meanwhile.
    const release = first?.isForResponse === true ? undefined : this.#state.keys.hold();
    try {
      for (let late = first; ; ) {
        await late?.load(purpose, waiter);
        const step = steps.next();
        if (step.done === true) return step.value;
        late = step.value;
      }
    } finally {
      steps.return(undefined as T);
      release?.();
      if (release !== undefined) this.#onRelease?.();
    }
  }
}

function readsHistory(operation: Operation): boolean {
  if (operation.kind !== "txn") return operation.kind === "range" && Boolean(operation.revision);
  return [operation.success, operation.failure].some((branch) => branch?.some(readsHistory));
}

function replacementOf(keys: KeySpace, version: number): number | undefined {
  const { versions } = keys;
  let revision: number | undefined;
  for (let at = keys.newest(versions.keyNumber(version)); at !== version; at = versions.older(at)) {
    revision = versions.modRevision(at);
  }
  return revision;
}
