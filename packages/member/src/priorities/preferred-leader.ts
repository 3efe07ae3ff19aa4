/**
 * Moves leadership to the voter with the highest priority, by the transfer of thesis §3.10. Votes
 * and elections know nothing of priorities, so no setting can cost safety or leave a majority
 * without a leader.
 */

import type { Observe } from "@holdfast/cluster/internal";
import { NO_NODE, type NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft/internal";
import { Alarm, type CoreStatus, listed, numberOf } from "@holdfast/replica/internal";
import { guardTask } from "../guard.ts";
import type { Health } from "../health.ts";
import { PRIORITY_DEFAULT } from "../settings.ts";
import { type Candidate, Candidates, lagOf, rankedVoters } from "./candidates.ts";
import { Exchange, type ExchangeParts } from "./exchange.ts";
import { Fitness } from "./fitness.ts";
import { OldLeader } from "./old-leader.ts";
import type { Priorities } from "./priorities.ts";
import { Setbacks } from "./setbacks.ts";

/** Election timeouts for which a member must be fit before it takes over. */
export const STABLE_TIMEOUTS = 10;
/** Election timeouts after which a transfer has failed: the leader gives up after one. */
const TRANSFER_TIMEOUTS = 3;

export class PreferredLeader {
  readonly priorities: Priorities;
  readonly exchange: Exchange;
  /** Why this member leads although another has a higher priority: the predicate of a sentence. */
  delay: string | undefined;
  readonly #parts: ExchangeParts;
  readonly #observe: Observe;
  readonly #fitness: Fitness;
  readonly #setbacks: Setbacks;
  readonly #oldLeader: OldLeader;
  readonly #alarm: Alarm;
  readonly #timeoutMs: number;
  readonly #stableMs: number;
  #candidates: Candidates | undefined;
  #transfer: { readonly to: NodeId; readonly until: number } | undefined;
  #isClosed = false;

  constructor(parts: ExchangeParts, health: Health, observe: Observe) {
    const { replica, priorities, clock } = parts;
    this.priorities = priorities;
    this.#parts = parts;
    this.#observe = observe;
    this.#timeoutMs = replica.standing.electionTimeoutMs;
    this.#stableMs = STABLE_TIMEOUTS * this.#timeoutMs;
    this.#fitness = new Fitness(replica, health, clock);
    this.#setbacks = new Setbacks(priorities, this.#stableMs);
    this.exchange = new Exchange(parts, this.#fitness);
    this.#oldLeader = new OldLeader(parts, this.exchange, this.#fitness, this.#stableMs);
    this.#alarm = new Alarm(clock, () => this.look());
    replica.chooseSuccessor = () => this.#successor();
    this.#alarm.by(clock.now());
  }

  /** Does what is due. It is called by a timer, and after a change. */
  look(): void {
    guardTask(this.#parts.replica, () => this.#doWhatIsDue());
  }

  close(): void {
    this.#isClosed = true;
    this.#alarm.stop();
    this.exchange.close();
  }

  #doWhatIsDue(): void {
    const { replica, priorities, clock } = this.#parts;
    const status = replica.coreStatus();
    this.delay = undefined;
    if (this.#isClosed || status.state !== "running") return;
    const now = clock.now();
    const isIdle = priorities.areEqual && priorities.own.priority === PRIORITY_DEFAULT;
    const againMs = isIdle ? this.#timeoutMs / 2 : replica.standing.heartbeatMs / 2;
    this.#fitness.sample(status, againMs);
    this.#alarm.by(now + againMs);
    this.exchange.spread();
    if (status.leader !== NO_NODE) this.#setbacks.noteLeader(status.leader, now);
    this.#followTransfer(status, now);
    this.#oldLeader.look(status, now);
    if (status.role === "leader") this.#lead(status, now);
  }

  #followTransfer({ leader }: CoreStatus, now: number): void {
    if (this.#transfer === undefined) return;
    const { to, until } = this.#transfer;
    if (leader !== to && now < until) return;
    this.#transfer = undefined;
    if (leader !== to) this.#setbacks.noteFailedTransfer(to, now);
  }

  #lead(status: CoreStatus, now: number): void {
    if (this.#candidates?.term !== status.term) {
      this.#candidates = new Candidates(this.#parts, this.exchange, () => this.look());
    }
    const candidates = this.#candidates.update(this.#parts.replica.status(), now);
    const fit = candidates.filter(({ flaw }) => flaw === undefined);
    const due = fit.find((one, rank) => this.#waitMs(one, rank, now) === 0);
    const [best] = candidates;
    if (best !== undefined) this.delay = this.#delayFor(best, now);
    // Only on a fresh answer: each failed transfer pauses writes for an election timeout.
    const isFresh = now - (due?.confirmedAt ?? 0) <= this.#parts.replica.standing.heartbeatMs;
    if (due !== undefined && isFresh && this.#transfer === undefined) this.#handOver(due.id, now);
  }

  /** `rank` is the number of fit candidates before this one. */
  #waitMs({ id, goodSince, fitSince }: Candidate, rank: number, now: number): number {
    const afterSetbacksMs = this.#setbacks.waitMs(id, now, now - fitSince);
    if (this.#parts.priorities.own.priority === 0) return afterSetbacksMs;
    // Of two that came up together the better one goes first, so that one transfer is enough.
    const dueAt = Math.max(goodSince, fitSince) + this.#stableMs + 2 * rank * this.#timeoutMs;
    return Math.max(afterSetbacksMs, dueAt - now);
  }

  #handOver(to: NodeId, now: number): void {
    const { priorities } = this.#parts;
    assert((priorities.of(to) ?? 0) >= priorities.own.priority, "priorities: hands over downward");
    if (!this.#parts.replica.request({ kind: "transfer", to }).ok) return;
    this.#transfer = { to, until: now + TRANSFER_TIMEOUTS * this.#timeoutMs };
    const text = `hands over to ${listed([to])}, which has a higher priority`;
    this.#observe({ kind: "priority", subject: `${numberOf(to)}`, text });
  }

  #delayFor(best: Candidate, now: number): string {
    const seconds = Math.max(1, Math.ceil(this.#waitMs(best, 0, now) / 1000));
    const why = best.flaw ?? `must stay healthy for another ${seconds} s`;
    return `leads in place of ${listed([best.id])}, which has a higher priority but ${why}`;
  }

  /** For a leader that leaves anyway, and has no time to ask. Undefined lets the core choose. */
  #successor(): NodeId | undefined {
    const { replica, priorities, clock } = this.#parts;
    if (priorities.areEqual) return undefined;
    const isGood = (id: NodeId): boolean =>
      this.#setbacks.waitMs(id, clock.now()) === 0 && this.#candidates?.isFlawed(id) !== true;
    return rankedVoters(this.#parts, replica.status()).find(
      ({ peer }) => lagOf(this.#parts, peer) === undefined && isGood(peer.id),
    )?.peer.id;
  }
}
