/** Drawing on canvases: sharp on any screen, in the colors of the style sheet. */

const COLORS = [
  "paper",
  "raise",
  "line",
  "edge",
  "ink",
  "soft",
  "snap",
  "term-0",
  "term-1",
  "term-2",
  "term-3",
] as const;
export type Color = (typeof COLORS)[number];

const colors = new Map<Color, string>();
let font = "12px sans-serif";

/** Reads colors and font from the style sheet. Call it again when the color scheme changes. */
export function readStyles(): void {
  const probe = document.body.appendChild(document.createElement("i"));
  for (const name of COLORS) {
    probe.style.color = `var(--${name})`;
    colors.set(name, getComputedStyle(probe).color);
  }
  probe.remove();
  font = `12px ${getComputedStyle(document.body).fontFamily}`;
}

export function termColor(term: number): Color {
  return COLORS[COLORS.indexOf("term-0") + ((Math.max(1, term) - 1) % 4)] ?? "term-0";
}

/** A CSS background for a legend: a stripe for each color that these terms have, in order. */
export function termStripes(terms: readonly number[]): string {
  const names = [...new Set((terms.length > 0 ? terms : [1]).map(termColor))];
  const stripes = names.map((name, k) => `var(--${name}) 0 ${(100 * (k + 1)) / names.length}%`);
  return `linear-gradient(90deg, ${stripes.join(", ")})`;
}

interface Box {
  readonly from: number;
  readonly to: number;
  readonly top: number;
  readonly height: number;
  readonly alpha?: number;
}

/** An empty canvas in CSS pixels. */
export class Canvas {
  readonly width: number;
  readonly height: number;
  readonly pen: CanvasRenderingContext2D;

  constructor(element: HTMLCanvasElement) {
    const ratio = devicePixelRatio;
    this.width = element.clientWidth;
    this.height = element.clientHeight;
    const width = Math.round(this.width * ratio);
    const height = Math.round(this.height * ratio);
    if (element.width !== width) element.width = width;
    if (element.height !== height) element.height = height;
    const pen = element.getContext("2d");
    if (pen === null) throw new Error("the browser can't draw");
    this.pen = pen;
    pen.setTransform(ratio, 0, 0, ratio, 0, 0);
    pen.clearRect(0, 0, this.width, this.height);
    pen.font = font;
  }

  box(color: Color, { from, to, top, height, alpha = 1 }: Box): void {
    if (to <= from) return;
    this.pen.globalAlpha = alpha;
    this.pen.fillStyle = colors.get(color) ?? "";
    this.pen.fillRect(from, top, to - from, height);
    this.pen.globalAlpha = 1;
  }

  /** A line of 1 px from top to bottom. */
  column(color: Color, x: number, alpha = 1): void {
    const from = Math.round(x);
    this.box(color, { from, to: from + 1, top: 0, height: this.height, alpha });
  }

  text(color: Color, text: string, x: number, y: number, align: CanvasTextAlign = "left"): void {
    this.pen.textAlign = align;
    this.pen.fillStyle = colors.get(color) ?? "";
    this.pen.fillText(text, x, y);
  }

  widthOf(text: string): number {
    return this.pen.measureText(text).width;
  }

  /** A line through the points. A gap starts it again. */
  path(
    color: Color,
    points: readonly ({ readonly x: number; readonly y: number } | undefined)[],
  ): void {
    this.pen.strokeStyle = colors.get(color) ?? "";
    this.pen.lineWidth = 1.5;
    this.pen.beginPath();
    for (const [k, point] of points.entries()) {
      if (point === undefined) continue;
      if (points[k - 1] === undefined) this.pen.moveTo(point.x, point.y);
      else this.pen.lineTo(point.x, point.y);
    }
    this.pen.stroke();
  }
}
