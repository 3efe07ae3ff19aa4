/** The eight rules, and for each the moves that lose a write without it. */

import { FIGURE_SIZE, USUAL_SIZE } from "../stage/move.ts";
import type { Wait } from "../stage/player.ts";
import { FIGURE_8 } from "./figure-8.ts";
import { QUESTIONS } from "./questions.ts";
import {
  ANSWER,
  asking,
  cues,
  elected,
  type LessonStep,
  MOMENT,
  paper,
  pause,
  type Rule,
  readAt,
  SILENCE,
  STARTUP,
  step,
  thesis,
} from "./script.ts";

/** With the rule on, the answer to these writes never comes. */
const QUICK_ANSWER: Wait = { until: "answer", ms: 200 };

/** What the page opens with: the first write, and an attempt on it with all rules on. */
const OPENING: readonly LessonStep[] = [
  step("", cues("write", [1], ANSWER, pause(40))),
  step(
    "Acknowledged means that the client got an OK. Pull the power, or use any button below.",
    cues("unplug", [1, 2, 3]),
  ),
  step(
    "The old leader stays off, so they will elect one. Each election has a new number, its term, and at most one winner.",
    cues("start", [2, 3], STARTUP),
  ),
  readAt(2),
];

export const RULES: readonly Rule[] = [
  {
    name: "commit-quorum-short",
    title: "Commit only with a majority",
    topic: "Majorities",
    source: paper("§5.3", 7),
    without: "A leader now commits an entry that is on one disk of three.",
    moral:
      "Any two majorities have a member in common. So if a majority has stored a write, every later election involves a member that has it.",
    replay: {
      isAcknowledged: false,
      why: "One disk of three is not a majority, so commitIndex stays at 1 and the client gets no OK. A is gone again, but no promise is broken.",
    },
    steps: [
      step(
        "A leader commits a write by raising its commitIndex, and then acknowledges it. First, separate the leader from the others.",
        cues("cut-off", [1]),
      ),
      asking(
        QUESTIONS.loneLeader,
        step(
          "Member 1 still leads, but its AppendEntries will reach no other member. Without rule 1, one disk is enough for a commit.",
          cues("write", [1], QUICK_ANSWER, MOMENT),
        ),
      ),
      step("That takes away the only copy of A.", cues("unplug", [1])),
      readAt(2),
    ],
  },
  {
    name: "no-up-to-date-check",
    title: "Never vote for a log that is behind",
    topic: "The election restriction",
    source: paper("§5.4.1", 8),
    without:
      "Members now vote for a log that is behind their own: it ends in an earlier term, or in the same term and is shorter.",
    moral:
      "All logs are made to match the leader’s, so the leader must have every committed write. A voter compares lastLogTerm first, and then lastLogIndex.",
    replay: {
      isAcknowledged: true,
      why: "Member 3 sees that member 2’s lastLogIndex is lower than its own, and refuses. Only member 3 can win, and it copies A to member 2.",
    },
    steps: [
      step("Member 2 will miss the write.", cues("cut-off", [2])),
      // No moment after the answer: a member that knows of the commit would stop (identity-11).
      step("Members 1 and 3 are a majority.", cues("write", [1], ANSWER)),
      asking(
        QUESTIONS.nextLeader,
        step(
          "Member 3 has A, and member 2 does not. When the leader’s process ends, member 2 will be the first to ask for votes.",
          cues("reconnect", [2], pause(0)),
          cues("kill", [1], elected(2), MOMENT),
        ),
      ),
      readAt(2),
    ],
  },
  {
    name: "ack-before-fsync",
    title: "Sync an entry before confirming it",
    topic: "A follower’s disk",
    source: thesis("3.8"),
    without: "Followers now confirm an entry before it is on their disk.",
    moral:
      "The leader counts each confirmation as a safe copy, but a power cut erases a copy in memory.",
    replay: {
      isAcknowledged: false,
      why: "Member 2 holds its reply back until its fsync ends, which never happens. Its matchIndex stays at 1, so the leader never commits A.",
    },
    steps: [
      step("The write will depend on member 2.", cues("cut-off", [3])),
      step("No fsync ends there, so new entries stay in memory.", cues("hold", [2])),
      step(
        "The leader needs a second copy. A follower confirms one by answering AppendEntries with success.",
        cues("write", [1], QUICK_ANSWER, MOMENT),
      ),
      asking(
        QUESTIONS.followerCopy,
        step(
          "The leader has counted two copies of A, its own and that of member 2. Now both members lose power.",
          cues("unplug", [1, 2]),
        ),
      ),
      step("It comes back with what is on its disk.", cues("start", [2], STARTUP)),
      step("Members 2 and 3 will be a majority.", cues("reconnect", [3])),
      readAt(3),
    ],
  },
  {
    name: "leader-counts-unsynced",
    title: "A leader counts itself only after its sync",
    topic: "The leader’s disk",
    source: thesis("10.2.1"),
    without: "A leader now counts its own copy of an entry before that is on its disk.",
    moral:
      "A leader’s copy is no safer than a follower’s: until its fsync ends, a power cut erases it.",
    replay: {
      isAcknowledged: false,
      why: "Member 2 confirms A, but the leader’s own fsync never ends. It counts one disk of three, so it never commits A.",
    },
    steps: [
      step("The write will depend on members 1 and 2.", cues("cut-off", [3])),
      step("No fsync ends there, so new entries stay in memory.", cues("hold", [1])),
      step("Only member 2 can get it on disk.", cues("write", [1], QUICK_ANSWER, MOMENT)),
      asking(
        QUESTIONS.leaderCopy,
        step(
          "The leader has sent A to member 2 while it was writing A to its own disk. Now both members lose power.",
          cues("unplug", [1, 2]),
        ),
      ),
      step("It comes back with what is on its disk.", cues("start", [1], STARTUP)),
      step("Members 1 and 3 will be a majority.", cues("reconnect", [3])),
      readAt(3),
    ],
  },
  {
    name: "vote-answered-before-fsync",
    title: "Sync a vote before sending it",
    topic: "One vote per term",
    source: thesis("3.8"),
    without: "Members now send their vote before it is on their disk.",
    moral:
      "One vote per member and term gives a term one leader, so index and term identify an entry. A member that forgets its vote can elect a second leader.",
    replay: {
      isAcknowledged: true,
      why: "Member 3 never sends the vote that it can’t sync, so member 2 doesn’t win term 2. The term has one leader, and its write B lasts.",
    },
    steps: [
      step("Its next vote will stay in memory.", cues("hold", [3])),
      step("Member 2 will ask member 3 for its vote.", cues("kill", [1], elected(2, 400), MOMENT)),
      step(
        "Member 2 has won term 2, and will be alone with this write.",
        cues("cut-off", [2]),
        cues("write", [2], pause(40)),
      ),
      step("It will forget that it has voted for member 2.", cues("unplug", [3])),
      step("Neither knows that member 2 has won term 2.", cues("start", [1, 3], STARTUP)),
      asking(
        QUESTIONS.secondLeader,
        step(
          "Member 2 leads term 2, but is cut off. Members 1 and 3 have restarted with the term and the vote that were on their disks.",
          cues("time-out", [1], elected(1), pause(80)),
        ),
      ),
      step("Members 1 and 3 are a majority.", cues("write", [1], ANSWER, MOMENT)),
      step("The leader of that write goes away.", cues("unplug", [1])),
      step(
        "Member 3 knows that B is committed, and would stop itself if it got another entry for that index. Unplugged, it forgets the commit.",
        cues("unplug", [3]),
        cues("start", [3], STARTUP),
      ),
      step(
        "It still leads term 2. Its A has the same index and term as the others’ B.",
        cues("reconnect", [2]),
      ),
      readAt(2),
    ],
  },
  FIGURE_8,
  {
    name: "read-without-majority",
    title: "Ask a majority before a read",
    topic: "Linearizable reads",
    source: thesis("6.4"),
    without: "A leader now answers reads without asking whether it still leads.",
    moral:
      "A leader can be replaced without hearing of it, and then lacks new writes. Only a majority can confirm that it still leads.",
    replay: {
      isAcknowledged: true,
      why: "Member 1 holds the read until a majority answers its heartbeats. Once it is reconnected, it learns of term 2, catches up and finds A.",
    },
    steps: [
      step("It will go on believing that it leads.", cues("cut-off", [1], SILENCE)),
      step("The other two will elect a new leader.", cues("time-out", [2], elected(2), pause(80))),
      step("Members 2 and 3 are a majority.", cues("write", [2], ANSWER, pause(40))),
      asking(
        QUESTIONS.oldLeader,
        step(
          "The client has its OK for A. Member 1 has heard neither of A nor of term 2, and it stays cut off for another half second.",
          cues("read", [1], pause(500)),
          cues("reconnect", [1], ANSWER),
        ),
      ),
    ],
  },
  {
    name: "previous-entry-unchecked",
    title: "Check the entry before the new ones",
    topic: "The consistency check of AppendEntries",
    source: paper("§5.3", 7),
    without:
      "AppendEntries names the entry before the new ones by prevLogIndex and prevLogTerm. A follower now checks only that it has an entry at that index, and ignores its term.",
    moral:
      "If two logs have an entry with the same index and term, they are equal up to there (Log Matching). So one comparison shows whether the whole log before the new entries is the leader’s.",
    replay: {
      isAcknowledged: true,
      why: "Member 1 rejects AppendEntries, because its entry 3 has term 1, not 2. The leader lowers nextIndex from 4 to 2 and tries again. Now the check passes, and member 1 replaces A and B.",
    },
    steps: [
      step(
        "First, two logs must come to differ. Member 1 will go on believing that it leads.",
        cues("cut-off", [1]),
      ),
      {
        label: "Write A and B at member 1",
        ...step(
          "They will get indexes 2 and 3 in term 1, and will reach no other member.",
          cues("write", [1], pause(60)),
          cues("write", [1], SILENCE),
        ),
      },
      step(
        "It will win term 2, and begin that term with an empty entry at index 2.",
        cues("time-out", [2], elected(2), pause(80)),
      ),
      // Member 3 must not hear of the commit. With a leaderCommit of 3 in the first AppendEntries,
      // member 1 would notice that it contradicts a committed entry, and stop (identity-11).
      step(
        "Members 2 and 3 will commit C at index 3, where member 1 has B.",
        cues("write", [2], ANSWER, pause(3)),
      ),
      step(
        "Member 3 will win term 3. A new leader assumes that all logs equal its own, so it sets every nextIndex to 4.",
        cues("unplug", [2]),
        cues("reconnect", [1], elected(3, 6000)),
      ),
      asking(
        QUESTIONS.divergedLog,
        step(
          "Member 3 is sending its entry 4, with prevLogIndex 3 and prevLogTerm 2. Member 1 has an entry 3, but that entry is B, of term 1.",
          cues("read", [1], ANSWER),
        ),
      ),
    ],
  },
];

/** Follows the last lesson, with rule 1 off and without a script. */
export const CHALLENGE: number = RULES.length + 1;
export const CHALLENGE_TASK = "Lose a write without killing or unplugging any member.";

/** The steps of a lesson, and again with its other ending if it has one. 0 is the opening. */
export function scriptsOf(lesson: number): readonly (readonly LessonStep[])[] {
  const { steps = lesson === 0 ? OPENING : [], otherEnding } = RULES[lesson - 1] ?? {};
  if (otherEnding === undefined) return [steps];
  return [steps, [...steps.slice(0, otherEnding.after), ...otherEnding.steps]];
}

/** The number of members in the runs of a lesson. */
export function sizeOf(lesson: number): number {
  return RULES[lesson - 1] === FIGURE_8 ? FIGURE_SIZE : USUAL_SIZE;
}
