/** The verdict at one moment of a run. Only what the client saw decides whether a write is lost. */

import type { Run } from "../game/game.ts";
import { progressOf } from "../game/game.ts";
import { CHALLENGE, CHALLENGE_TASK, RULES } from "../game/lessons.ts";
import type { Call, History } from "../stage/history.ts";
import {
  endOf,
  focusAt,
  has,
  indexOf,
  isLeading,
  isRunning,
  isStale,
  type Loss,
  lossesAt,
  outcomeAt,
  replacementOf,
  statesAt,
} from "./facts.ts";
import { clusterInWords, copiesInWords, failureInWords } from "./phrases.ts";

export interface Judgment {
  readonly headline: string;
  readonly reason: string;
  readonly isTrouble?: boolean;
}

export function judge(run: Run, at: number): Judgment {
  const { history } = run;
  const [loss] = lossesAt(history, at);
  if (loss !== undefined) return judgeLoss(history, loss, at);
  const write = focusAt(history, at);
  if (write === undefined) return judgeStart(run);
  const read = currentRead(history, at);
  const judgment =
    read === undefined ? judgeWrite(history, write, at) : judgeRead(run, read, write, at);
  if (run.off === 0 || run.off === run.lesson) return judgment;
  return { ...judgment, headline: `Rule ${run.off} is off. ${judgment.headline}` };
}

/** Which lesson this is; undefined outside of the lessons. */
export function chapterOf({ lesson }: Run): string | undefined {
  if (lesson === CHALLENGE) return `Challenge: ${CHALLENGE_TASK}`;
  const rule = RULES[lesson - 1];
  return rule && `Lesson ${lesson} of ${RULES.length}: ${rule.topic}`;
}

/** The latest call, if it is a read and no move has followed its answer. */
export function currentRead({ calls, moves }: History, at: number): Call | undefined {
  const call = calls.findLast((one) => one.at <= at);
  if (call?.kind !== "read") return undefined;
  return moves.some((move) => move.at > endOf(call) && move.at <= at) ? undefined : call;
}

function judgeStart({ off, lesson }: Run): Judgment {
  if (lesson === CHALLENGE && off > 0) {
    const reason = `Together they keep every acknowledged write. Now rule ${off} is off, and there is no script. ${CHALLENGE_TASK}`;
    return { headline: "Those were the eight rules. Your turn.", reason };
  }
  const rule = RULES[off - 1];
  return rule === undefined
    ? {
        headline: "All rules are on. Try to lose a write.",
        reason: "This is the code that Holdfast ships.",
      }
    : { headline: `Rule ${off} is off. Try to lose a write.`, reason: rule.without };
}

function judgeLoss(history: History, loss: Loss, at: number): Judgment {
  const { write, read } = loss;
  const { letters: letter } = write;
  const copies = copiesInWords(statesAt(history, at), letter);
  if (isStale(history, loss, at)) {
    const headline = `Write ${letter} was acknowledged, and a read missed it.`;
    const reason = `Member ${read.id} answered from an old state. ${copies}`;
    return { headline, reason, isTrouble: true };
  }
  const reason = `A later read lacks it. ${copies} ${fateOfCopies(history, loss, at)}`.trim();
  return { headline: `Write ${letter} was acknowledged, and it is lost.`, reason, isTrouble: true };
}

/** Why the copies that are left don't help; empty if there are none, or they may. */
function fateOfCopies(history: History, loss: Loss, at: number): string {
  const { letters: letter } = loss.write;
  const states = statesAt(history, at);
  const holders = states.filter((state) => has(state, letter));
  const other = replacementOf(history, loss);
  if (holders.length === 0 || other === undefined) return "";
  const fact = `But member ${loss.read.id} has committed another entry in its place`;
  // A member that returns overwrites an entry of an earlier term, or stops with LOG_DIVERGED.
  const isDoomed = holders.every((state) => {
    const k = indexOf(state, letter) - 1;
    const isPushed = states.some((one) => isLeading(one) && one.log[k]?.term === other.term);
    return isPushed && !isRunning(state) && (state.log[k]?.term ?? 0) < other.term;
  });
  return isDoomed ? `${fact}. A restart won’t help: the leader’s log wins.` : `${fact}.`;
}

function judgeWrite(history: History, write: Call, at: number): Judgment {
  const { letters: letter } = write;
  const states = statesAt(history, at);
  const copies = copiesInWords(states, letter);
  const reason = `${copies} ${clusterInWords(states)}`;
  switch (outcomeAt(write, at)) {
    case "ok":
      return { headline: `Write ${letter} is acknowledged. Now try to lose it.`, reason };
    case "pending":
      return { headline: `Write ${letter} is not acknowledged yet.`, reason };
    case "refused":
      return {
        headline: `Write ${letter} has failed.`,
        reason: `${failureInWords(history, write)}, so ${letter} is not acknowledged.`,
      };
    case "unknown":
      return {
        headline: `The client got no answer for ${letter}.`,
        reason: `So it is not acknowledged, and may or may not last. ${copies}`,
      };
  }
}

function judgeRead({ history, off, lesson }: Run, read: Call, write: Call, at: number): Judgment {
  const { letters: letter } = write;
  const states = statesAt(history, at);
  const copies = copiesInWords(states, letter);
  const outcome = outcomeAt(read, at);
  if (outcome === "pending") {
    const awaited = states.some(isLeading) ? "a majority" : "a leader";
    return { headline: `The read waits for ${awaited}.`, reason: copies };
  }
  if (outcome !== "ok") {
    return {
      headline: "The read has failed, which loses nothing.",
      reason: `${failureInWords(history, read)}. ${copies}`,
    };
  }
  const isFound = read.found.includes(letter);
  const isReplay =
    off === 0 && lesson > 0 && progressOf(lesson, history.moves)?.isOtherEnding === false;
  if (isFound) {
    return {
      headline: isReplay
        ? `The same moves, and the read finds ${letter}.`
        : `Write ${letter} is still there.`,
      reason: `The read at member ${read.id} found ${letter}. ${copies}`,
    };
  }
  const when = outcomeAt(write, at) === "ok" ? "not yet" : "never";
  return {
    headline: isReplay
      ? `This time, ${letter} was ${when} acknowledged.`
      : "No acknowledged write is lost.",
    reason: `The read lacks ${letter}. That is not a loss: the client had no OK for ${letter}, so it could not rely on it.`,
  };
}
