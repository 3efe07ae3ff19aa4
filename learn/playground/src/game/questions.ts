/** What the lessons ask before their decisive moves. */

import type { NodeId, Term } from "@holdfast/raft";
import type { History } from "../stage/history.ts";
import { disksWith, has, stateAt } from "../story/facts.ts";
import type { Question } from "./script.ts";

type Name =
  | "loneLeader"
  | "nextLeader"
  | "followerCopy"
  | "leaderCopy"
  | "secondLeader"
  | "oldTerm"
  | "ownTerm"
  | "oldLeader"
  | "divergedLog";

export const QUESTIONS: Readonly<Record<Name, Question>> = {
  loneLeader: {
    text: "Will member 1 acknowledge the write?",
    choices: ["Yes, at once", "Yes, after its own fsync", "No, it has to wait"],
    answer: 1,
    result: "Member 1 has acknowledged A all alone.",
    why: "Member 1 waited 30 ms for its own fsync. Then it took that one disk for enough, raised its commitIndex to 2, and sent the OK.",
    isSo: ({ calls }) => calls[0]?.outcome === "ok",
  },
  nextLeader: {
    text: "Which member will lead next?",
    choices: ["Member 2", "Member 3", "Neither of them"],
    answer: 0,
    result: "Member 2 has won, and member 3 has lost A.",
    why: "Member 2’s RequestVote said lastLogIndex 1, and member 3 voted for it without comparing that with its own 2. Then the new leader overwrote entry 2.",
    isSo: (history) => hasWon(history, 2, 2),
  },
  followerCopy: {
    text: "How many copies of A will survive a power cut?",
    choices: ["None", "One", "Two"],
    answer: 1,
    result: "One copy is left, on the disk of member 1.",
    why: "Member 2 had confirmed A while its fsync was still running, so its copy was only in memory.",
    isSo: (history) => `${disksWith(history, "A", history.end)}` === "1",
  },
  leaderCopy: {
    text: "Who will still have A after a power cut?",
    choices: ["Only member 1", "Only member 2", "Both of them"],
    answer: 1,
    result: "Only member 2 still has A.",
    why: "The leader had counted its own copy although its fsync had not ended, and the power cut has erased that copy.",
    isSo: (history) => `${disksWith(history, "A", history.end)}` === "2",
  },
  secondLeader: {
    text: "What will come of an election at member 1?",
    choices: ["It loses", "It wins term 2", "It wins term 3"],
    answer: 1,
    result: "Term 2 now has two leaders.",
    why: "Member 3 had lost currentTerm and votedFor with its power, so it voted in term 2 a second time, now for member 1.",
    isSo: (history) => hasWon(history, 1, 2) && hasWon(history, 2, 2),
  },
  oldTerm: {
    text: "A majority has A. Can member 5 win without it?",
    choices: ["No", "Yes, but A stays in the logs", "Yes, and it overwrites A"],
    answer: 2,
    result: "Member 5 has won, and has overwritten A.",
    why: "Voters compare lastLogTerm first, and member 5’s term 3 beats their term 2. A majority of copies did not make A safe.",
    isSo: (history) => hasWon(history, 5, 5) && !has(stateAt(history, 2, history.end), "A"),
  },
  ownTerm: {
    text: "Can member 5 win this time?",
    choices: ["No", "Yes, but A stays in the logs", "Yes, and it overwrites A"],
    answer: 0,
    result: "Member 5 can’t win, so A is safe.",
    why: "Members 2 and 3 have refused, because their lastLogTerm is now 4 and that of member 5 is 3. Without them, it has no majority.",
    isSo: ({ ballots }) =>
      [2, 3].every((id) =>
        ballots.some(
          (one) =>
            one.kind === "refused-vote" &&
            one.id === id &&
            one.candidate === 5 &&
            one.why === "log-behind" &&
            one.term > 4,
        ),
      ),
  },
  oldLeader: {
    text: "What will a read at the old leader return?",
    choices: ["A", "An empty state, at once", "Nothing until it is reconnected"],
    answer: 1,
    why: "Member 1 has answered at once, from a state without A. The read began after the client had its OK for A, so it is not linearizable.",
    isSo: (history) => hasRead(history, ""),
  },
  divergedLog: {
    text: "What will a read at member 1 return?",
    choices: ["C", "A and B", "A, B and C"],
    answer: 1,
    why: "The read has returned A and B. Member 1 appended entry 4 to a log that is not the leader’s. Then leaderCommit made it apply its own entries 2 and 3, and it never got C.",
    isSo: (history) => hasRead(history, "AB"),
  },
};

function hasWon({ ballots }: History, id: NodeId, term: Term): boolean {
  return ballots.some((one) => one.kind === "became-leader" && one.id === id && one.term === term);
}

function hasRead({ calls }: History, letters: string): boolean {
  const read = calls.at(-1);
  return read?.outcome === "ok" && read.found === letters;
}
