/** Collects the shapes of a drawing in SVG, and keeps its labels from covering each other. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** A place for a label: its baseline, and which part of it is at `x`. */
export interface Spot extends Point {
  readonly side?: "start" | "middle" | "end";
}

interface Box {
  readonly left: number;
  readonly right: number;
  readonly y: number;
}

const LINE_PX = 13;
/** The drawing extends this far beyond both ends, for the marks there. */
export const MARGIN_PX = 12;

const pen = document.createElement("canvas").getContext("2d");
const { fontFamily } = getComputedStyle(document.body);

export class Sketch {
  readonly width: number;
  readonly #shapes: SVGElement[] = [];
  readonly #labels: SVGElement[] = [];
  readonly #targets: SVGElement[] = [];
  readonly #taken: Box[] = [];

  constructor(width: number) {
    this.width = width;
  }

  /** Labels lie on top of shapes, and what reacts to the pointer on top of both. */
  get elements(): readonly SVGElement[] {
    return [...this.#shapes, ...this.#labels, ...this.#targets];
  }

  /** Nothing is drawn if it is out of sight. */
  line(from: Point, to: Point, style: string, shade?: string): void {
    if (Math.max(from.x, to.x) < 0 || Math.min(from.x, to.x) > this.width) return;
    const [x0, x1] = from.y === to.y ? [this.#inside(from.x), this.#inside(to.x)] : [from.x, to.x];
    const d = `m${x0} ${from.y}l${x1 - x0} ${to.y - from.y}`;
    this.#shapes.push(shape("path", { d, class: style, ...(shade && { "data-term": shade }) }));
  }

  arrow(from: Point, to: Point, style: string): void {
    if (to.x < 0 || from.x > this.width) return;
    this.line(from, to, style);
    const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
    const transform = `translate(${to.x} ${to.y}) rotate(${degrees})`;
    this.#shapes.push(shape("path", { d: "m1 0l-7 -3v6z", class: `tip ${style}`, transform }));
  }

  /** A wide line over an arrow, which is invisible until it has the pointer or the focus. */
  target(from: Point, to: Point, attributes: Readonly<Record<string, string | number>>): void {
    if (to.x < 0 || from.x > this.width) return;
    const d = `M${from.x} ${from.y}L${to.x} ${to.y}`;
    // Only the first is a stop for the Tab key. The arrow keys lead to the others.
    const tabindex = this.#targets.length === 0 ? 0 : -1;
    this.#targets.push(shape("path", { d, class: "target", role: "img", tabindex, ...attributes }));
  }

  cross({ x, y }: Point, style: string): void {
    this.line({ x: x - 3, y: y - 3 }, { x: x + 3, y: y + 3 }, style);
    this.line({ x: x - 3, y: y + 3 }, { x: x + 3, y: y - 3 }, style);
  }

  /** Keeps labels off a horizontal line. */
  reserve(from: Point, to: Point): void {
    if (to.x < 0 || from.x > this.width) return;
    this.#taken.push({ left: from.x, right: to.x, y: from.y + 4 });
  }

  /** A number in a circle. It moves right until it is free. */
  mark({ x, y }: Point, number: number, style: string): void {
    if (x < 0 || x > this.width) return;
    let cx = x;
    while (!this.#take({ left: cx - 7, right: cx + 7, y: y + 4 })) cx += 2;
    this.#labels.push(shape("circle", { cx, cy: y, r: 10, class: style }));
    this.#labels.push(shape("text", { x: cx, y: y + 4, class: "number" }, String(number)));
  }

  /** At the first of the spots that is free. Returns false if none is. */
  label(text: string, style: string, ...spots: readonly Spot[]): boolean {
    const width = widthOf(text, style.includes("bold"));
    for (const { x, y, side = "start" } of spots) {
      const left = x - { start: 0, middle: width / 2, end: width }[side];
      if (left < -MARGIN_PX || left + width > this.width + MARGIN_PX) continue;
      if (!this.#take({ left, right: left + width, y })) continue;
      this.#labels.push(shape("text", { x, y, class: style, "text-anchor": side }, text));
      return true;
    }
    return false;
  }

  #take(box: Box): boolean {
    const isFree = this.#taken.every(
      ({ left, right, y }) =>
        left > box.right + 4 || right < box.left - 4 || Math.abs(y - box.y) >= LINE_PX,
    );
    if (isFree) this.#taken.push(box);
    return isFree;
  }

  #inside(x: number): number {
    return Math.max(0, Math.min(this.width, x));
  }
}

/** Fonts differ so much that an estimate would let some of them run off the drawing. */
function widthOf(text: string, isBold: boolean): number {
  if (pen === null) return 0;
  pen.font = `${isBold ? 600 : 400} 12px ${fontFamily}`;
  return pen.measureText(text).width;
}

export function shape(
  tag: string,
  attributes: Readonly<Record<string, string | number>>,
  text = "",
): SVGElement {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.textContent = text;
  return element;
}
