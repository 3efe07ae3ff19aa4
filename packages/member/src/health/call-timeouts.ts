/**
 * Notices a follower that hears its leader, but can't get its own calls done. A link that loses
 * large packets does that, and no other condition shows it, because heartbeats are small.
 */

import { NO_NODE } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { listed } from "@holdfast/replica";
import type { MemberReplica } from "../basics/member-replica.ts";

type Kind = "writes" | "reads";

/** Calls of one kind that have timed out under one leader, without a success between them. */
interface Series {
  readonly term: number;
  readonly firstAt: number;
  lastAt: number;
}

/** A call with less time may fail in a healthy cluster. */
const LIMIT_MS_MIN = 2500;
/** With this much work waiting to be applied, the member is known to be overloaded. */
const LAG_MS_MAX = 750;
/** A shorter series may have been a single pause. */
const LASTING_MS = 8000;
/** Without further calls, nothing shows that the problem still exists. */
const FORGOTTEN_MS = 120_000;

export class CallTimeouts {
  readonly #replica: MemberReplica;
  readonly #clock: Clock;
  readonly #series: Record<Kind, Series | undefined> = { writes: undefined, reads: undefined };

  constructor(replica: MemberReplica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** The leader has answered a call, even if only to say that it is too busy. */
  answered(kind: Kind): void {
    this.#series[kind] = undefined;
  }

  /** A call has had no answer within its time limit. */
  timedOut(kind: Kind, limitMs: number): void {
    if (limitMs < LIMIT_MS_MIN) return;
    const { role, leader, term } = this.#replica.coreStatus();
    if (role !== "follower" || leader === NO_NODE) return;
    if (this.#replica.backlog.lagMs > LAG_MS_MAX) return;
    const now = this.#clock.now();
    const series = this.#current(kind) ?? { term, firstAt: now, lastAt: now };
    series.lastAt = now;
    this.#series[kind] = series;
  }

  /** The predicate of a sentence about this member; undefined if its calls get through. */
  get warning(): string | undefined {
    const kinds = (["writes", "reads"] as const).filter((kind) => {
      const series = this.#current(kind);
      return series !== undefined && series.lastAt - series.firstAt >= LASTING_MS;
    });
    if (kinds.length === 0) return undefined;
    const leader = listed([this.#replica.coreStatus().leader]);
    const remedy = "check the link between the two for lost packets, such as from a wrong MTU";
    return `hears its leader, ${leader}, but its own ${kinds.join(" and ")} keep timing out: ${remedy}`;
  }

  #current(kind: Kind): Series | undefined {
    const series = this.#series[kind];
    if (series === undefined || this.#clock.now() > series.lastAt + FORGOTTEN_MS) return undefined;
    const { term, leader } = this.#replica.coreStatus();
    return term === series.term && leader !== NO_NODE ? series : undefined;
  }
}
