/**
 * How often each member has failed as a preferred leader or voter. Each setback after the first
 * doubles the time for which it must be stable, so one that keeps failing pauses writes ever more
 * rarely.
 */

import type { NodeId } from "@holdfast/raft";
import type { Priorities } from "../peers/priorities.ts";

/** At 10 s, the longest wait is about ten minutes. */
const DOUBLINGS_MAX = 6;
/** Lost terms that a leader with priority 0 overlooks, except of the member that led before it. */
const OVERLOOKED = 5;
const FORGIVEN_MS = 86_400_000;

interface Setback {
  readonly count: number;
  readonly at: number;
  readonly cause: "term" | "transfer" | "vote";
  /** Of the member's priority, at that time. */
  readonly changes: number;
}

export class Setbacks {
  readonly #priorities: Pick<Priorities, "claimOf" | "of" | "own">;
  readonly #stableMs: number;
  readonly #setbacks = new Map<NodeId, Setback>();
  #leader: { readonly id: NodeId; readonly since: number } | undefined;
  #previous: NodeId | undefined;

  constructor(priorities: Priorities, stableMs: number) {
    this.#priorities = priorities;
    this.#stableMs = stableMs;
  }

  /** Followers count too, because any of them may be the next leader. */
  noteLeader(id: NodeId, now: number): void {
    const last = this.#leader;
    if (id === last?.id) return;
    this.#leader = { id, since: now };
    if (last === undefined) return;
    this.#previous = last.id;
    if (now - last.since >= this.#stableMs * 2 ** DOUBLINGS_MAX) this.#setbacks.delete(last.id);
    const [before = 0, after = 0] = [this.#priorities.of(last.id), this.#priorities.of(id)];
    if (before > after) this.#add(last.id, "term", now);
  }

  /** Even a leader with priority 0 must wait before it tries this member again. */
  noteFailedTransfer(id: NodeId, now: number): void {
    this.#add(id, "transfer", now);
  }

  /** The count begins again if the last time was a day ago. */
  noteLostVote(id: NodeId, now: number): void {
    if (now - (this.#of(id)?.at ?? now) >= FORGIVEN_MS) this.#setbacks.delete(id);
    this.#add(id, "vote", now);
  }

  /** How much longer this member must stay fit because of its setbacks, in ms. */
  waitMs(id: NodeId, now: number, fitForMs: number = Number.POSITIVE_INFINITY): number {
    const { count = 0, at = 0, cause } = this.#of(id) ?? {};
    // Large machines that fail in turns must not leave the small third one in charge.
    const isUrgent = this.#priorities.own.priority === 0 && cause === "term";
    const doublings = count - (isUrgent && id !== this.#previous ? OVERLOOKED : 1);
    if (doublings < 1) return 0;
    const neededMs = this.#stableMs * 2 ** Math.min(doublings, DOUBLINGS_MAX);
    return Math.max(0, neededMs - Math.min(now - at, fitForMs));
  }

  #add(id: NodeId, cause: Setback["cause"], at: number): void {
    const count = Math.max(cause === "transfer" ? 2 : 1, (this.#of(id)?.count ?? 0) + 1);
    const changes = this.#priorities.claimOf(id)?.changes ?? 0;
    this.#setbacks.set(id, { count, at, cause, changes });
  }

  /** An operator who sets the priority of a member gives it a fresh start. A restart doesn't. */
  #of(id: NodeId): Setback | undefined {
    const setback = this.#setbacks.get(id);
    if (setback === undefined) return undefined;
    const changes = this.#priorities.claimOf(id)?.changes ?? 0;
    if (changes > setback.changes) this.#setbacks.delete(id);
    else if (changes < setback.changes) this.#setbacks.set(id, { ...setback, changes });
    return this.#setbacks.get(id);
  }
}
