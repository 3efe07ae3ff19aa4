/**
 * Carries out the operations of a command, all in one revision. Readers see that revision only once
 * the command is complete, so a large one can pause in the middle.
 */

import { arrivalOf, LateValues, type Steps } from "../cache/late-values.ts";
import { isSingleKey, keyAfter } from "../key-range.ts";
import type { DeleteRangeRequest, PutRequest, RangeRequest } from "../request.ts";
import type {
  DeleteRangeResponse,
  KeyValue,
  OperationResponse,
  RangeResponse,
} from "../response.ts";
import { isSpared } from "../spared-keys.ts";
import { Int32List } from "../storage/int32-list.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import type { Leases } from "./leases.ts";
import type { Plan } from "./plan.ts";
import { intervalOf, keyValueOf } from "./read-range.ts";
import type { ResponseBudget } from "./response-budget.ts";
import { readAnyRange } from "./sort-by-value.ts";
import { sortedByKey } from "./sort-keys.ts";

/** Keys that are deleted before a pause. It takes a few ms. */
const PART = 1000;
/** Keys of a lease that are looked at before a pause. It takes a few ms, too. */
const LOOKED_PART = 10_000;
const NO_BYTES = new Uint8Array(0);

type ResponseOf<K> = Extract<OperationResponse, { readonly kind: K }>;

/** What a store has carried out since it was created, also within transactions. For metrics. */
export type Operations = Record<"puts" | "deletions" | "txns" | "ranges", number>;

export class Writer {
  readonly #keys: KeySpace;
  readonly #leases: Leases;
  readonly #operations: Operations;
  /** The revision that is being written. */
  revision: number;
  /** Versions written in it. */
  changes = 0;
  /** Keys and leases removed or spared since the last pause of this command. */
  #inPart = 0;
  /**
   * Keys that may have left a lease, and those leases. Readers need them until the revision is
   * complete. Afterwards they must go, or each lease could come to list every key.
   */
  readonly #leftKeys: Int32List = new Int32List();
  readonly #leftLeases: bigint[] = [];
  #puts = 0;

  constructor(keys: KeySpace, leases: Leases, revision: number, operations: Operations) {
    this.revision = revision;
    this.#operations = operations;
    this.#keys = keys;
    this.#leases = leases;
  }

  /** A new command begins. */
  begin(): void {
    this.#inPart = 0;
  }

  /** The next command writes in the next revision, if this one has changed anything. */
  endRevision(): void {
    if (this.changes > 0) this.revision++;
    this.changes = 0;
    // A large deletion leaves more than fits between two pauses. Later revisions do the rest.
    for (let count = Math.min(this.#leftLeases.length, PART + this.#puts); count > 0; count--) {
      const lease = this.#leftLeases.pop() ?? 0n;
      const keyNumber = this.#leftKeys.get(this.#leftLeases.length);
      this.#leftKeys.dropLast();
      if (!this.#isAttached(keyNumber, lease)) this.#leases.detach(lease, keyNumber);
    }
    this.#puts = 0;
  }

  /** Whether the put may need a value that is on disk, and so `putInSteps`. */
  mayWait({ prevKv, ignoreValue }: PutRequest): boolean {
    return (prevKv === true || ignoreValue === true) && this.#keys.versions.addresses.bytes > 0;
  }

  *putInSteps(request: PutRequest, budget: ResponseBudget): Steps<ResponseOf<"put">> {
    if (request.ignoreValue !== true) return this.put(request, budget);
    const late = new LateValues(this.#keys);
    const kept = late.take(this.#keys.find(request.key));
    yield* arrivalOf(late);
    return this.put(request, budget, kept);
  }

  /** `kept` is the value for `ignoreValue`, if that is at hand. */
  put(request: PutRequest, budget?: ResponseBudget, kept?: Uint8Array): ResponseOf<"put"> {
    const { key, ignoreValue, ignoreLease } = request;
    const { versions } = this.#keys;
    const needsBefore = request.prevKv === true || ignoreValue === true || ignoreLease === true;
    const before = needsBefore ? this.#keys.find(key) : NONE;
    const isReported =
      request.prevKv === true && before !== NONE && budget?.take(versions, before) !== false;
    const prevKv = isReported ? keyValueOf(versions, before, false, budget?.late) : undefined;
    const value =
      ignoreValue === true ? (kept ?? versions.value(before)) : (request.value ?? NO_BYTES);
    const lease = ignoreLease === true ? versions.lease(before) : (request.lease ?? 0n);
    const keyNumber = this.#keys.put(key, value, this.revision, lease);
    if (lease !== 0n) this.#leases.attach(lease, keyNumber);
    if (this.#leases.size > 0) this.#leave(versions.older(this.#keys.newest(keyNumber)), lease);
    this.#puts++;
    this.#operations.puts++;
    this.changes++;
    return { kind: "put", prevKv };
  }

  /** With `spares`, the keys of locks and jobs stay. */
  *deleteRange(
    request: DeleteRangeRequest,
    budget: ResponseBudget,
    spares = false,
  ): Generator<undefined, DeleteRangeResponse> {
    const { versions } = this.#keys;
    const prevKvs: KeyValue[] = [];
    this.#operations.deletions++;
    const remove = (version: number): void => {
      if (request.prevKv === true && budget.take(versions, version))
        prevKvs.push(keyValueOf(versions, version, false, budget.late));
      this.#leave(version, 0n);
      this.#delete(version);
    };
    const isByFullName = isSingleKey(request);
    const mayGo = (version: number): boolean =>
      version !== NONE && !(spares && isSpared(versions, version, isByFullName));
    if (isByFullName) {
      const version = this.#keys.find(request.key);
      const isDeleted = mayGo(version);
      if (isDeleted) remove(version);
      return { deleted: Number(isDeleted), prevKvs };
    }
    let { from, end } = intervalOf(request);
    for (let deleted = 0; ; ) {
      const part: number[] = [];
      this.#keys.scan({ from, end }, this.revision, (version) => part.push(version) < PART);
      const last = part.at(-1);
      if (last !== undefined) from = keyAfter(versions.key(last));
      const gone = part.filter(mayGo);
      for (const version of gone) remove(version);
      deleted += gone.length;
      this.#inPart += part.length - gone.length;
      if (this.#endsPart()) yield;
      if (part.length < PART) return { deleted, prevKvs };
    }
  }

  /** Deletes the keys that are attached to the lease, in order, and then the lease. */
  *revoke(lease: bigint): Generator<undefined, undefined> {
    const attached: number[] = [];
    let looked = 0;
    for (const keyNumber of this.#leases.keysOf(lease)) {
      if (this.#isAttached(keyNumber, lease)) attached.push(this.#keys.newest(keyNumber));
      if (++looked % LOOKED_PART === 0) yield;
    }
    const sorted = attached.length > 1 ? yield* sortedByKey(this.#keys, attached) : attached;
    for (const version of sorted) {
      this.#delete(version);
      if (this.#endsPart()) yield;
    }
    this.#leases.remove(lease);
    this.#inPart++;
    if (this.#endsPart()) yield;
  }

  /** The keys that are attached to the lease. They are valid until the next change. */
  keysOnLease(lease: bigint): readonly Uint8Array[] {
    return [...this.#leases.keysOf(lease)]
      .filter((keyNumber) => this.#isAttached(keyNumber, lease))
      .map((keyNumber) => this.#keys.versions.key(this.#keys.newest(keyNumber)));
  }

  hasKeys(lease: bigint): boolean {
    for (const keyNumber of this.#leases.keysOf(lease)) {
      if (this.#isAttached(keyNumber, lease)) return true;
    }
    return false;
  }

  *carryOut(
    { succeeded, steps }: Plan,
    budget: ResponseBudget,
    spares: boolean,
  ): Steps<ResponseOf<"txn">> {
    const responses: OperationResponse[] = [];
    for (const step of steps) {
      if (step.kind === "put")
        responses.push(
          this.mayWait(step) ? yield* this.putInSteps(step, budget) : this.put(step, budget),
        );
      else if (step.kind === "range")
        responses.push({ kind: "range", ...(yield* this.#range(step, budget)) });
      else if (step.kind === "plan") responses.push(yield* this.carryOut(step, budget, spares));
      else
        responses.push({
          kind: "delete-range",
          ...(yield* this.deleteRange(step, budget, spares)),
        });
    }
    return { kind: "txn", succeeded, responses };
  }

  /** `version` is being replaced by one with the lease `next`. */
  #leave(version: number, next: bigint): void {
    const { versions } = this.#keys;
    const lease = version === NONE ? 0n : versions.lease(version);
    if (lease === 0n || lease === next) return;
    this.#leftKeys.push(versions.keyNumber(version));
    this.#leftLeases.push(lease);
  }

  /** The key can be gone or have another lease by now. A deletion has none. */
  #isAttached(keyNumber: number, lease: bigint): boolean {
    const version = this.#keys.newest(keyNumber);
    return version !== NONE && this.#keys.versions.lease(version) === lease;
  }

  /** Also sees what this command has written. */
  #range(request: RangeRequest, budget: ResponseBudget): Steps<RangeResponse> {
    const { revision = 0 } = request;
    this.#operations.ranges++;
    return readAnyRange(this.#keys, request, revision > 0 ? revision : this.revision, budget);
  }

  #delete(version: number): void {
    this.#keys.delete(version, this.revision);
    this.changes++;
    this.#inPart++;
  }

  /** Whether a pause is due. */
  #endsPart(): boolean {
    if (this.#inPart < PART) return false;
    this.#inPart = 0;
    return true;
  }
}
