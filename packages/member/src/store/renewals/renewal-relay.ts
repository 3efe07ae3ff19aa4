/**
 * Keeps slow commands, a slow disk and large entries on a thin link from delaying the renewal of
 * leases (overload-7, cache-8, links-5).
 *
 * A renewal waits for each earlier command, and so does the read with which a holder checks its
 * key. The holder would give up its lock meanwhile, so both get the first answer of three routes:
 * 1. This member proposes the renewal and applies it, as it does with any write (`race`).
 * 2. If this member lags, it also asks the leader, which answers before it applies (`#early`).
 * 3. If that isn't possible, the member that was asked proposes and applies it (`#apply`).
 *
 * That is as safe as a retry by the caller: a renewal may be applied twice, and each attempt begins
 * after the call has begun.
 */

import type { Caller, Command, RangeRequest } from "@holdfast/kv";
import {
  decodeCaller,
  decodeCommand,
  encodeCommand,
  isSingleKey,
  RANGE_REQUEST,
  withCaller,
} from "@holdfast/kv";
import { type KeysRequest, LinePool, type RangeAnswer } from "@holdfast/library";
import { NO_NODE, type NodeId } from "@holdfast/raft";
import type { Timer } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica";
import { stopIfBug } from "../../basics/guard.ts";
import type { MemberCalls } from "../../calls/member-calls.ts";
import type { Exchange } from "../../peers/exchange.ts";
import { othersOf } from "../../peers/peer-calls.ts";
import type { MemberMachine } from "../../state/member-machine.ts";
import { admit } from "../admission.ts";
import { EarlyAnswers, type HolderRequest, rangeIn } from "./early-answers.ts";

const RENEWALS: readonly Command["kind"][] = ["lease-keep-alive", "lease-renew"];

/** Most reads end sooner, and each relayed renewal adds an entry to the log. */
const PATIENCE_MS = 200;
/** Admission control keeps the backlog shorter, unless the cost of commands has just risen. */
const LAG_MS = 750;
const BATCH_MAX = 1000;
/** The other member may be waiting for its own disk. Then the next one gets the renewals. */
const ANSWER_MS = 1000;
/** Each step of a call waits for a slow command to end, on both members. */
const CALL_MS = 4000;
const RETRY_MS_MAX = 5000;

/** An encoded renewal, or an encoded range for one key without its value. */
type Request = { readonly command: Uint8Array } | { readonly range: Uint8Array };

interface Waiting {
  readonly encode: () => Request;
  readonly resolve: (answer: never) => void;
  /** How often it was passed on, and when to do that again. */
  tries: number;
  retryAt: number;
}

export class RenewalRelay {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #peers: Exchange | undefined;
  readonly #early: EarlyAnswers;
  readonly #pool: LinePool;
  readonly #waiting = new Set<Waiting>();
  /** Set while requests wait. */
  #timer: Timer | undefined;
  #leader: NodeId = NO_NODE;

  constructor(calls: MemberCalls, machine: MemberMachine, peers: Exchange | undefined) {
    this.#calls = calls;
    this.#machine = machine;
    this.#peers = peers;
    this.#early = new EarlyAnswers(calls, machine);
    this.#pool = new LinePool(calls.clock);
  }

  close(): void {
    this.#pool.close();
  }

  /** Ends like `own`, this member's proposal, unless it is a renewal and another one is faster. */
  race(command: Command, caller: Caller | undefined, own: Promise<unknown>): Promise<unknown> {
    if (!RENEWALS.includes(command.kind)) return own;
    const encode = (): Request => {
      const encoded = encodeCommand(command);
      return { command: caller ? withCaller(encoded, caller) : encoded };
    };
    return this.#race(encode, own);
  }

  /** The same for a linearizable read without values. */
  raceRead(request: KeysRequest, own: Promise<RangeAnswer>): Promise<RangeAnswer> {
    if (!isSingleKey(request) || request.orLocal || request.onlyLeased) return own;
    return this.#race(() => ({ range: RANGE_REQUEST.encode({ kind: "range", ...request }) }), own);
  }

  /** For another member: the answer to each of its requests, or null. It may send any value. */
  async answer(requests: readonly unknown[]): Promise<readonly unknown[]> {
    const batch = requests.slice(0, BATCH_MAX).map((one) => this.#decode(Object(one)));
    const early = await this.#early.to(batch);
    // These answers must not wait for the rest, which the other member will send again.
    if (early.some(Boolean)) return early.map((answer) => answer ?? null);
    return await Promise.all(batch.map((one) => (one ? this.#apply(one).catch(() => null) : null)));
  }

  #decode({ command: bytes, range: encoded }: Record<string, unknown>): HolderRequest | undefined {
    if (!(bytes instanceof Uint8Array)) {
      const range = keyCheckIn(encoded);
      return range && { range };
    }
    const [command, caller] = [decodeCommand(bytes), decodeCaller(bytes)];
    if (command === undefined || !RENEWALS.includes(command.kind)) return undefined;
    try {
      return { command, caller, entry: admit(this.#machine, command, caller, {}) };
    } catch (error) {
      stopIfBug(this.#calls.replica, error);
      return undefined;
    }
  }

  /** A refusal is left to the other member's own proposal, whose caller can deal with it. */
  async #apply(request: HolderRequest): Promise<unknown> {
    if ("entry" in request) {
      const response = await this.#calls.propose(request.entry, { timeoutMs: ANSWER_MS });
      return Object(response).kind === request.command.kind ? response : null;
    }
    const machine = this.#machine.store;
    const look = (readIndex: number): RangeAnswer | null => {
      const found = rangeIn(machine.store, request.range);
      return found ? { readRevision: machine.revisionAt(readIndex), ...found } : null;
    };
    return await this.#calls.read(look, { timeoutMs: ANSWER_MS });
  }

  #race<T>(encode: () => Request, own: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const waiting = { encode, resolve, tries: 0, retryAt: 0 };
      this.#waiting.add(waiting);
      void own.then(resolve, reject).then(() => this.#forget(waiting));
      this.#timer ??= this.#calls.clock.setTimer(PATIENCE_MS, () => this.#poll());
    });
  }

  #forget(waiting: Waiting): void {
    if (!this.#waiting.delete(waiting) || this.#waiting.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #poll(): void {
    const { replica, clock } = this.#calls;
    const { state, leader, trouble } = replica.status();
    if (state !== "running") return;
    this.#timer = clock.setTimer(PATIENCE_MS, () => this.#poll());
    const lags = this.#machine.store.store.awaited !== undefined || replica.backlog.lagMs >= LAG_MS;
    // A former leader that can't follow its successor backs off forever. It could neither use nor
    // release its locks, so their leases must be able to expire.
    const isBackingOff = this.#calls.isBackingOff && !(replica.isDeposed && trouble !== undefined);
    const isHeldUp = lags || isBackingOff || replica.backlog.isCongested;
    if (!isHeldUp || leader === NO_NODE) return;
    const now = clock.now();
    if (leader !== this.#leader) {
      // The former leader may never answer what it was asked.
      for (const one of this.#waiting) [one.tries, one.retryAt] = [0, 0];
      this.#leader = leader;
    }
    const due = [...this.#waiting].filter(({ retryAt }) => retryAt <= now);
    const ids = [leader, ...othersOf(replica).filter((id) => id !== leader)];
    for (const [nth, id] of ids.entries()) {
      const batch = due.filter(({ tries }) => tries % ids.length === nth).slice(0, BATCH_MAX);
      if (batch.length > 0) void this.#relay(id, batch);
    }
  }

  async #relay(id: NodeId, batch: readonly Waiting[]): Promise<void> {
    const { replica, clock } = this.#calls;
    for (const waiting of batch) waiting.retryAt = Number.POSITIVE_INFINITY;
    const requests = batch.map(({ encode }) => encode());
    const asked =
      id === replica.status().id
        ? this.#early.to(requests.map((one) => this.#decode(one)))
        : this.#peers
            ?.call(id, { call: "renew", requests, pool: this.#pool }, CALL_MS)
            .catch(() => []);
    const answers = Object(await asked);
    for (const [nth, waiting] of batch.entries()) {
      if (answers[nth]) {
        this.#forget(waiting);
        waiting.resolve(answers[nth] as never);
      } else {
        const pauseMs = backoffMs(clock, PATIENCE_MS / 4, RETRY_MS_MAX, ++waiting.tries);
        waiting.retryAt = clock.now() + pauseMs;
      }
    }
  }
}

/** The request, if `encoded` is a range for one key without its value. Holders send these. */
export function keyCheckIn(encoded: unknown): RangeRequest | undefined {
  const range = encoded instanceof Uint8Array ? RANGE_REQUEST.decode(encoded) : undefined;
  return range?.keysOnly === true && isSingleKey(range) ? range : undefined;
}
