/**
 * What the store must do, in its most obvious form: it keeps every version of every key. It knows
 * only the requests that simulated clients send.
 */

import type {
  Caller,
  Command,
  CommandResponse,
  Compare,
  KeyRange,
  KeyValue,
  OperationResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  Refusal,
  StoreErrorCode,
  TxnRequest,
  WatchEvent,
} from "@holdfast/kv";
import type { Moment } from "@holdfast/replica";
import { AccessModel } from "./access-model.ts";

type Step = Exclude<NonNullable<TxnRequest["success"]>[number], { readonly kind: "txn" | "empty" }>;
type WithoutRevision<T> = T extends CommandResponse ? Omit<T, "revision"> : never;
type Outcome = WithoutRevision<CommandResponse>;

/** A transaction whose conditions were evaluated, also those of the transactions inside. */
interface Plan {
  readonly succeeded: boolean;
  readonly steps: readonly (Step | Plan)[];
}

/** A key as of one revision, and as it was before. Undefined: the key didn't exist. */
interface Change {
  readonly revision: number;
  readonly key: string;
  readonly kv: KeyValue | undefined;
  readonly before: KeyValue | undefined;
}

/** What a client sends. There is a caller in runs with users. */
export interface SentCommand {
  readonly command: Command;
  readonly caller: Caller | undefined;
}

interface Lease {
  readonly ttlS: number;
  /** When it was granted or kept alive last. */
  readonly since: Moment;
  readonly isRenewed: boolean;
}

/** A lease whose time was over. */
export interface EndedLease {
  readonly id: bigint;
  readonly lease: Lease;
}

const TTL_MIN_S = 2;
const NO_BYTES = new Uint8Array(0);

export class Model {
  revision = 1;
  /** Reads below it are refused. */
  compactedRevision = -1;
  readonly leases: Map<bigint, Lease> = new Map();
  readonly access: AccessModel = new AccessModel((lease) => this.keysOf(lease));
  /** All changes that there have ever been, in order. */
  readonly #changes: Change[] = [];
  /** The changes of each key. */
  readonly #keys = new Map<string, Change[]>();
  #sortedKeys: readonly string[] = [];

  /** The leases that end at this moment are in `ended`. */
  apply({ command, caller }: SentCommand, at: Moment, ended: EndedLease[]): CommandResponse {
    this.expire(at, ended);
    const error = this.access.whyRefused(command, caller);
    const outcome = error === undefined ? this.#execute(command, at) : refused(error);
    this.#endRevision();
    return { ...outcome, revision: this.revision } as CommandResponse;
  }

  /** Each lease ends in its own revision, first the one that ended first. */
  expire(at: Moment, ended: EndedLease[]): void {
    const over = [...this.leases].filter(([, lease]) => endMs(lease) <= at.time);
    over.sort(([a, one], [b, other]) => endMs(one) - endMs(other) || (a < b ? -1 : 1));
    for (const [id, lease] of over) {
      ended.push({ id, lease });
      this.#revoke(id);
      this.#endRevision();
    }
  }

  /** `now` is the revision to read if the request names none. */
  range(request: RangeRequest, now: number = this.revision): RangeResponse {
    const { limit = 0, revision = now } = request;
    const all = this.#sortedKeys.flatMap((key) => {
      const kv = isIn(request, key) ? this.#last(key, revision)?.kv : undefined;
      return kv === undefined ? [] : [kv];
    });
    const kvs = limit > 0 ? all.slice(0, limit) : all;
    return { kvs, more: kvs.length < all.length, count: all.length };
  }

  whyUnreadable({ revision }: RangeRequest): Refusal | undefined {
    if (revision === undefined) return undefined;
    if (revision > this.revision) return refused("future-revision");
    return revision < this.compactedRevision ? refused("compacted") : undefined;
  }

  /** What a watch reports from one revision to another, both included. */
  events(range: KeyRange, from: number, to: number, compactedRevision: number): WatchEvent[] {
    let at = this.#changes.length;
    while (at > 0 && (this.#changes[at - 1]?.revision ?? 0) >= from) at--;
    return this.#changes
      .slice(at)
      .filter(({ revision, key }) => revision <= to && isIn(range, key))
      .map((change) => eventOf(change, change.revision > compactedRevision));
  }

  /** The keys that are attached to a lease now, in order. */
  keysOf(lease: bigint): readonly Uint8Array[] {
    const { kvs } = this.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
    return kvs.filter((kv) => kv.lease === lease).map(({ key }) => key);
  }

  #execute(command: Command, at: Moment): Outcome {
    switch (command.kind) {
      case "put":
        return this.#whyNoLease(command) ?? (this.#carryOut(command) as Outcome);
      case "delete-range":
        return this.#carryOut(command) as Outcome;
      case "txn":
        return this.#transact(command);
      case "compact":
        return this.#compact(command.revision);
      case "lease-grant": {
        const ttlS = Math.max(command.ttl, TTL_MIN_S);
        this.leases.set(command.id, { ttlS, since: at, isRenewed: false });
        return { kind: "lease-grant", id: command.id, ttl: ttlS };
      }
      case "lease-revoke":
        if (!this.leases.has(command.id)) return refused("lease-not-found");
        this.#revoke(command.id);
        return { kind: "lease-revoke" };
      case "lease-keep-alive": {
        const ttlS = this.leases.get(command.id)?.ttlS ?? 0;
        if (ttlS > 0) this.leases.set(command.id, { ttlS, since: at, isRenewed: true });
        return { kind: "lease-keep-alive", id: command.id, ttl: ttlS };
      }
      default: {
        const change = this.access.change(command);
        return typeof change === "string" ? refused(change) : (change as Outcome);
      }
    }
  }

  #transact(txn: TxnRequest): Outcome {
    const plan = this.#planOf(txn);
    const steps = stepsOf(plan);
    const puts = steps.filter((step) => step.kind === "put").map((step) => this.#whyNoLease(step));
    const ranges = steps.filter((step) => step.kind === "range");
    const refusals = [...puts, ...ranges.map((step) => this.whyUnreadable(step))];
    return refusals.find((one) => one !== undefined) ?? (this.#carryOutAll(plan) as Outcome);
  }

  #planOf({ compare = [], success = [], failure = [] }: TxnRequest): Plan {
    const succeeded = compare.every((one) => this.#holds(one));
    const steps = (succeeded ? success : failure).map((one) =>
      one.kind === "txn" ? this.#planOf(one) : (one as Step),
    );
    return { succeeded, steps };
  }

  #carryOutAll({ succeeded, steps }: Plan): OperationResponse {
    const responses = steps.map((step) =>
      "steps" in step ? this.#carryOutAll(step) : this.#carryOut(step),
    );
    return { kind: "txn", succeeded, responses };
  }

  /** Clients compare only the last change of single keys. */
  #holds({ key, result, target, operand }: Compare): boolean {
    if (target !== "mod" || result !== "equal") throw new RangeError("No client compares that");
    return (this.#last(textOf(key))?.kv?.modRevision ?? 0) === operand;
  }

  #carryOut(step: Step): OperationResponse {
    if (step.kind === "put") return this.#put(step);
    // It also sees what this command has written.
    if (step.kind === "range") return { kind: "range", ...this.range(step, this.revision + 1) };
    const { kvs } = this.range({ key: step.key, rangeEnd: step.rangeEnd }, this.revision + 1);
    for (const { key } of kvs) this.#add(textOf(key), undefined);
    const prevKvs = step.prevKv === true ? kvs : [];
    return { kind: "delete-range", deleted: kvs.length, prevKvs };
  }

  #put({ key, value = NO_BYTES, lease = 0n, prevKv }: PutRequest): OperationResponse {
    const text = textOf(key);
    const before = this.#last(text)?.kv;
    const modRevision = this.revision + 1;
    const createRevision = before?.createRevision ?? modRevision;
    const version = (before?.version ?? 0) + 1;
    this.#add(text, { key, createRevision, modRevision, version, value, lease });
    return { kind: "put", prevKv: prevKv === true ? before : undefined };
  }

  #compact(revision: number): Outcome {
    if (revision <= this.compactedRevision) return refused("compacted");
    if (revision > this.revision) return refused("future-revision");
    this.compactedRevision = revision;
    return { kind: "compact" };
  }

  #revoke(id: bigint): void {
    for (const key of this.keysOf(id)) this.#add(textOf(key), undefined);
    this.leases.delete(id);
  }

  #whyNoLease({ lease = 0n }: PutRequest): Refusal | undefined {
    return lease === 0n || this.leases.has(lease) ? undefined : refused("lease-not-found");
  }

  #add(key: string, kv: KeyValue | undefined): void {
    const change = { revision: this.revision + 1, key, kv, before: this.#last(key)?.kv };
    this.#changes.push(change);
    const known = this.#keys.get(key);
    known?.push(change);
    if (known !== undefined) return;
    this.#keys.set(key, [change]);
    this.#sortedKeys = [...this.#keys.keys()].sort();
  }

  #endRevision(): void {
    if ((this.#changes.at(-1)?.revision ?? 0) > this.revision) this.revision++;
  }

  #last(key: string, revision: number = Number.POSITIVE_INFINITY): Change | undefined {
    return this.#keys.get(key)?.findLast((change) => change.revision <= revision);
  }
}

/** The log time at which the lease is over, in ms. */
function endMs({ since, ttlS }: Lease): number {
  return since.time + 1000 * ttlS;
}

function eventOf({ revision, key, kv, before }: Change, hasBefore: boolean): WatchEvent {
  const prevKv = hasBefore ? before : undefined;
  if (kv !== undefined) return { type: "put", kv, prevKv };
  const nothing = { createRevision: 0, version: 0, value: NO_BYTES, lease: 0n };
  const bytes = Uint8Array.from(key, (letter) => letter.charCodeAt(0));
  return { type: "delete", kv: { ...nothing, key: bytes, modRevision: revision }, prevKv };
}

function isIn({ key: from, rangeEnd }: KeyRange, key: string): boolean {
  if (rangeEnd === undefined) return key === textOf(from);
  const end = textOf(rangeEnd);
  return key >= textOf(from) && (end === "\0" || key < end);
}

function textOf(key: Uint8Array): string {
  return String.fromCharCode(...key);
}

function stepsOf({ steps }: Plan): readonly Step[] {
  return steps.flatMap((step) => ("steps" in step ? stepsOf(step) : [step]));
}

function refused(error: StoreErrorCode): Refusal {
  return { kind: "refused", error };
}
