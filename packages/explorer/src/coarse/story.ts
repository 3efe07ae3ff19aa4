/** Describes the history in which the coarse search has found a violation. */

import { type NodeId, narrate, narrateMessage, type RaftEvent } from "@holdfast/raft";
import type { Stimulus } from "./host.ts";
import type { Move } from "./moves.ts";

/** One stimulus of one server, within a move. */
export interface Step {
  readonly server: NodeId;
  readonly stimulus: Stimulus;
  readonly isSolo: boolean;
  events: readonly RaftEvent[];
}

const MILESTONES = /^(became-(pre-candidate|candidate|leader)|stepped-down|members-|snapshot-)/;

/** A line for each move, with indented lines for its milestones, its solo, and the last step. */
export function storyOf(trail: readonly (Move | Step)[]): readonly string[] {
  return trail.flatMap((one, at) => {
    if (!("server" in one)) {
      const { id, stimulus, cost: _, ...deviations } = one;
      return [`${id}: ${describe(stimulus)} ${JSON.stringify(deviations)}`.replace(/ {}$/, "")];
    }
    const isTold = one.isSolo || at === trail.length - 1;
    const lines = one.events.filter(({ kind }) => isTold || MILESTONES.test(kind)).map(narrate);
    if (isTold) lines.unshift(`${one.isSolo ? "alone, " : ""}${describe(one.stimulus)}`);
    return lines.map((line) => `    ${one.server}: ${line}`);
  });
}

function describe(stimulus: Stimulus): string {
  if (typeof stimulus === "string") return stimulus;
  return stimulus.kind === "received" ? narrateMessage(stimulus.message) : JSON.stringify(stimulus);
}
