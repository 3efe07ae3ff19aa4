/** What each kind of command does. Each is checked first, so that it can't fail in the middle. */

import { assert } from "../assert.ts";
import type { Auth } from "../auth/auth.ts";
import type { AuthCommand, Caller } from "../auth/auth-request.ts";
import { CallerCheck } from "../auth/caller-check.ts";
import { type Steps, visitValues } from "../cache/late-values.ts";
import { AHEAD_BYTES_MAX } from "../cache/value-cache.ts";
import type {
  Command,
  DeleteRangeRequest,
  LeaseRenewRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from "../request.ts";
import type { CommandResponse, OperationResponse, Refusal } from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import type { StoreErrorCode } from "../store-error.ts";
import type { Alarms } from "./alarms.ts";
import { withTtlLeases } from "./key-ttls.ts";
import { type Leases, RENEWED_MAX, TTL_MAX_S } from "./leases.ts";
import { operationsOf, type Plan, planOf, type Step } from "./plan.ts";
import { ResponseBudget } from "./response-budget.ts";
import { readAnyRange } from "./sort-by-value.ts";
import { checkResponse, checkWork } from "./write-reads.ts";
import { type Operations, Writer } from "./writer.ts";

type WithoutRevision<T> = T extends CommandResponse ? Omit<T, "revision"> : never;
/** A response without the revision, which isn't complete yet. */
export type Outcome = WithoutRevision<CommandResponse>;

/** All that commands change. */
export interface Content {
  readonly keys: KeySpace;
  readonly leases: Leases;
  readonly auth: Auth;
  readonly alarms: Alarms;
  readonly operations: Operations;
}

/** More would block the event loop, and no member keeps a response with that many keys. */
const AHEAD_KEYS_MAX = 8192;

export class Commands {
  readonly writer: Writer;
  readonly auth: Auth;
  readonly #keys: KeySpace;
  readonly #leases: Leases;
  readonly #alarms: Alarms;
  readonly #operations: Operations;
  readonly #responseBytesMax: () => number;

  /** `revision` is the last complete one. */
  constructor(
    { keys, leases, auth, alarms, operations }: Content,
    revision: number,
    responseBytesMax: () => number,
  ) {
    this.writer = new Writer(keys, leases, revision + 1, operations);
    this.#keys = keys;
    this.#leases = leases;
    this.auth = auth;
    this.#alarms = alarms;
    this.#operations = operations;
    this.#responseBytesMax = responseBytesMax;
  }

  /** Why the caller may not send the command now. */
  whyRefused(command: Command, caller: Caller | undefined): Refusal | undefined {
    const error = this.#whyForbidden(command, caller) ?? this.#alarms.whyRefused(command);
    return error && refused(error);
  }

  *execute(command: Command, timeMs: number): Steps<Outcome> {
    switch (command.kind) {
      case "put":
        return this.writer.mayWait(command) ? yield* this.#putInSteps(command) : this.put(command);
      case "delete-range":
        return yield* this.#deleteRange(command);
      case "txn":
        return yield* this.#transact(command, timeMs);
      case "compact":
        return this.#compact(command.revision);
      case "lease-grant":
        return this.#grant(command.id, command.ttl, timeMs);
      case "lease-revoke":
        if (!this.#leases.has(command.id)) return refused("lease-not-found");
        yield* this.writer.revoke(command.id);
        return { kind: "lease-revoke" };
      case "lease-keep-alive": {
        const ttl = this.#leases.keepAlive(command.id, timeMs);
        return { kind: "lease-keep-alive", id: command.id, ttl };
      }
      case "lease-renew":
        return this.#renew(command, timeMs);
      case "alarm":
        return { kind: "alarm", alarms: this.#alarms.apply(command) };
      default:
        return this.#changeAuth(command);
    }
  }

  #whyForbidden(command: Command, caller: Caller | undefined): StoreErrorCode | undefined {
    if (!this.auth.isEnabled) return undefined;
    return new CallerCheck(this.auth, this.writer, caller).whyForbidden(command);
  }

  #changeAuth(command: AuthCommand): Outcome {
    const error = this.auth.apply(command);
    return error === undefined ? { kind: command.kind } : refused(error);
  }

  put(request: PutRequest): Outcome {
    const error = this.#whyNoLease(request) ?? this.#whyNoKey(request);
    return error === undefined ? this.writer.put(request) : refused(error);
  }

  *#putInSteps(request: PutRequest): Steps<Outcome> {
    const error = this.#whyNoLease(request) ?? this.#whyNoKey(request);
    if (error !== undefined) return refused(error);
    const budget = this.newBudget();
    return yield* budget.checked(yield* this.writer.putInSteps(request, budget), true);
  }

  newBudget(diskBytesMax?: number): ResponseBudget {
    return new ResponseBudget(this.#responseBytesMax(), this.#keys, diskBytesMax);
  }

  *#deleteRange(request: DeleteRangeRequest): Steps<Outcome> {
    const budget = this.newBudget();
    const response = yield* this.writer.deleteRange(request, budget);
    return yield* budget.checked(
      { kind: "delete-range" as const, ...response },
      this.writer.changes > 0,
    );
  }

  *#transact(command: Command & { readonly kind: "txn" }, timeMs: number): Steps<Outcome> {
    const { ttlsMs, grant, revoke } = command;
    const txn = ttlsMs?.length ? withTtlLeases(command, ttlsMs, this.#leases, timeMs) : command;
    const plan = yield* planOf(txn, this.#keys, this.#revision);
    const error = this.#whyImpossible(plan, this.#revision, grant?.id) ?? whyInvalid(command, plan);
    if (error !== undefined) return refused(error);
    if (grant !== undefined && mayAttach(plan, grant.id)) this.#grant(grant.id, grant.ttl, timeMs);
    const budget = this.newBudget();
    this.#operations.txns++;
    const response = yield* this.writer.carryOut(plan, budget, command.isOfProgram === true);
    const outcome = yield* budget.checked(response, this.writer.changes > 0);
    if (revoke === undefined || !plan.succeeded) return outcome;
    yield* this.writer.revoke(revoke);
    return { kind: "lease-revoke" };
  }

  /** Answers a transaction that only reads, also while a long command isn't complete. */
  *query(txn: TxnRequest, caller: Caller | undefined, diskBytesMax?: number): Steps<Outcome> {
    const forbidden = this.#whyForbidden({ kind: "txn", ...txn }, caller);
    if (forbidden !== undefined) return refused(forbidden);
    const revision = this.#revision;
    const plan = yield* planOf(txn, this.#keys, revision);
    const error = this.#whyImpossible(plan, revision);
    if (error !== undefined) return refused(error);
    const budget = this.newBudget(diskBytesMax);
    this.#operations.txns++;
    try {
      return yield* budget.checked(yield* this.#answer(plan, revision, budget), false);
    } finally {
      budget.release();
    }
  }

  /** Reads the values that a write would need now, and changes nothing. Throws `ExcessiveRead`. */
  *rehearse(txn: TxnRequest, caller: Caller | undefined): Steps<void> {
    if (this.whyRefused({ kind: "txn", ...txn }, caller) !== undefined) return;
    const revision = this.#revision;
    checkWork(txn, this.#keys, revision, this.#responseBytesMax());
    const plan = yield* planOf(txn, this.#keys, revision);
    if (this.#whyImpossible(plan, revision) !== undefined) return;
    checkResponse(plan, this.#keys, revision, this.newBudget());
    const operations = operationsOf(plan);
    const copied = operations
      .flatMap((one) => (one.kind === "put" && one.ignoreValue ? this.#keys.find(one.key) : []))
      .filter((version) => version !== NONE && this.#keys.versions.isOnDisk(version));
    yield* visitValues(this.#keys, copied, () => true);
    // A larger response isn't read: no member keeps it, so one that lacks a value can give it up.
    const budget = new ResponseBudget(AHEAD_BYTES_MAX, this.#keys);
    try {
      for (const range of operations.flatMap(rangesReadBy))
        yield* readAnyRange(this.#keys, range, range.revision || revision, budget);
      yield* budget.checked(undefined, false);
    } finally {
      budget.release();
    }
  }

  *#answer(
    { succeeded, steps }: Plan,
    revision: number,
    budget: ResponseBudget,
  ): Steps<OperationResponse & { readonly kind: "txn" }> {
    const responses: OperationResponse[] = [];
    for (const step of steps) {
      if (step.kind === "plan") {
        responses.push(yield* this.#answer(step, revision, budget));
        continue;
      }
      assert(step.kind === "range", "query: the transaction writes");
      this.#operations.ranges++;
      const range = yield* readAnyRange(this.#keys, step, step.revision || revision, budget);
      responses.push({ kind: "range", ...range });
    }
    return { kind: "txn", succeeded, responses };
  }

  /** All puts are checked before all ranges, as in etcd. The lease `granted` needn't exist. */
  #whyImpossible(plan: Plan, newest: number, granted?: bigint): StoreErrorCode | undefined {
    const operations = operationsOf(plan);
    for (const one of operations) {
      const error =
        one.kind === "put" ? (this.#whyNoKey(one) ?? this.#whyNoLease(one, granted)) : undefined;
      if (error !== undefined) return error;
    }
    for (const one of operations) {
      // Only entries of earlier releases have negative revisions: see `normalizeTxn`.
      const revision = one.kind === "range" ? (one.revision ?? 0) : 0;
      const error = revision !== 0 ? this.whyUnreadable(revision, newest) : undefined;
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #whyNoLease({ lease = 0n }: PutRequest, granted?: bigint): StoreErrorCode | undefined {
    return lease === 0n || lease === granted || this.#leases.has(lease)
      ? undefined
      : "lease-not-found";
  }

  #whyNoKey({ key, ignoreValue, ignoreLease }: PutRequest): StoreErrorCode | undefined {
    const needsKey = ignoreValue === true || ignoreLease === true;
    return needsKey && this.#keys.find(key) === NONE ? "key-not-found" : undefined;
  }

  whyUnreadable(
    revision: number,
    newest: number = this.#revision,
    oldest: number = this.#keys.compactedTo,
  ): StoreErrorCode | undefined {
    if (revision > newest) return "future-revision";
    if (this.#keys.gapAt(revision) !== undefined) return "compacted";
    return revision < oldest ? "compacted" : undefined;
  }

  #compact(revision: number): Outcome {
    if (revision <= this.#keys.compactedTo) return refused("compacted");
    if (revision > this.#revision) return refused("future-revision");
    this.#keys.compact(revision);
    return { kind: "compact" };
  }

  #grant(id: bigint, ttl: number, timeMs: number): Outcome {
    if (ttl > TTL_MAX_S) return refused("lease-ttl-too-large");
    if (this.#leases.has(id)) return refused("lease-exists");
    return { kind: "lease-grant", id, ttl: this.#leases.grant(id, ttl, timeMs) };
  }

  #renew({ runs }: LeaseRenewRequest, timeMs: number): Outcome {
    if (runs.reduce((sum, { count }) => sum + count, 0) > RENEWED_MAX) return refused("malformed");
    const ended: bigint[] = [];
    for (const run of runs) {
      for (let id = run.id, left = run.count; left > 0; id++, left--) {
        if (this.writer.hasKeys(id)) this.#leases.keepAlive(id, timeMs);
        else ended.push(id);
      }
    }
    return { kind: "lease-renew", ended };
  }

  get #revision(): number {
    return this.writer.revision - 1;
  }
}

export function refused(error: StoreErrorCode): Refusal {
  return { kind: "refused", error };
}

/** Why the grant or the revoke of a transaction is refused. */
function whyInvalid(
  { grant, revoke }: Command & { readonly kind: "txn" },
  plan: Plan,
): StoreErrorCode | undefined {
  if (grant?.id === 0n) return "malformed";
  if (grant !== undefined && grant.ttl > TTL_MAX_S) return "lease-ttl-too-large";
  // A key can't be put and deleted in one revision.
  return revoke !== undefined && mayAttach(plan, revoke) ? "duplicate-key" : undefined;
}

function mayAttach(step: Step, lease: bigint): boolean {
  if (step.kind === "plan") return step.steps.some((inner) => mayAttach(inner, lease));
  return step.kind === "put" && (step.lease === lease || step.ignoreLease === true);
}

function rangesReadBy(step: Exclude<Step, Plan>): readonly RangeRequest[] {
  if (step.kind === "range") return [step];
  const { key, prevKv } = step;
  if (step.kind === "put") return prevKv === true ? [{ key }] : [];
  return prevKv === true ? [{ key, rangeEnd: step.rangeEnd, limit: AHEAD_KEYS_MAX }] : [];
}
