/** Draws the two charts of the last minute: writes per second, and the time that they took. */

import { Canvas, termColor } from "./canvas.ts";
import { byId } from "./dom.ts";
import { CHART_SECONDS, type SpeedSecond } from "./speed.ts";
import { clusterTime, type PageState } from "./state.ts";

/** Space for the scale on the right, in px. */
const GUTTER = 52;
const MARGIN = 8;

const rate = byId("chart-rate", HTMLCanvasElement);
const times = byId("chart-times", HTMLCanvasElement);
export const chartElements: readonly HTMLCanvasElement[] = [rate, times];

/** Unix time of the second at `x` in a chart, or undefined in the scale. */
export function secondAt(state: PageState, x: number, width: number): number | undefined {
  const plot = width - GUTTER;
  if (x >= plot) return undefined;
  const now = clusterTime(state, performance.now()) / 1000;
  return Math.floor(now - ((plot - x) * CHART_SECONDS) / plot);
}

export function drawCharts(state: PageState, now: number): void {
  const seconds = state.cluster?.seconds ?? [];
  const nowSeconds = clusterTime(state, now) / 1000;
  const placeIn = (width: number) => (second: number) =>
    Math.max(0, ((width - GUTTER) * (CHART_SECONDS + second - nowSeconds)) / CHART_SECONDS);
  const shown = seconds.filter(({ second }) => second > nowSeconds - CHART_SECONDS - 1);
  drawRate(new Canvas(rate), shown, placeIn, state);
  drawTimes(new Canvas(times), shown, placeIn, state);
}

type PlaceIn = (width: number) => (second: number) => number;

function drawRate(
  canvas: Canvas,
  seconds: readonly SpeedSecond[],
  placeIn: PlaceIn,
  state: PageState,
): void {
  const place = placeIn(canvas.width);
  const top = scaleTop(Math.max(10, ...seconds.map(({ count }) => count)));
  const height = (value: number): number =>
    Math.round((value / top) * (canvas.height - 2 * MARGIN));
  const floor = canvas.height - MARGIN;
  for (const value of [0, top / 2, top]) rule(canvas, floor - height(value), String(value));
  for (const { second, count } of seconds) {
    const from = place(second);
    const to = place(second + 1) - 1;
    canvas.box("edge", { from, to, top: floor - height(count), height: height(count) });
  }
  drawMarks(canvas, place, floor, state);
}

function drawTimes(
  canvas: Canvas,
  seconds: readonly SpeedSecond[],
  placeIn: PlaceIn,
  state: PageState,
): void {
  const place = placeIn(canvas.width);
  const floor = canvas.height - MARGIN;
  // From 1 ms to 1 s. One election would flatten a linear scale.
  const y = (ms: number): number => {
    const share = Math.min(1, Math.log10(Math.max(1, ms)) / 3);
    return Math.round(floor - share * (canvas.height - 2 * MARGIN));
  };
  drawMarks(canvas, place, floor, state);
  for (const ms of [1, 10, 100, 1000]) rule(canvas, y(ms), ms === 1000 ? "1 s" : `${ms} ms`);
  for (const [field, color] of [
    ["mostMs", "soft"],
    ["halfMs", "ink"],
  ] as const) {
    const points = seconds.map((one) => {
      const ms = one[field];
      return ms === null ? undefined : { x: place(one.second + 0.5), y: y(ms) };
    });
    canvas.path(color, points);
  }
}

/** The next round number: 1, 2, 4, 6 or 10 times a power of ten. */
function scaleTop(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 4, 6].find((one) => one * power >= value) ?? 10) * power;
}

/** New leaders in the color of their term, and the second under the pointer. */
function drawMarks(
  canvas: Canvas,
  place: (second: number) => number,
  height: number,
  state: PageState,
): void {
  const { events, pointedSecond } = state;
  for (const { kind, at, term } of events) {
    const x = place(at / 1000);
    if (kind !== "became-leader" || x <= 0) continue;
    canvas.box(termColor(term ?? 0), { from: x - 1, to: x + 1, top: 0, height });
  }
  if (pointedSecond === undefined) return;
  const from = Math.round(place(pointedSecond + 0.5));
  canvas.box("ink", { from, to: from + 1, top: 0, height });
}

function rule(canvas: Canvas, y: number, text: string): void {
  const to = canvas.width - GUTTER;
  canvas.box("line", { from: 0, to, top: y, height: 1 });
  canvas.text("soft", text, to + 8, y + 4);
}
