/** Shows the lanes and the slider. A run that is too long for them scrolls with the cursor. */

import { byId, setAttribute, setChildren, setText, setVariable } from "@holdfast/dashboard/dom";
import { Glides } from "@holdfast/dashboard/glide";
import { formatCount } from "@holdfast/dashboard/words";
import { FIGURE_SIZE } from "../stage/move.ts";
import { AXIS_Y, Lanes, ROWS_Y } from "./lanes.ts";
import { rowPxOf, type Scene } from "./scene.ts";
import { MARGIN_PX, Sketch, shape } from "./sketch.ts";

/** Pixels per squeezed ms. Figure 8 is long, and should be seen whole. */
const SCALE_MIN = 0.55;
const FIGURE_SCALE_MIN = 0.35;
const SCALE_MAX = 3;
/** Space after the end of the run, for the answer to its last call. */
const ANSWER_PX = 80;
/** From the last row down to the slider. */
const SLIDER_PX = 20;

const lane = byId("lane", HTMLElement);
const lanes = byId("lanes", SVGSVGElement);
const play = byId("play", HTMLButtonElement);
export const slider: HTMLInputElement = byId("slider", HTMLInputElement);

const stillness = matchMedia("(prefers-reduced-motion: reduce)");
export const isStill = (): boolean => stillness.matches;

const glides = new Glides(isStill);
let aimedScale = 0;

/** Returns whether the drawing is still moving to another scale. */
export function showTime(scene: Scene, now: number): boolean {
  const { axis, at, isPlaying } = scene;
  const share = axis.placeOf(at) / axis.length;
  slider.value = String(share);
  setVariable(slider, "--done", `${share * 100}%`);
  setAttribute(slider, "aria-valuetext", `${formatCount(at)} ms`);
  setText(play, isPlaying ? "Pause" : "Play");
  const width = lane.clientWidth - ANSWER_PX;
  if (width <= 0) return false;

  const scaleMin = scene.run.history.members.length === FIGURE_SIZE ? FIGURE_SCALE_MIN : SCALE_MIN;
  const fitting = Math.max(scaleMin, Math.min(SCALE_MAX, width / axis.length));
  if (fitting !== aimedScale) glides.aim("scale", fitting, now);
  aimedScale = fitting;
  const scale = glides.at("scale", now);
  const length = axis.length * scale;
  // So the cursor stays above the thumb of the slider.
  const scrolled = share * Math.max(0, length - width);
  const xOf = (time: number): number => Math.round(axis.placeOf(time) * scale - scrolled);
  setVariable(slider, "--used", `${Math.min(width, length)}px`);
  drawLanes(scene, width + ANSWER_PX, xOf);
  return Math.abs(scale - fitting) > 1e-6;
}

function drawLanes(scene: Scene, width: number, xOf: (at: number) => number): void {
  const sketch = new Sketch(width);
  new Lanes(sketch, scene, xOf).draw();
  const x = xOf(scene.at);
  const { members } = scene.run.history;
  const endY = ROWS_Y + members.length * rowPxOf(members);
  const height = endY + SLIDER_PX;
  const future = {
    x,
    y: AXIS_Y + 1,
    width: width + MARGIN_PX - x,
    height: endY - AXIS_Y - 1,
  };
  const veil = scene.at < scene.seen ? [shape("rect", future)] : [];
  const cursor = shape("path", { class: "cursor", d: `m${x + 0.5} ${AXIS_Y - 4}V${height}` });
  setAttribute(lanes, "viewBox", `${-MARGIN_PX} 0 ${width + 2 * MARGIN_PX} ${height}`);
  setAttribute(lanes, "height", `${height}`);
  setChildren(lanes, [cursor, ...sketch.elements, ...veil]);
}
