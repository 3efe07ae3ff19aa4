/** Draws a lane for each server. The axis shows the order of events, and not their duration. */

import { MARGIN_PX, type Point, Sketch, shape } from "@holdfast/playground/sketch";
import type { Arrow, Picture, Span } from "./picture.ts";

/** The style sheet has these two as `--axis` and `--row`. */
const AXIS_PX = 28;
const ROW_PX = 72;
/** The smallest distance between two events. Lanes that get wider than the window scroll. */
const GAP_PX = { idle: 2, eventful: 14 };

/** The drawing for one width of the window. */
export class Lanes {
  readonly #picture: Picture;
  readonly #sketch: Sketch;
  readonly #xs: readonly number[];
  readonly #cursor: SVGElement;

  constructor(svg: Element, picture: Picture, availablePx: number) {
    const gaps = picture.stops.map(({ isIdle }) => (isIdle ? GAP_PX.idle : GAP_PX.eventful));
    const neededPx = gaps.reduce((sum, gap) => sum + gap, 0);
    const width = Math.max(neededPx, availablePx - 2 * MARGIN_PX);
    const height = AXIS_PX + picture.size * ROW_PX;
    let usedPx = 0;
    this.#xs = gaps.map((gap) => {
      usedPx += gap;
      return Math.floor((usedPx / neededPx) * width);
    });
    this.#picture = picture;
    this.#sketch = new Sketch(width);
    this.#cursor = shape("path", { class: "cursor", d: `m0 ${AXIS_PX - 6}V${height}` });
    this.#draw();
    svg.setAttribute("viewBox", `${-MARGIN_PX} 0 ${width + 2 * MARGIN_PX} ${height}`);
    svg.setAttribute("height", String(height));
    svg.replaceChildren();
    for (const element of this.#sketch.elements) svg.append(element);
    svg.insertBefore(this.#cursor, svg.querySelector("circle, text"));
  }

  /** Moves the cursor, and returns its distance from the left edge. */
  point(stop: number): number {
    const { x } = this.#at(stop, 0);
    this.#cursor.setAttribute("transform", `translate(${x})`);
    return x + MARGIN_PX;
  }

  /** The stop that is nearest to a distance from the left edge. */
  stopAt(px: number): number {
    const distances = this.#xs.map((x) => Math.abs(x + MARGIN_PX - px));
    return distances.indexOf(Math.min(...distances));
  }

  /** Labels that come first get the free spots. */
  #draw(): void {
    const { stops, spans, arrows, story } = this.#picture;
    for (const [k, { scene }] of story.timeline.entries()) {
      const stop = stops.findIndex((one) => one.scene === scene);
      const on =
        spans.find(({ kind, start }) => kind === "apart" && start === stop)?.on ??
        stops[stop]?.on ??
        0;
      this.#sketch.mark(this.#at(stop, Math.max(0, on)), k + 1, "");
    }
    for (const span of spans) if (span.kind === "apart") this.#drawSpan(span);
    for (const span of spans) if (span.kind !== "apart") this.#drawSpan(span);
    for (const stop of [...stops.keys()].reverse()) this.#drawStop(stop);
    for (const arrow of arrows) this.#drawArrow(arrow);
  }

  #drawSpan({ kind, on, term = 0, start, end }: Span): void {
    const offset = kind === "held" ? 15 : 0;
    const [from, to] = [this.#at(start, on, offset), this.#at(end, on, offset)];
    const isRole = kind === "leader" || kind === "follower";
    this.#sketch.line(
      from,
      to,
      kind === "held" ? "held alarm" : kind,
      isRole ? String((term + 3) % 4) : undefined,
    );
    if (isRole) this.#sketch.reserve(from, to);
    if (kind === "apart") this.#sketch.label("cut off", "soft", { x: from.x + 4, y: from.y + 31 });
    if (kind === "held") this.#sketch.label("held up", "alarm bold", { x: from.x, y: from.y + 16 });
  }

  #drawStop(index: number): void {
    const stop = this.#picture.stops[index];
    if (stop === undefined || stop.label === "") return;
    const { x, y } = this.#at(index, stop.on);
    const spots = (top: number) =>
      (["middle", "end"] as const).map((side) => ({ x, y: top, side }));
    const isAlarm = stop.label === "crash" || index === this.#xs.length - 1;
    this.#sketch.line(
      { x, y: y - 11 },
      { x, y: isAlarm ? y + 11 : y },
      isAlarm ? "alarm crash" : "",
    );
    this.#sketch.label(stop.label, isAlarm ? "alarm bold" : "", ...spots(y - 15), ...spots(y + 23));
    if (
      this.#sketch.label(String(Math.round(stop.at)), "soft", ...spots(AXIS_PX - 11).slice(0, 1))
    ) {
      this.#sketch.line({ x, y: AXIS_PX - 5 }, { x, y: AXIS_PX }, "faint");
    }
  }

  #drawArrow({ from, to, start, end, label }: Arrow): void {
    const { stops, story } = this.#picture;
    const direction = Math.sign(to - from);
    const tail = this.#at(start, from, 3 * direction);
    if (end === undefined) {
      const tip = { x: tail.x + 6, y: tail.y + 18 * direction };
      this.#sketch.line(tail, tip, "faint idle");
      this.#sketch.cross(tip, "faint idle");
      return;
    }
    const isTold = story.timeline.some(
      ({ scene, details }) => details && scene === stops[end]?.scene,
    );
    const tip = this.#at(end, to, (isTold ? -11 : -6) * direction);
    const faint = stops[end]?.isIdle ? "faint idle" : "faint";
    this.#sketch.arrow(tail, tip, isTold ? "" : faint);
    const spots = [0.5, 0.8, 0.25].map((part) => ({
      x: tail.x + (tip.x - tail.x) * part,
      y: tail.y + (tip.y - tail.y) * part + 4,
      side: "middle" as const,
    }));
    if (isTold) this.#sketch.label(label, "bold", ...spots);
  }

  #at(stop: number, on: number, offset = 0): Point {
    return { x: this.#xs[stop] ?? 0, y: AXIS_PX + (on + 0.5) * ROW_PX + offset };
  }
}
