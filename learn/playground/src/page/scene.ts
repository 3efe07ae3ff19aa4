/** What the views draw: a run, and the moment of it that is shown. */

import { termColor } from "@holdfast/dashboard/canvas";
import type { Run } from "../game/game.ts";
import { USUAL_SIZE } from "../stage/move.ts";
import { type Story, storyOf } from "../story/story.ts";
import { Axis } from "./axis.ts";

export interface Scene {
  readonly run: Run;
  readonly axis: Axis;
  readonly story: Story;
  /** Whole ms. */
  readonly at: number;
  /** The run is known up to its end, but the visitor has seen it only up to here. */
  readonly seen: number;
  readonly isPlaying: boolean;
}

export function sceneOf(run: Run, at: number, seen: number): Scene {
  return { run, axis: new Axis(run.history), story: storyOf(run), at, seen, isPlaying: false };
}

/** The height of a member's row. Five rows must still fit on a small laptop. */
export function rowPxOf(members: readonly unknown[]): number {
  return members.length > USUAL_SIZE ? 60 : 76;
}

/** The value of `data-term`, for which the style sheet has a color. */
export function shadeOf(term: number): string {
  return termColor(term).replace("term-", "");
}
