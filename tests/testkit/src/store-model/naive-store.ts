/**
 * The data model of etcd in its most obvious form: it keeps every change of every key, also after
 * a compaction. The real store must give the same answers, in property tests and in the simulator.
 */

import type {
  Alarm,
  AlarmRequest,
  Caller,
  Command,
  CommandResponse,
  DeleteRangeRequest,
  KeyValue,
  Operation,
  OperationResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  StoreErrorCode,
  WatchEvent,
  WatchRequest,
} from "@holdfast/kv";
import { NaiveAuth } from "./naive-auth.ts";
import { choose, type Plan, planned } from "./naive-compare.ts";
import { isIn, rangeOf } from "./naive-range.ts";

const TTL_MIN = 2;
const TTL_MAX = 9_000_000_000;

interface Change {
  readonly revision: number;
  readonly key: Uint8Array;
  /** Undefined if the change has deleted the key. */
  readonly kv: KeyValue | undefined;
  /** The key in the revision before, also if this one changes it twice. Undefined if absent. */
  readonly before: KeyValue | undefined;
}

interface Lease {
  readonly ttl: number;
  readonly deadlineMs: number;
}

interface Refusal {
  readonly kind: "refused";
  readonly error: StoreErrorCode;
}

type WithoutRevision<T> = T extends CommandResponse ? Omit<T, "revision"> : never;
type Outcome = WithoutRevision<CommandResponse>;

/** Requests must have passed `checkRequest`. */
export class NaiveStore {
  /** All changes that there have ever been, in order. */
  readonly history: Change[] = [];
  /** The changes of each key, in the order of the keys. */
  #keys = new Map<string, Change[]>();
  revision = 1;
  /** As in etcd, it begins below 0, so that the first compaction can be at 0. */
  compactedRevision = -1;
  readonly leases: Map<bigint, Lease> = new Map();
  /** None of them is about corrupt data. */
  #alarms: Alarm[] = [];
  readonly auth: NaiveAuth = new NaiveAuth();

  get isFull(): boolean {
    return this.#alarms.some(({ type }) => type === "nospace");
  }

  /** Reads from the current state. */
  range(request: RangeRequest, caller?: Caller): RangeResponse | Refusal {
    const { revision = 0 } = request;
    const error =
      this.#whyForbidden({ ...request, kind: "range" }, caller) ??
      (revision > 0 ? this.#whyUnreadable(revision) : undefined);
    return error === undefined ? this.read(request) : refused(error);
  }

  /** Like `range`, but it checks nothing. `now` is the revision for a request that names none. */
  read(request: RangeRequest, now: number = Number.POSITIVE_INFINITY): RangeResponse {
    const { revision = 0 } = request;
    return rangeOf(this.#kvs(revision > 0 ? revision : now), request);
  }

  /** What a watch reports from one revision to another, both included. */
  events(watch: WatchRequest, from: number, to: number, compactedRevision: number): WatchEvent[] {
    const { prevKv, noPut, noDelete } = watch;
    return this.history
      .slice(this.history.findLastIndex(({ revision }) => revision < from) + 1)
      .filter(({ revision, key }) => revision <= to && isIn(watch, key))
      .filter(({ kv }) => !(kv === undefined ? noDelete : noPut))
      .map((change) => ({
        type: change.kv === undefined ? "delete" : "put",
        kv: keyValueOf(change),
        prevKv: prevKv === true && change.revision > compactedRevision ? change.before : undefined,
      }));
  }

  /** Leases end one after the other, each in its own revision. Returns their ids. */
  expire(timeMs: number): readonly bigint[] {
    const ended = [...this.leases].filter(([, { deadlineMs }]) => deadlineMs <= timeMs);
    ended.sort(([a, one], [b, other]) => one.deadlineMs - other.deadlineMs || (a < b ? -1 : 1));
    for (const [id] of ended) {
      this.#revoke(id);
      this.#endRevision();
    }
    return ended.map(([id]) => id);
  }

  /** `timeMs` never goes back. */
  apply(command: Command, timeMs: number, caller?: Caller): CommandResponse {
    this.expire(timeMs);
    const error = this.#whyForbidden(command, caller) ?? this.#whyAlarmed(command);
    const outcome = error === undefined ? this.#execute(command, timeMs) : refused(error);
    this.#endRevision();
    return { ...outcome, revision: this.revision } as CommandResponse;
  }

  #whyForbidden(request: Command | Operation, caller?: Caller): StoreErrorCode | undefined {
    return this.auth.check(request, caller, (id) =>
      this.#kvs()
        .filter(({ lease }) => lease === id && id !== 0n)
        .map(({ key }) => key),
    );
  }

  #whyAlarmed(command: Command): StoreErrorCode | undefined {
    const puts = (one: Command | Operation): boolean =>
      one.kind === "put" ||
      (one.kind === "txn" && [...(one.success ?? []), ...(one.failure ?? [])].some(puts));
    const needsSpace = puts(command) || command.kind === "lease-grant";
    return needsSpace && this.isFull ? "no-space" : undefined;
  }

  #changeAlarms({ action, member, type }: AlarmRequest): readonly Alarm[] {
    const isSame = (one: Alarm): boolean => one.member === member && one.type === type;
    const known = this.#alarms.filter(isSame);
    if (action === "get") {
      return this.#alarms.filter((one) => type === "none" || one.type === type);
    }
    if (action === "deactivate") {
      this.#alarms = this.#alarms.filter((one) => !isSame(one));
      return known;
    }
    if (known.length === 0) this.#alarms.push({ member, type });
    return [{ member, type }];
  }

  #endRevision(): void {
    this.revision = this.history.at(-1)?.revision ?? this.revision;
  }

  #execute(command: Command, timeMs: number): Outcome {
    switch (command.kind) {
      case "put": {
        const error = this.#whyNoLease(command) ?? this.#whyNoKey(command);
        return error === undefined ? this.#put(command) : refused(error);
      }
      case "delete-range":
        return this.#delete(command);
      case "txn": {
        const plan = choose(command, this.#kvs());
        const error = this.#whyRefused(plan);
        return error === undefined ? this.#carryOut(plan) : refused(error);
      }
      case "compact":
        return this.#compact(command.revision);
      case "lease-grant":
        return this.#grant(command.id, command.ttl, timeMs);
      case "lease-revoke":
        if (!this.leases.has(command.id)) return refused("lease-not-found");
        this.#revoke(command.id);
        return { kind: "lease-revoke" };
      case "lease-keep-alive": {
        const { id } = command;
        const ttl = this.leases.get(id)?.ttl ?? 0;
        if (ttl > 0) this.leases.set(id, { ttl, deadlineMs: timeMs + ttl * 1000 });
        return { kind: "lease-keep-alive", id, ttl };
      }
      case "lease-renew": {
        const ids = command.runs.flatMap(({ id, count }) =>
          Array.from({ length: count }, (_, nth) => id + BigInt(nth)),
        );
        const isUsed = (id: bigint) => id !== 0n && this.#kvs().some(({ lease }) => lease === id);
        for (const id of ids.filter(isUsed))
          this.#execute({ kind: "lease-keep-alive", id }, timeMs);
        return { kind: "lease-renew", ended: ids.filter((id) => !isUsed(id)) };
      }
      case "alarm":
        return { kind: "alarm", alarms: this.#changeAlarms(command) };
      default: {
        const error = this.auth.apply(command);
        return error === undefined ? { kind: command.kind } : refused(error);
      }
    }
  }

  /** The keys at a revision, or with all changes so far, in order. */
  #kvs(revision: number = Number.POSITIVE_INFINITY): readonly KeyValue[] {
    return [...this.#keys.values()]
      .map((changes) => changes.findLast((change) => change.revision <= revision)?.kv)
      .filter((kv) => kv !== undefined);
  }

  #get(key: Uint8Array): KeyValue | undefined {
    return this.#keys.get(String.fromCharCode(...key))?.at(-1)?.kv;
  }

  #put({ key, value, lease = 0n, ...flags }: PutRequest): Outcome & OperationResponse {
    const before = this.#get(key);
    const revision = this.revision + 1;
    const kv: KeyValue = {
      key,
      createRevision: before?.createRevision ?? revision,
      modRevision: revision,
      version: (before?.version ?? 0) + 1,
      value: (flags.ignoreValue === true ? before?.value : value) ?? new Uint8Array(),
      lease: flags.ignoreLease === true ? (before?.lease ?? 0n) : lease,
    };
    this.#add(key, kv);
    return { kind: "put", prevKv: flags.prevKv === true ? before : undefined };
  }

  #delete(request: DeleteRangeRequest): Outcome & OperationResponse {
    const { kvs } = rangeOf(this.#kvs(), { key: request.key, rangeEnd: request.rangeEnd });
    for (const { key } of kvs) this.#add(key);
    const prevKvs = request.prevKv === true ? kvs : [];
    return { kind: "delete-range", deleted: kvs.length, prevKvs };
  }

  /** Without `kv`, it deletes the key. */
  #add(key: Uint8Array, kv?: KeyValue): void {
    const text = String.fromCharCode(...key);
    const before = this.#keys.get(text)?.findLast(({ revision }) => revision <= this.revision)?.kv;
    const change = { revision: this.revision + 1, key, kv, before };
    if (!this.#keys.has(text)) {
      this.#keys = new Map([...this.#keys.set(text, [])].sort(([a], [b]) => (a < b ? -1 : 1)));
    }
    this.#keys.get(text)?.push(change);
    this.history.push(change);
  }

  #carryOut({ succeeded, steps }: Plan): OperationResponse & { readonly kind: "txn" } {
    const responses = steps.map((step): OperationResponse => {
      if (step.kind === "put") return this.#put(step);
      if (step.kind === "delete-range") return this.#delete(step);
      if (step.kind === "range") return { kind: "range", ...this.read(step) };
      return this.#carryOut(step);
    });
    return { kind: "txn", succeeded, responses };
  }

  /** All puts are checked before all ranges. */
  #whyRefused(plan: Plan): StoreErrorCode | undefined {
    const steps = planned(plan);
    for (const step of steps) {
      if (step.kind !== "put") continue;
      const error = this.#whyNoKey(step) ?? this.#whyNoLease(step);
      if (error !== undefined) return error;
    }
    for (const step of steps) {
      if (step.kind !== "range" || (step.revision ?? 0) === 0) continue;
      const error = this.#whyUnreadable(step.revision ?? 0);
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #whyNoLease({ lease = 0n }: PutRequest): StoreErrorCode | undefined {
    return lease === 0n || this.leases.has(lease) ? undefined : "lease-not-found";
  }

  #whyNoKey({ key, ignoreValue, ignoreLease }: PutRequest): StoreErrorCode | undefined {
    const needsKey = ignoreValue === true || ignoreLease === true;
    return needsKey && this.#get(key) === undefined ? "key-not-found" : undefined;
  }

  #whyUnreadable(revision: number): StoreErrorCode | undefined {
    if (revision > this.revision) return "future-revision";
    return revision < this.compactedRevision ? "compacted" : undefined;
  }

  #compact(revision: number): Outcome {
    if (revision <= this.compactedRevision) return refused("compacted");
    if (revision > this.revision) return refused("future-revision");
    this.compactedRevision = revision;
    return { kind: "compact" };
  }

  #grant(id: bigint, ttl: number, timeMs: number): Outcome {
    if (ttl > TTL_MAX) return refused("lease-ttl-too-large");
    if (this.leases.has(id)) return refused("lease-exists");
    const raised = Math.max(ttl, TTL_MIN);
    this.leases.set(id, { ttl: raised, deadlineMs: timeMs + raised * 1000 });
    return { kind: "lease-grant", id, ttl: raised };
  }

  #revoke(id: bigint): void {
    this.leases.delete(id);
    for (const { key, lease } of this.#kvs()) if (lease === id) this.#add(key);
  }
}

/** A deletion has only its key and its revision. */
export function keyValueOf({ kv, key, revision }: Change): KeyValue {
  const nothing = { createRevision: 0, version: 0, value: new Uint8Array(0), lease: 0n };
  return kv ?? { ...nothing, key, modRevision: revision };
}

function refused(error: StoreErrorCode): Refusal {
  return { kind: "refused", error };
}
