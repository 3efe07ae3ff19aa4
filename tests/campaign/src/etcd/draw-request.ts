/** Draws requests for the comparison: mostly useful ones, on few keys, and some nonsense. */

import type {
  Compare,
  KeyRange,
  Operation,
  RangeRequest,
  StoreErrorCode,
  TxnRequest,
} from "@holdfast/kv";
import type { Random } from "@holdfast/virtual";
import { bytes, type CreateWatch, type UnaryRequest, watchOf } from "./request.ts";

/** At most 12, because etcd doesn't keep the order of equal keys when it sorts more. */
const KEYS = ["\0", "a", "a\0", "a\xff", "ab", "b", "\xff"].map(bytes);
/** Transactions don't put it: see the known difference about ranges without end. */
const LAST_KEY = bytes("\xff\xff");
const VALUES = ["", "x", "y", "xy", "\0\xff"].map(bytes);
export const LEASES: readonly bigint[] = [1n, -2n, 2n ** 63n - 1n, -(2n ** 63n)];
const UNKNOWN_LEASE = 7n;
/** For each field of 64 bits. 2^63 is sent as the maximum. Some are small if cut to 32 bits. */
const EXTREMES = [-(2 ** 63), 2 - 2 ** 32, -2, -1, 0, 2 ** 31, 2 ** 32 + 2, 2 ** 53 - 1, 2 ** 63];
const ALARMING_MEMBERS: readonly number[] = [1, 2];

/** Too short to end during a run. */
const LONG_TTLS = [5000, 5000, 9_000_000_000, 9_000_000_001, 2 ** 63];
const SHORT_TTLS = [-(2 ** 63), -1, 0, 1, 2];

/**
 * What these requests can lead to. None has an invalid sort option, on which etcd 3.5 panics, and
 * no member says that its data is corrupt.
 */
export const KEY_ERRORS: readonly StoreErrorCode[] = [
  "empty-key",
  "key-not-found",
  "value-provided",
  "lease-provided",
  "too-many-operations",
  "duplicate-key",
  "compacted",
  "future-revision",
  "lease-not-found",
  "lease-exists",
  "lease-ttl-too-large",
  "no-space",
];

const OPERATIONS_MAX = 128;
const DEPTH_MAX = 3;

export class RequestDraw {
  readonly #random: Random;
  readonly #isOld: boolean;
  /** The current revision of the store, which most revisions in requests are close to. */
  #revision = 0;

  /** An old etcd raises an alarm of the type `none`, so it isn't asked to. */
  constructor(random: Random, isOld = false) {
    this.#isOld = isOld;
    this.#random = random;
  }

  /** Usually one request. */
  next(revision: number): readonly UnaryRequest[] {
    this.#revision = revision;
    const kind = this.#random.below(100);
    if (kind < 30) return [this.#put([...KEYS, LAST_KEY])];
    if (kind < 50) return [this.#range()];
    if (kind < 55) return this.#rangeEverywhere();
    if (kind < 80) return [{ kind: "txn", ...this.#txn(0) }];
    if (kind < 87) return [{ kind: "delete-range", ...this.#keys(), prevKv: this.#maybe(2) }];
    if (kind < 91) {
      return [{ kind: "compact", revision: this.#anyRevision(), physical: this.#maybe(2) }];
    }
    return this.#maybe(6) ? this.#alarmRequests() : this.#leaseRequests();
  }

  /** A watch from now on, or from a revision that comes soon. */
  watch(revision: number): CreateWatch {
    const later = this.#maybe(3) ? revision + 1 + this.#random.below(4) : 0;
    return this.#watch(later);
  }

  /**
   * A watch from the past, which may be compacted. It isn't from the compacted revision itself:
   * whether an old etcd still has the deletions of that one depends on how far its cleaning is.
   */
  pastWatch(revision: number, compactedRevision: number): CreateWatch {
    const from = Math.max(1, revision - this.#random.below(20));
    return this.#watch(from === compactedRevision ? from + 1 : from);
  }

  #watch(startRevision: number): CreateWatch {
    const key = this.#pick([...KEYS, LAST_KEY]);
    const laterKeys = KEYS.filter((end) => Buffer.compare(key, end) < 0);
    return watchOf({
      key,
      rangeEnd: this.#pick([bytes(""), bytes("\0"), bytes("\0"), ...laterKeys]),
      startRevision,
      prevKv: this.#maybe(2),
      filters: this.#maybe(4) ? [this.#pick(["noput", "nodelete"] as const)] : [],
      fragment: this.#maybe(4),
      progressNotify: this.#maybe(4),
    });
  }

  /** One range: alone, in transactions that only read, and in ones that go through the log. */
  #rangeEverywhere(): readonly UnaryRequest[] {
    const range = this.#range();
    const inner: Operation = { kind: "txn", success: [range] };
    const write: Operation = { kind: "delete-range", key: bytes("none") };
    const lists = [[range], [inner], [write, range], [inner, write]];
    return [range, ...lists.map((success) => ({ kind: "txn", success }) as const)];
  }

  /** Ends all alarms, because etcd ignores them for puts in inner transactions. */
  #alarmRequests(): readonly UnaryRequest[] {
    const type = !this.#isOld && this.#maybe(3) ? "none" : "nospace";
    const member = this.#pick(ALARMING_MEMBERS);
    const alarms = ALARMING_MEMBERS.map(
      (other) => ({ kind: "alarm", type, member: other }) as const,
    );
    return [
      { kind: "alarm", action: "activate", type, member },
      // With two of them, etcd lists them in any order.
      { kind: "alarm", action: "get", type: this.#pick(["none", type]), member },
      this.#put(KEYS),
      { kind: "txn", ...this.#txn(DEPTH_MAX) },
      { kind: "lease-grant", id: this.#lease(), ttl: 5000 },
      ...alarms.map((alarm) => ({ ...alarm, action: "deactivate" }) as const),
      { kind: "alarm", action: "get", type: "none", member },
    ];
  }

  #leaseRequests(): readonly UnaryRequest[] {
    const id = this.#lease();
    const revoke: UnaryRequest = { kind: "lease-revoke", id };
    if (this.#maybe(5)) return [revoke];
    if (this.#maybe(3)) return [{ kind: "lease-keep-alive", id }];
    if (this.#maybe(10)) {
      return [{ kind: this.#pick(["lease-revoke", "lease-keep-alive"] as const), id: 0n }];
    }
    if (this.#maybe(5)) return [{ kind: "lease-grant", id, ttl: this.#pick(SHORT_TTLS) }, revoke];
    return [{ kind: "lease-grant", id, ttl: this.#pick(LONG_TTLS) }];
  }

  #put(keys: readonly Uint8Array[]): Extract<Operation, { readonly kind: "put" }> {
    const [ignoreValue, ignoreLease] = [this.#maybe(8), this.#maybe(8)];
    return {
      kind: "put",
      key: this.#maybe(60) ? bytes("") : this.#pick(keys),
      value: ignoreValue && !this.#maybe(6) ? undefined : this.#pick(VALUES),
      lease: this.#maybe(ignoreLease ? 6 : 3) ? this.#lease() : 0n,
      prevKv: this.#maybe(2),
      ignoreValue,
      ignoreLease,
    };
  }

  #range(): Extract<Operation, { readonly kind: "range" }> {
    const sortTarget = this.#pick(["key", "key", "version", "create", "mod", "value"] as const);
    const sortOrder = this.#pick(["none", "ascend", "descend"] as const);
    // See the known difference about sorting without an order.
    const hasLimit = this.#maybe(2) && (sortTarget === "key" || sortOrder !== "none");
    return {
      kind: "range",
      ...this.#keys(),
      limit: hasLimit ? this.#orExtreme(this.#random.below(5)) : undefined,
      revision: this.#maybe(3) ? this.#anyRevision() : undefined,
      sortOrder,
      sortTarget,
      serializable: this.#maybe(4),
      keysOnly: this.#maybe(6),
      countOnly: this.#maybe(8),
      ...this.#filters(),
    };
  }

  #filters(): Partial<RangeRequest> {
    const names = [
      "minModRevision",
      "maxModRevision",
      "minCreateRevision",
      "maxCreateRevision",
    ] as const;
    const chosen = names.filter(() => this.#maybe(10));
    return Object.fromEntries(chosen.map((name) => [name, this.#anyRevision()]));
  }

  #txn(depth: number): TxnRequest {
    const isLong = this.#maybe(150);
    const list = <T>(max: number, draw: () => T): T[] =>
      Array.from({ length: this.#random.below(max + 1) }, draw);
    return {
      compare: list(2, () => this.#compare()),
      success: isLong
        ? Array(OPERATIONS_MAX + this.#random.below(2)).fill(this.#range())
        : list(3, () => this.#operation(depth)),
      failure: list(3, () => this.#operation(depth)),
    };
  }

  #operation(depth: number): Operation {
    const kind = this.#random.below(100);
    if (kind < 1) return { kind: "empty" };
    if (kind < 45) return this.#put(KEYS);
    if (kind < 70) return this.#range();
    if (kind < 85 || depth === DEPTH_MAX) {
      const range = this.#keys();
      const key = isEndless(range) ? LAST_KEY : range.key;
      return { kind: "delete-range", ...range, key, prevKv: this.#maybe(2) };
    }
    return { kind: "txn", ...this.#txn(depth + 1) };
  }

  #compare(): Compare {
    const range = this.#maybe(3) ? this.#keys() : { key: this.#pick(KEYS) };
    const result = this.#pick(["equal", "greater", "less", "not-equal"] as const);
    const target = this.#pick(["version", "create", "mod", "value", "lease"] as const);
    switch (target) {
      case "value":
        return { ...range, result, target, operand: this.#pick(VALUES) };
      case "lease":
        return { ...range, result, target, operand: this.#maybe(2) ? 0n : this.#lease() };
      case "version":
        return { ...range, result, target, operand: this.#orExtreme(this.#random.below(4)) };
      case "create":
      case "mod":
        return { ...range, result, target, operand: this.#maybe(3) ? 0 : this.#anyRevision() };
    }
  }

  #keys(): KeyRange {
    const key = this.#maybe(60) ? bytes("") : this.#pick([...KEYS, LAST_KEY]);
    if (this.#maybe(3)) return { key };
    const ends = [...KEYS, LAST_KEY, bytes("\0"), bytes("\0"), bytes("\0\0"), bytes("")];
    return { key, rangeEnd: this.#pick(ends) };
  }

  /** Mostly a recent one. */
  #anyRevision(): number {
    return this.#orExtreme(this.#revision + 1 - this.#random.below(10));
  }

  #orExtreme(usual: number): number {
    return this.#maybe(4) ? this.#pick(EXTREMES) : usual;
  }

  #lease(): bigint {
    return this.#maybe(20) ? UNKNOWN_LEASE : this.#pick([...LEASES, 1n, 1n]);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }

  /** True in one of `count` cases. */
  #maybe(count: number): boolean {
    return this.#random.chance(1, count);
  }
}

function isEndless({ rangeEnd }: KeyRange): boolean {
  return rangeEnd?.length === 1 && rangeEnd[0] === 0;
}
