/**
 * Transfers the leadership away from a member that is quarantined, which means that its state
 * differs and must not be served. As the leader, it would send that state to members that lag
 * behind (application-15).
 */

import type { NodeId } from "@holdfast/raft";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";

/** Between two looks at whether a quarantined member has become the leader. */
const LOOK_MS = 250;

export class QuarantineTransfer {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  /** Transfers that were tried in a row. Each begins with another successor. */
  #tries = 0;

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#machine = machine;
  }

  /** Asks for a transfer if one is needed, and returns when to look again. */
  look(now: number, isLeader: boolean, self: NodeId | undefined): number {
    const { verdicts, disputes } = this.#machine.agreement;
    // In a dispute, or among members that have all just started, no other member would do better.
    const halts = [...verdicts.halts].flatMap(([part, halt]) =>
      disputes.has(part) || (halt.evidence === "starting" && halt.isFinal) ? [] : [halt],
    );
    if (halts.length === 0 || !isLeader) this.#tries = 0;
    if (halts.length === 0) return Number.POSITIVE_INFINITY;
    if (!isLeader) return now + LOOK_MS;
    const { replica } = this.#calls;
    const ranked = replica.successors();
    const bestFirst = (ids: readonly NodeId[]): readonly NodeId[] => [
      ...new Set([...ranked.filter((id) => ids.includes(id)), ...ids]),
    ];
    const right = bestFirst(halts.flatMap(({ others }) => others));
    // The members with the right state may be gone. Then any voter will do that isn't halted too.
    const rest = halts.flatMap(({ changed }) =>
      replica.members.voters.filter((id) => id !== self && !changed.includes(id)),
    );
    const first = this.#tries++ % Math.max(1, right.length);
    const successors = [...right.slice(first), ...right.slice(0, first), ...bestFirst(rest)];
    // A voter that isn't ranked hasn't caught up, so a transfer to it would probably fail.
    successors.sort((a, b) => Number(ranked.includes(b)) - Number(ranked.includes(a)));
    // The core refuses a successor that has no vote, or hasn't answered lately.
    successors.some((to) => replica.request({ kind: "transfer", to }).ok);
    return now + LOOK_MS;
  }
}
