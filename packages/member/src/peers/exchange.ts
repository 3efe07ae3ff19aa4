/**
 * The call `candidacy` on the port for peers. The caller says its priority, and the answer has the
 * priority and the fitness of the other member. Earlier releases refuse it, and go on.
 */

import { CallError, JoinedSignal, type OperatorRequest } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import type { Fitness, FitnessReport } from "./fitness.ts";
import { addressOf, type PeerAccess } from "./peer-calls.ts";
import type { Claim, Priorities } from "./priorities.ts";

export interface ExchangeParts {
  readonly replica: Replica<unknown>;
  readonly priorities: Priorities;
  readonly clock: Clock;
  readonly call: PeerAccess["call"];
}

/** What a member with discovery adds to its answer. */
export interface VoteReport {
  readonly usesDiscovery: true;
  readonly isClosing: boolean;
}

/** A member of an earlier release says no more than its flaw. */
export type Candidacy = Partial<FitnessReport & VoteReport> & { readonly isOld?: true };

/** In election timeouts: a call's time limit. */
const CALL_TIMEOUTS = 2;
/** A call needs a new connection, however short the election timeout is. */
const CALL_MS_MIN = 2000;
const SLOW_FACTOR = 2;

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #fitness: Fitness;
  readonly #closed = new JoinedSignal();
  /** The members whose last call has exceeded the usual time limit. */
  readonly #slow = new Set<NodeId>();

  constructor(parts: ExchangeParts, fitness: Fitness) {
    this.#parts = parts;
    this.#fitness = fitness;
  }

  answer({ from, claim }: OperatorRequest): FitnessReport & { claim: Claim; isNoted: boolean } {
    const { priorities } = this.#parts;
    const isNoted = priorities.note(from, claim);
    const report = this.#fitness.report();
    const flaw = this.#closed.aborted ? "is closing" : report.flaw;
    return { claim: priorities.own, isNoted, ...report, flaw };
  }

  /** Never rejects: a member that can't be asked has that as its flaw. */
  async ask(id: NodeId): Promise<Candidacy> {
    try {
      return await this.#candidacyOf(id);
    } catch (error) {
      return { flaw: flawOf(error) };
    }
  }

  /**
   * Tells a member of version 0.6 or earlier what `reports.ts` can't. Resolves with false if that
   * member is joining, and doesn't know this one yet. Rejects with `CallError`.
   */
  async announce(id: NodeId, mustResign: boolean): Promise<boolean> {
    return Object(await this.#candidacyOf(id, mustResign)).isNoted !== false;
  }

  /**
   * Asks this member, within a time limit. Rejects with `CallError`. On an overloaded machine, a
   * TLS handshake alone may exceed the limit each time, so the call after a slow one gets longer.
   */
  async call(id: NodeId, request: OperatorRequest, limitMsMin = 0): Promise<unknown> {
    const signal = new JoinedSignal(this.#closed);
    const { replica, clock, call } = this.#parts;
    const askedAt = clock.now();
    const limitMs = (this.#slow.has(id) ? SLOW_FACTOR : 1) * this.limitMs;
    const limit = clock.setTimer(Math.max(limitMs, limitMsMin), () => signal.fire());
    try {
      return await call(addressOf(replica, id), { ...request, to: id, signal });
    } finally {
      if (signal.aborted || clock.now() - askedAt > this.limitMs) this.#slow.add(id);
      else this.#slow.delete(id);
      limit.cancel();
      signal.fire();
    }
  }

  /** Ends the calls in flight. */
  close(): void {
    this.#closed.fire();
  }

  get limitMs(): number {
    return Math.max(CALL_MS_MIN, CALL_TIMEOUTS * this.#parts.replica.standing.electionTimeoutMs);
  }

  async #candidacyOf(id: NodeId, mustResign = false): Promise<Candidacy> {
    const { replica, priorities } = this.#parts;
    const [from, claim] = [replica.status().id, priorities.own];
    const request = { call: "candidacy", from, claim, ...(mustResign && { mustResign }) };
    const answer = await this.call(id, request).catch((error: unknown) => {
      if (error instanceof CallError && error.reason === "unknown-call") return undefined;
      throw error;
    });
    if (answer !== undefined) {
      priorities.note(id, Object(answer).claim);
      return answer as FitnessReport;
    }
    // Version 0.2 refuses `status` too, and must still count as an earlier release.
    const flaw = await this.call(id, { call: "status" }).then(
      (status) => (Object(status).trouble === undefined ? undefined : "reports trouble"),
      flawOf,
    );
    return { flaw, isOld: true };
  }
}

function flawOf(error: unknown): string {
  return `can't be asked (${(error as Error).message})`;
}
