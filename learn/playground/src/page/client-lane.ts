/** Draws the calls of the client: a bar from each request to its answer. */

import type { NodeId } from "@holdfast/raft";
import type { Call } from "../stage/history.ts";
import { endOf, missedBy } from "../story/facts.ts";
import { answerOf } from "../story/transcript.ts";
import type { Scene } from "./scene.ts";
import type { Point, Sketch, Spot } from "./sketch.ts";

const MIDDLE_Y = 56;
/** A call that later ones overlap is drawn above them, on one of three levels. */
const LEVEL_PX = 15;
const LEVEL_MAX = 2;

/** A moment in the lane of a member, `down` px below its bar. */
type Locate = (at: number, id: NodeId, down: number) => Point;

interface Bar {
  readonly call: Call;
  readonly level: number;
  readonly begin: Point;
  readonly end: Point;
}

export function drawCalls(sketch: Sketch, { run, seen }: Scene, locate: Locate): void {
  const { calls } = run.history;
  const levels = levelsOf(calls);
  const bottom = MIDDLE_Y + (Math.max(0, ...levels) * LEVEL_PX) / 2;
  const bars = calls.map((call, k): Bar => {
    const level = levels[k] ?? 0;
    const pointAt = (at: number): Point => ({
      x: locate(at, call.id, 0).x,
      y: bottom - level * LEVEL_PX,
    });
    return { call, level, begin: pointAt(call.at), end: pointAt(endOf(call)) };
  });
  const shown = bars.filter(({ call }) => call.at <= seen).reverse();
  for (const { begin, end } of shown) sketch.reserve(begin, end);
  for (const bar of shown) if (endOf(bar.call) <= seen) drawAnswer(sketch, bar, locate);
  for (const bar of shown) drawRequest(sketch, bar, locate);
}

function levelsOf(calls: readonly Call[]): readonly number[] {
  const levels = calls.map(() => 0);
  for (const [k, call] of [...calls.entries()].reverse()) {
    const below = levels.filter((_, later) => later > k && (calls[later]?.at ?? 0) < endOf(call));
    levels[k] = Math.min(LEVEL_MAX, Math.max(-1, ...below) + 1);
  }
  return levels;
}

function drawRequest(sketch: Sketch, { call, begin, end }: Bar, locate: Locate): void {
  const { kind, id, at, letters } = call;
  const { x, y } = begin;
  const left: Spot = { x: x - 6, y: y + 4, side: "end" };
  const others: readonly Spot[] = [
    { x: x + 6, y: y + 17 },
    { x: x - 6, y: y + 17, side: "end" },
  ];
  sketch.line(begin, end, "");
  if (kind === "read") {
    drawTick(sketch, begin);
    sketch.label(`read at ${id}`, "", left, ...others);
    return;
  }
  sketch.arrow(begin, locate(at, id, -9), "");
  if (!sketch.label(`write ${letters}`, "", left, ...others)) sketch.label(letters, "", left);
}

function drawAnswer(sketch: Sketch, { call, level, end }: Bar, locate: Locate): void {
  const { kind, id, outcome, letters } = call;
  if (outcome !== "ok") sketch.cross(end, "");
  else if (kind === "write") sketch.arrow(locate(endOf(call), id, -7), end, "");
  else drawTick(sketch, end);
  const text = level > 0 && kind === "write" ? `${letters}: ${answerOf(call)}` : answerOf(call);
  // Never to the left, where it would seem to come before what really came first.
  const spots = [4, 18, -10].map((down): Spot => ({ x: end.x + 6, y: end.y + down }));
  sketch.label(text, missedBy(call) === "" ? "answer bold" : "answer alarm bold", ...spots);
}

function drawTick(sketch: Sketch, { x, y }: Point): void {
  sketch.line({ x, y: y - 4 }, { x, y: y + 4 }, "");
}
