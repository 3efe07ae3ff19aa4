/** The one thing to do next, which the main button does. */

import { capitalized } from "@holdfast/dashboard/words";
import { departureOf, limitOf, progressOf, type Run } from "../game/game.ts";
import { CHALLENGE, CHALLENGE_TASK, RULES } from "../game/lessons.ts";
import type { History, MemberState } from "../stage/history.ts";
import { type Action, cutsAfter, LINKS } from "../stage/move.ts";
import { isLeading, isRunning, lossesAt, majorityIn, reachOf, statesAt } from "./facts.ts";
import { currentRead } from "./judge.ts";
import { actionsInWords } from "./phrases.ts";

export type Command =
  | { readonly kind: "play" | "follow" | "resume" | "branch" | "copy-link" }
  | { readonly kind: "move"; readonly action: Action }
  | { readonly kind: "switch-off"; readonly off: number }
  | { readonly kind: "begin"; readonly lesson: number };

export interface Advice {
  readonly label: string;
  /** A sentence beside the button. */
  readonly aim: string;
  readonly command: Command;
}

export function advise(run: Run, at: number): Advice {
  const { history, off, lesson } = run;
  if (at < history.end) {
    const aim = "Or make another move here. That drops what came after.";
    return { label: "Play from here", aim, command: { kind: "play" } };
  }
  if (lossesAt(history, at).length > 0) return afterLoss(run);
  const limit = limitOf(history);
  if (limit !== undefined) {
    return { label: "Start over", aim: `${limit}.`, command: { kind: "begin", lesson } };
  }
  if (lesson > 0 && departureOf(lesson, history.moves) !== undefined) {
    const aim = "That takes back your own moves. Or go on with the buttons below.";
    return { label: `Back to the steps of lesson ${lesson}`, aim, command: { kind: "resume" } };
  }
  const progress = progressOf(lesson, history.moves);
  if (progress === undefined || lesson === CHALLENGE) return inFreePlay(run);
  if (progress.next === undefined) return toLesson(run);
  const { cues, aim, label = capitalized(actionsInWords(cues, history.moves)) } = progress.next;
  const isAsWritten = off === (progress.isOtherEnding ? 0 : lesson);
  return { label, aim: isAsWritten ? aim : "", command: { kind: "follow" } };
}

function afterLoss({ history, off, lesson }: Run): Advice {
  if (off === 0) {
    const aim = "All rules are on, so this is a bug in Holdfast. Please report it, with the link.";
    return { label: "Copy link", aim, command: { kind: "copy-link" } };
  }
  const isGentle = history.moves.every(({ kind }) => kind !== "kill" && kind !== "unplug");
  const praise = lesson === CHALLENGE && isGentle ? "You have solved the challenge. " : "";
  const aim = `${praise}The same moves at the same times, on the code that Holdfast ships.`;
  return { label: "Switch the rule on and replay", aim, command: { kind: "switch-off", off: 0 } };
}

function toLesson({ history, off, lesson }: Run): Advice {
  if (lesson === CHALLENGE) {
    const aim = off > 0 ? CHALLENGE_TASK : "All rules are on. Try any moves, or any switch below.";
    return { label: "Start the challenge over", aim, command: { kind: "begin", lesson } };
  }
  const next = off > 0 ? off : lesson + 1;
  const command = { kind: "begin", lesson: next } as const;
  if (off > 0) {
    const aim = "These moves didn’t need the rule. Its lesson has some that do.";
    return { label: `Go to lesson ${off}`, aim, command };
  }
  const { moral, otherEnding } = RULES[lesson - 1] ?? {};
  const [other] = otherEnding?.steps ?? [];
  if (other?.label !== undefined && progressOf(lesson, history.moves)?.isOtherEnding === false) {
    return { label: other.label, aim: other.aim, command: { kind: "branch" } };
  }
  if (moral === undefined) {
    const aim = "Each of the eight lessons switches off one rule of Raft that protects a write.";
    return { label: "Break a rule: lesson 1", aim, command };
  }
  return {
    label: next === CHALLENGE ? "Finish with a challenge" : `Go to lesson ${next}`,
    aim: `Why the rule exists: ${moral}`,
    command,
  };
}

function inFreePlay(run: Run): Advice {
  const { history } = run;
  const move = (action: Action, aim: string): Advice => {
    const label = capitalized(actionsInWords([action], history.moves));
    return { label, aim, command: { kind: "move", action } };
  };
  const target = memberOfMajority(history);
  if (target === undefined) {
    const repair = repairOf(history);
    const aim = "No majority can work together, so nothing is committed or read.";
    return repair === undefined ? toLesson(run) : move(repair, aim);
  }
  const last = history.calls.at(-1);
  if (last !== undefined && last.endAt === undefined) {
    const aim = `The ${last.kind} at member ${last.id} has no answer yet.`;
    return { label: "Let time pass", aim, command: { kind: "play" } };
  }
  if (!history.calls.some(({ kind, outcome }) => kind === "write" && outcome === "ok")) {
    const isFull = limitOf(history, "write") !== undefined;
    const aim = "Only an acknowledged write can be lost.";
    return isFull ? toLesson(run) : move({ kind: "write", target }, aim);
  }
  if (currentRead(history, history.end)?.outcome === "ok") return toLesson(run);
  return move({ kind: "read", target }, "Do more damage below, or see whether it was enough.");
}

/** A member that reaches a majority of members that can sync; their leader if they have one. */
function memberOfMajority(history: History): number | undefined {
  const canSync = ({ isHeld }: MemberState): boolean => !isHeld;
  const able = statesAt(history, history.end)
    .filter(canSync)
    .filter(
      ({ id }) => reachOf(history, id, history.end).filter(canSync).length >= majorityIn(history),
    );
  return (able.find(isLeading) ?? able[0])?.id;
}

/** A member that has stopped itself would only stop again. */
function repairOf(history: History): Action | undefined {
  const states = statesAt(history, history.end);
  const down = states.findLast((state) => !isRunning(state) && state.status !== "stopped");
  const held = states.find(({ isHeld }) => isHeld);
  const [cut] = cutsAfter(history.moves);
  if (down !== undefined) return { kind: "start", target: down.id };
  if (held !== undefined) return { kind: "release", target: held.id };
  if (cut === undefined) return undefined;
  return { kind: LINKS.includes(cut) ? "join-link" : "reconnect", target: cut };
}
