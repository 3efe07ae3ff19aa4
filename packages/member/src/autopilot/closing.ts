/**
 * A closing member's side of the call `closing` (votes-5). The member asks the leader again and
 * again whether it may leave. Learners ask too, or one could get a vote just as it stops.
 */

import { JoinedSignal, pause, settles } from "@holdfast/library";
import { isMajority, NO_NODE, type NodeId, type Term } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";

export interface ClosingAnswer {
  readonly term: Term;
  readonly mayLeave: boolean;
  /** It has to wait because the other voters aren't a majority without it. */
  readonly isNeeded?: boolean;
}

interface ClosingParts {
  readonly replica: Pick<Replica<unknown>, "members" | "reaches" | "standing" | "status" | "term">;
  readonly clock: Clock;
  /** Makes the call. Rejects with `CallError`. */
  readonly ask: (leader: NodeId) => Promise<unknown>;
  /** Called once, if the cluster needs this member for longer than an election timeout. */
  readonly onNeeded: () => void;
}

const POLL_MS = 50;
const RETRY_MS = 10;
const RETRY_MS_MAX = 200;
/**
 * If it has had neither a leader nor connections to a majority for this many election timeouts, the
 * other members have probably closed too.
 */
const LEADERLESS_TIMEOUTS = 3;

/** The signals of one deployment reach the replicas within about this many election timeouts. */
const HEAD_START_TIMEOUTS = 2;

/**
 * Waits while `closesLast` holds, before this member says that it closes (votes-13). Meanwhile it
 * can take the votes of newer members. Most of `graceMs` is left for its own hand-over.
 */
export async function giveHeadStart(
  { replica, clock }: Pick<ClosingParts, "replica" | "clock">,
  graceMs: number,
  closesLast: () => boolean,
): Promise<void> {
  const limit = clock.now() + graceMs / 3;
  const headStartMs = HEAD_START_TIMEOUTS * replica.standing.electionTimeoutMs;
  let [{ members }, changedAt] = [replica, clock.now()];
  while (clock.now() + POLL_MS < Math.min(limit, changedAt + headStartMs) && closesLast()) {
    await settles(clock, undefined, { timeoutMs: POLL_MS });
    // Votes move one at a time, so another change may follow.
    if (replica.members !== members) [members, changedAt] = [replica.members, clock.now()];
  }
}

/** Resolves with true once the member may leave, and with false if that takes too long. */
export async function untilReleased(parts: ClosingParts, limitMs: number): Promise<boolean> {
  const { replica, clock } = parts;
  const isOver = new JoinedSignal();
  let isReleased = false;
  const poll = async (): Promise<void> => {
    const backoff = new Backoff(clock, RETRY_MS, RETRY_MS_MAX);
    const patienceMs = LEADERLESS_TIMEOUTS * replica.standing.electionTimeoutMs;
    let answeredAt = clock.now();
    let reportAt = answeredAt + replica.standing.electionTimeoutMs;
    while (!isOver.aborted && clock.now() - answeredAt < patienceMs) {
      const answer = await askLeader(parts);
      isReleased = answer === "leave";
      if (isReleased) return;
      // A leader answers itself for a while even if all others are gone.
      const hasLeader = answer !== undefined && replica.status().role !== "leader";
      if (hasLeader || reachesMajority(parts)) answeredAt = clock.now();
      if (answer === "needed" && answeredAt >= reportAt) {
        reportAt = Number.POSITIVE_INFINITY;
        parts.onNeeded();
      }
      await pause(clock, backoff.next(), isOver);
    }
  };
  await settles(clock, poll(), { timeoutMs: limitMs });
  isOver.fire();
  return isReleased;
}

function reachesMajority({ replica }: ClosingParts): boolean {
  const own = replica.status().id;
  return isMajority(replica.members, (id) => id === own || replica.reaches(id));
}

/** Undefined if no leader answers. */
async function askLeader({
  replica,
  ask,
}: ClosingParts): Promise<"leave" | "wait" | "needed" | undefined> {
  const { state, leader } = replica.status();
  if (state !== "running") return "leave";
  if (leader === NO_NODE) return replica.standing.isOutside ? "leave" : undefined;
  try {
    const { term, mayLeave, isNeeded }: Partial<ClosingAnswer> = Object(await ask(leader));
    // A later leader may have found this member fit before it began to close.
    if (mayLeave === true && term === replica.term) return "leave";
    return isNeeded === true ? "needed" : "wait";
  } catch {
    return undefined;
  }
}
