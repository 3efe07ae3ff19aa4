/**
 * A closing member's side of the call `closing` (votes-5). The member asks the leader again and
 * again whether it may leave. Learners ask too, or one could get a vote just as it stops.
 */

import { CallError, JoinedSignal, pause, settles } from "@holdfast/cluster/internal";
import { NO_NODE, type NodeId, type Term } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica/internal";

export interface ClosingAnswer {
  readonly term: Term;
  readonly mayLeave: boolean;
}

interface ClosingParts {
  readonly replica: Pick<Replica<unknown>, "standing" | "status" | "term">;
  readonly clock: Clock;
  /** Makes the call. Rejects with `CallError`. */
  readonly ask: (leader: NodeId) => Promise<unknown>;
}

const RETRY_MS = 10;
const RETRY_MS_MAX = 200;
/** Without a leader for this many election timeouts, the other members have probably closed too. */
const LEADERLESS_TIMEOUTS = 3;

/** Resolves with true once the member may leave, and with false if that takes too long. */
export async function untilReleased(parts: ClosingParts, limitMs: number): Promise<boolean> {
  const { replica, clock } = parts;
  const isOver = new JoinedSignal();
  let isReleased = false;
  const poll = async (): Promise<void> => {
    const backoff = new Backoff(clock, RETRY_MS, RETRY_MS_MAX);
    const patienceMs = LEADERLESS_TIMEOUTS * replica.standing.electionTimeoutMs;
    let answeredAt = clock.now();
    while (!isOver.aborted && clock.now() - answeredAt < patienceMs) {
      const mayLeave = await askLeader(parts);
      isReleased = mayLeave === true;
      if (isReleased) return;
      if (mayLeave === false) answeredAt = clock.now();
      await pause(clock, backoff.next(), isOver);
    }
  };
  await settles(clock, poll(), { timeoutMs: limitMs });
  isOver.fire();
  return isReleased;
}

/** Undefined if no leader answers. */
async function askLeader({ replica, ask }: ClosingParts): Promise<boolean | undefined> {
  const { state, leader } = replica.status();
  if (state !== "running") return true;
  if (leader === NO_NODE) return replica.standing.isOutside ? true : undefined;
  try {
    const { term, mayLeave }: Partial<ClosingAnswer> = Object(await ask(leader));
    // A later leader may have found this member fit before it began to close.
    return mayLeave === true && term === replica.term;
  } catch (error) {
    // A leader that doesn't know the call moves no votes.
    return error instanceof CallError && error.reason === "unknown-call" ? true : undefined;
  }
}
