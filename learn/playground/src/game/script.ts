/** What a lesson is made of: a rule, steps of moves, and questions about their outcome. */

import type { NodeId } from "@holdfast/raft";
import type { History } from "../stage/history.ts";
import type { Action, MoveKind } from "../stage/move.ts";
import type { Wait } from "../stage/player.ts";

/** A move of a script, and how time passes after it. */
export interface Cue extends Action {
  readonly waits: readonly Wait[];
}

/** Asks for a prediction before a move. */
export interface Question {
  readonly text: string;
  readonly choices: readonly string[];
  /** The position of the right choice, from 0. */
  readonly answer: number;
  /** The headline afterwards, unless the verdict on the write is the news. */
  readonly result?: string;
  /** What happens, and why. */
  readonly why: string;
  /** Whether it has happened. A visitor who lets time pass between steps can get another run. */
  readonly isSo: (history: History) => boolean;
}

/** What one press of the main button does. */
export interface LessonStep {
  /** What the step is for. Before a question, it describes the situation. */
  readonly aim: string;
  readonly cues: readonly Cue[];
  /** For the button. By default, it lists the moves. */
  readonly label?: string;
  readonly question?: Question;
  /** The part of the paper's figure that the logs show after this step, such as "a". */
  readonly panel?: string;
}

export type RuleName =
  | "commit-quorum-short"
  | "no-up-to-date-check"
  | "ack-before-fsync"
  | "leader-counts-unsynced"
  | "vote-answered-before-fsync"
  | "commit-old-term"
  | "read-without-majority"
  | "previous-entry-unchecked";

/** A place in the Raft paper or thesis. */
export interface Source {
  readonly text: string;
  readonly url: string;
}

export interface Rule {
  /** The planted bug that switches it off. */
  readonly name: RuleName;
  readonly title: string;
  /** What a course calls the subject of its lesson. */
  readonly topic: string;
  readonly source: Source;
  /** What members do without it. */
  readonly without: string;
  /** Why it exists. */
  readonly moral: string;
  /** They lose a write while the rule is off. */
  readonly steps: readonly LessonStep[];
  /** What becomes of that write when the same moves are made with the rule on. */
  readonly replay: { readonly isAcknowledged: boolean; readonly why: string };
  /** Steps that follow the first `after` of the lesson's, with the rule on. */
  readonly otherEnding?: { readonly after: number; readonly steps: readonly LessonStep[] };
}

/** Keeps moves apart in the lanes. */
export const MOMENT: Wait = { until: "time", ms: 20 };
/** Long enough for a few elections. */
export const ANSWER: Wait = { until: "answer", ms: 6000 };
/** A member takes calls only after the few fsyncs of its start. */
export const STARTUP: Wait = { until: "time", ms: 200 };
/** Members vote for no other until they have missed their leader for this long (thesis §4.2.3). */
export const SILENCE: Wait = { until: "time", ms: 1000 };

export function pause(ms: number): Wait {
  return { until: "time", ms };
}

export function elected(id: NodeId, ms = 1000): Wait {
  return { until: "elected", id, ms };
}

/** The same move on each of the members at once, then the waits. */
export function cues(
  kind: MoveKind,
  targets: readonly NodeId[],
  ...waits: readonly Wait[]
): readonly Cue[] {
  const last = waits.length > 0 ? waits : [MOMENT];
  return targets.map((target, k) => ({ kind, target, waits: k + 1 < targets.length ? [] : last }));
}

export function step(aim: string, ...parts: readonly (readonly Cue[])[]): LessonStep {
  return { aim, cues: parts.flat() };
}

export function asking(question: Question, decisive: LessonStep): LessonStep {
  return { question, ...decisive };
}

export function readAt(id: NodeId): LessonStep {
  return step("Is the write still there?", cues("read", [id], ANSWER));
}

/** A place in the extended version of the paper. */
export function paper(place: string, page: number): Source {
  return { text: `Raft paper ${place}`, url: `https://raft.github.io/raft.pdf#page=${page}` };
}

export function thesis(section: string): Source {
  const anchor = `${section.split(".").length > 2 ? "sub" : ""}section.${section}`;
  const url = `https://web.stanford.edu/~ouster/cgi-bin/papers/OngaroPhD.pdf#${anchor}`;
  return { text: `Raft thesis §${section}`, url };
}
