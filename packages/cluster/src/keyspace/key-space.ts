/** The writes of `kv`, maps and jobs. They keep clear of each other: docs/guide/keys.md. */

import type {
  CommandResponse,
  Compare,
  KeyRange,
  KeyValue,
  Operation,
  OperationResponse,
  PutRequest,
  TxnRequest,
  TxnResponse,
} from "@holdfast/kv";
import { compareBytes, isSingleKey, keyText, mayBeMark } from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import { NotDone, readFrom, Unknown } from "../errors.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { Turns } from "../waiting/turns.ts";
import { Grants } from "./grants.ts";
import { isHidden, isOfJob, isOldMark, MARK_LEASE_MIN, markKey } from "./hidden-keys.ts";
import { readKeys } from "./read-keys.ts";
import { ReadMemory } from "./read-memory.ts";
import { answerOf, isRefusal } from "./store-answer.ts";
import { type Found, Survey, touchedBy, withoutLeases } from "./survey.ts";
import { type TtlLease, TtlLeases } from "./ttl-leases.ts";
import { type PendingWrite, WriteOrder } from "./write-order.ts";

/** A transaction of a program. Its conditions are about single keys. */
export interface Write {
  readonly txn: TxnRequest;
  /** The leases in it that come from `TtlLeases`. */
  readonly leases: readonly TtlLease[];
  /** The TTL of each put that has one of `keyLeases`, in the order of the puts. */
  readonly ttlsMs?: readonly number[] | undefined;
  /** The keys that it must leave alone. Default: those that `kv` hides. */
  readonly isHidden?: (kv: KeyValue, keys: KeyRange) => boolean;
  /** Returns the transaction that must follow, if this one has found a key taken. */
  readonly instead?: ((done: Written) => TxnRequest | undefined) | undefined;
}

export type Written = TxnResponse & {
  readonly revision: number;
  /** Hidden keys among those that were deleted. */
  readonly swept?: number;
};

/** Old marks that are copied in one command. */
const COPIES_MAX = 200;
const GRANTS_MAX = 3;
const QUOTE = 0x22;
/** The memory of a condition or an operation, without its bytes. */
const PART_BYTES = 256;
const NONE = [] as const;

const spaces = new WeakMap<StorePort, KeySpace>();

/** All users of a port share one, and so share their leases. */
export function keySpaceOf(platform: Platform): KeySpace {
  const space = spaces.get(platform.store) ?? new KeySpace(platform);
  spaces.set(platform.store, space);
  return space;
}

/** The number of keys that an operation of a write has deleted. */
export function deletedBy(response: OperationResponse | TxnResponse): number {
  if ("responses" in response) {
    return response.responses.reduce((sum, one) => sum + deletedBy(one), 0);
  }
  return response.kind === "delete-range" ? response.deleted : 0;
}

export class KeySpace {
  readonly keyLeases: TtlLeases;
  readonly markLeases: TtlLeases;
  readonly grants: Grants;
  readonly order: WriteOrder;
  /** The turns that the maps and watches of a process take. */
  readonly turns: Turns;
  readonly memory: ReadMemory;
  readonly #platform: Platform;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.turns = new Turns(platform.clock);
    this.memory = new ReadMemory(platform.listBytesMax);
    this.order = new WriteOrder(this.turns);
    this.grants = new Grants(platform);
    this.keyLeases = new TtlLeases(platform, "keys");
    this.markLeases = new TtlLeases(platform, "marks");
  }

  /** The limits for all requests of a call that begins now. */
  limits(options: CallOptions): CallOptions {
    return new Deadline(this.#platform.clock, options, this.#platform.store.timeoutMs);
  }

  /**
   * Carries out a write in one revision, as if there were no hidden keys. That takes one command
   * unless some are in its way. Rejects with `Refused`, `NotDone` or `Unknown`.
   */
  write(write: Write, limits: CallOptions): Promise<Written> {
    const { txn, instead } = write;
    const memory = this.#platform.callMemory;
    const bytes = bytesIn(txn);
    memory?.take(bytes);
    const touched = touchedBy(txn);
    const isSimple = instead === undefined && isOneKey(touched);
    for (const keys of touched) if (putsLookalike(keys)) this.order.suspect(keys.key);
    const onEnd = (): void => memory?.release(bytes);
    return this.order.run(touched, { isSimple, limits, onEnd }, (pending) => {
      const guarded = pending.isChecked ? asChecked(write, pending) : optimistic(txn, touched);
      const first = this.#attempt(write, guarded, pending);
      if (instead === undefined) return first;
      return readFrom(first, (done) => {
        const next = instead(done);
        return next ? this.#attempt({ ...write, txn: next }, optimistic(next), pending) : done;
      });
    });
  }

  /** Carries out a transaction as it is, after the grants that it needs. */
  execute(txn: TxnRequest, leases: readonly TtlLease[], limits: CallOptions): Promise<Written> {
    return readFrom(this.#send(txn, { leases }, limits), (response) => answerOf("txn", response));
  }

  #send(
    txn: TxnRequest,
    write: Pick<Write, "leases" | "ttlsMs">,
    limits: CallOptions,
    pending?: PendingWrite,
    tries = 1,
  ): Promise<CommandResponse> {
    const { store } = this.#platform;
    const { compare, success, failure } = txn;
    const { leases } = write;
    const ttlsMs = leases.length === 0 ? undefined : write.ttlsMs?.map(Math.ceil);
    const command = { kind: "txn", compare, success, failure, ttlsMs } as const;
    if (leases.length === 0) return store.execute(command, limits);
    const grants = [...new Set(leases)].flatMap((lease) =>
      lease.isGranted ? [] : [this.#grant(lease, limits)],
    );
    return readFrom(store.execute(command, limits), async (response) => {
      if (!isRefusal(response, "lease-not-found")) return response;
      // The transaction has overtaken a grant, or a lease has ended.
      const refusal = (await Promise.all(grants)).find((one) => one !== undefined);
      if (refusal !== undefined) throw refusal;
      const isConfirmed = leases.every(({ isGranted }) => isGranted);
      if (tries >= GRANTS_MAX && isConfirmed) return response;
      checkTime(limits, "no-answer", "The cluster hasn't granted the time to live in time");
      for (const lease of leases) lease.isGranted = false;
      const again = () => this.#send(txn, write, limits, pending, tries + 1);
      return pending === undefined ? again() : this.order.retry(pending, again);
    });
  }

  /** Never rejects: the transaction shows whether the lease exists. Returns a refusal for space. */
  async #grant(lease: TtlLease, limits: CallOptions): Promise<NotDone | undefined> {
    const grant = { kind: "lease-grant", id: lease.id, ttl: lease.ttlS } as const;
    try {
      await this.#platform.store.execute(grant, limits);
      lease.isGranted = true;
    } catch (error) {
      if (error instanceof NotDone && error.reason === "no-space") return error;
    }
    return undefined;
  }

  /** `guarded` either does nothing, or has the write as its only operation. */
  #attempt(
    write: Write,
    guarded: TxnRequest,
    pending: PendingWrite,
    survey?: Survey,
  ): Promise<Written> {
    const read = (response: CommandResponse): Written | Promise<Written> => {
      const { responses, revision } = answerOf("txn", response);
      const [inner] = responses;
      if (inner === undefined)
        return survey ? this.#attemptAround(write, pending) : this.#retry(write, pending);
      this.order.noteChecked(pending, survey?.hidden);
      const swept = survey?.swept ?? 0;
      const done = inner.kind === "txn" ? inner : { succeeded: true, responses };
      return { succeeded: done.succeeded, responses: done.responses, revision, swept };
    };
    // The first guards may compare the old value, which the write itself may not need.
    const otherwise = (error: unknown): Promise<Written> =>
      survey === undefined && isUnreadable(error)
        ? this.#retry(write, pending)
        : Promise.reject(error);
    return readFrom(this.#send(guarded, write, pending.limits, pending), read, otherwise);
  }

  /** The first guard has turned the write back. */
  #retry(write: Write, pending: PendingWrite): Promise<Written> {
    return this.order.retry(pending, () =>
      pending.isChecked
        ? this.#attempt(write, asChecked(write, pending), pending)
        : this.#attemptAround(write, pending),
    );
  }

  /** Finds the hidden keys that are in the way, and spares them. */
  async #attemptAround(write: Write, pending: PendingWrite): Promise<Written> {
    const { limits } = pending;
    checkTime(limits, "busy", "Locks or leases among these keys kept changing: try again");
    const survey = await this.#survey(write, limits);
    const success = [operationOf(survey.spare(write.txn))];
    return this.#attempt(write, { compare: survey.guards, success }, pending, survey);
  }

  async #survey(write: Write, limits: CallOptions): Promise<Survey> {
    const read = async (range: KeyRange): Promise<[KeyRange, Found]> => [
      range,
      await this.#find({ key: range.key, rangeEnd: range.rangeEnd }, limits),
    ];
    const found = new Map(await Promise.all(touchedBy(write.txn).map(read)));
    const old = [...found.values()].flatMap(({ kvs }) => kvs.filter(isOldMark));
    await this.#copyMarks(old, limits);
    return new Survey(found, write.isHidden ?? isHidden);
  }

  /** Only old marks need their values. The others may be on disk, and larger than the memory. */
  async #find(keys: KeyRange, limits: CallOptions): Promise<Found> {
    const { store } = this.#platform;
    const { kvs, revision } = await readKeys(store, { ...keys, keysOnly: true }, limits);
    if (!kvs.some(({ lease }) => lease > 0n && lease < MARK_LEASE_MIN)) return { kvs, revision };
    const leased = { ...keys, onlyLeased: true };
    const marks = await readKeys(store, leased, limits, { isWanted: isOldMark }).catch((error) => {
      // Only a value that has left memory can be lost, and that of an old mark is too short.
      if (!isUnreadable(error)) throw error;
    });
    const byKey = new Map(marks?.kvs.map((mark) => [keyText(mark.key), mark]));
    const withValue = (kv: KeyValue): KeyValue => {
      const mark = byKey.size > 0 ? byKey.get(keyText(kv.key)) : undefined;
      return mark?.lease === kv.lease ? { ...kv, value: mark.value } : kv;
    };
    return { kvs: kvs.map(withValue), revision };
  }

  /** Old marks are ordinary keys. Their copies outlast whatever happens to those. */
  async #copyMarks(marks: readonly KeyValue[], limits: CallOptions): Promise<void> {
    const distinct = [...new Map(marks.map((mark) => [mark.key.join(), mark])).values()];
    for (let at = 0; at < distinct.length; at += COPIES_MAX) {
      const success = distinct.slice(at, at + COPIES_MAX).map(copyOf);
      await this.execute({ success }, [], limits).catch((error: unknown) => {
        // The write itself has not been sent.
        if (!(error instanceof Unknown)) throw error;
        throw new NotDone("no-answer", error.message, { cause: error });
      });
    }
  }
}

/** The size of the keys and values, with what each part takes as an object. */
function bytesIn({ compare = NONE, success = NONE, failure = NONE }: TxnRequest): number {
  let bytes = 0;
  for (const { key, operand } of compare)
    bytes += PART_BYTES + key.length + (operand instanceof Uint8Array ? operand.length : 0);
  for (const one of success) bytes += operationBytes(one);
  for (const one of failure) bytes += operationBytes(one);
  return bytes;
}

function operationBytes(operation: Operation): number {
  if (operation.kind === "txn") return bytesIn(operation);
  if (operation.kind === "empty") return 0;
  const valueBytes = operation.kind === "put" ? (operation.value?.length ?? 0) : 0;
  return PART_BYTES + operation.key.length + valueBytes;
}

/** The transaction, unless a hidden key or an old mark may be in its way. */
function optimistic(txn: TxnRequest, touched: readonly KeyRange[] = touchedBy(txn)): TxnRequest {
  const write = [operationOf(txn)];
  const key = touched[0]?.key;
  if (key === undefined || !isOneKey(touched)) {
    return { compare: touched.map(withoutLeases), success: write };
  }
  // The value of a mark is a JSON string. So most keys with a lease need no second try.
  return { compare: mayBeMark(key), failure: write };
}

/**
 * The transaction for a key that an earlier write has just checked. If the key was hidden, it is
 * spared, and any change of it turns the write back. Otherwise only a job's new mark does that.
 */
function asChecked(write: Write, { onlyKey, touched, hidden }: PendingWrite): TxnRequest {
  assert(onlyKey !== undefined, "only a write of one key is checked");
  const { key } = onlyKey;
  if (hidden === undefined) {
    return { compare: [hasLeaseOfJob(key)], failure: [operationOf(write.txn)] };
  }
  const found = new Map(touched.map((keys) => [keys, hidden]));
  const spared = new Survey(found, write.isHidden ?? isHidden).spare(write.txn);
  const isUnchanged: Compare = { key, target: "mod", result: "less", operand: hidden.revision + 1 };
  return { compare: [isUnchanged], success: [operationOf(spared)] };
}

/** True while `isOfJob` is true of the key. */
function hasLeaseOfJob(key: Uint8Array): Compare {
  const operand = isOfJob({ key, lease: 1n }) ? 0n : MARK_LEASE_MIN - 1n;
  return { key, target: "lease", result: "greater", operand };
}

/** Whether it is a put after which `mayBeMark` is true. */
function putsLookalike({ lease, value }: KeyRange & Partial<PutRequest>): boolean {
  return lease !== undefined && lease > 0n && value?.[0] === QUOTE;
}

/** A lone put needs no transaction of its own, which each member would decode and carry out. */
function operationOf(txn: TxnRequest): Operation {
  const { compare = [], success = [] } = txn;
  const only = compare.length === 0 && success.length === 1 ? success[0] : undefined;
  const isLonePut = only?.kind === "put" && (txn.failure ?? []).length === 0;
  return isLonePut ? only : { kind: "txn", ...txn };
}

function isOneKey(touched: readonly KeyRange[]): boolean {
  const [first] = touched;
  return touched.every(
    (one) => isSingleKey(one) && compareBytes(one.key, (first ?? one).key) === 0,
  );
}

function copyOf({ key, value, lease }: KeyValue): Operation {
  const compare: Compare[] = [
    { key, target: "lease", result: "equal", operand: lease },
    { key: markKey(key), target: "create", result: "equal", operand: 0 },
  ];
  return { kind: "txn", compare, success: [{ kind: "put", key: markKey(key), value, lease }] };
}

function isUnreadable(error: unknown): boolean {
  return error instanceof NotDone && error.reason === "unreadable";
}

/** Before another try. */
function checkTime({ timeoutMs, signal }: CallOptions, reason: string, message: string): void {
  if (signal?.aborted === true) throw new NotDone("aborted", "Aborted before it was done");
  if (timeoutMs === 0) throw new NotDone(reason, message);
}
