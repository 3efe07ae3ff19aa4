/** Draws the logs: a row for each server, a column for each entry, a color for each term. */

import { Canvas, termColor, termStripes } from "./canvas.ts";
import type { Cluster, KnownServer } from "./cluster.ts";
import { byId, setVariable } from "./dom.ts";
import type { Glides } from "./glide.ts";
import { termAt } from "./log-runs.ts";
import { currentRows } from "./rows-view.ts";
import type { PageState } from "./state.ts";
import { formatCount, members } from "./words.ts";

/** Space after the newest entry, in px. */
const AHEAD = 24;
const BAR = 28;
/** For a member that is missing. A pale bar would read as "on disk" in the legend. */
const THIN_BAR = 10;
const SPANS = [45, 90, 225, 450, 900, 1800, 4500, 9000, 18_000, 45_000, 90_000];
const STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 20_000, 50_000];
/** A strip shows the entries of this many seconds, and all that a server lacks. */
const SPAN_SECONDS = 20;
/** Entries wider than this are drawn as single cells, in px. */
const CELL = 5;

const terms = byId("terms", HTMLCanvasElement);
const axis = byId("axis", HTMLCanvasElement);
const nodes = byId("nodes", HTMLElement);

/** Where an entry's right edge is, in px. */
type Place = (index: number) => number;

/** Entries between the left edge of a strip and the newest one. Grows at once, shrinks late. */
export function fitSpan(cluster: Cluster, span: number | undefined): number {
  const recent = cluster.seconds.filter(({ second }) => second >= cluster.at / 1000 - SPAN_SECONDS);
  const written = recent.reduce((sum, { count }) => sum + count, 0);
  const need = Math.max(
    written,
    1.25 * Math.max(0, ...cluster.servers.map(({ behind }) => behind)),
  );
  if (span !== undefined && need <= span && need >= span / 3) return span;
  return SPANS.find((one) => one >= need) ?? need;
}

/** Index of the entry at `x` in a strip, or undefined where there is none. */
export function entryAt(
  cluster: Cluster,
  span: number,
  x: number,
  width: number,
): number | undefined {
  const head = Math.max(span, cluster.log.last);
  const index = Math.ceil(head - ((width - AHEAD - x) * span) / (width - AHEAD));
  return index > 0 && index <= cluster.log.last ? index : undefined;
}

/** Sets what the next frames move to. */
export function aimStrips(cluster: Cluster, span: number, glides: Glides, now: number): void {
  glides.aim("span", span, now);
  glides.aim("head", cluster.log.last, now);
  glides.aim("commit", cluster.commit, now);
  for (const { id, log, commit, applied } of cluster.servers) {
    glides.aim(`first ${id}`, log.first, now);
    // Entries that aren't on the disk yet don't count.
    glides.aim(`last ${id}`, Math.min(log.last, log.durable), now);
    glides.aim(`commit ${id}`, commit, now);
    glides.aim(`applied ${id}`, applied, now);
  }
}

/** Gives the legend the colors of the terms that are in view. */
export function showLegend({ log: { runs, last } }: Cluster, span: number): void {
  const shown = runs.filter((_, k) => (runs[k + 1]?.first ?? last + 1) - 1 > last - span);
  setVariable(nodes, "--terms", termStripes(shown.map(({ term }) => term)));
}

export function drawStrips(state: PageState, glides: Glides, now: number): void {
  const { cluster, pointedEntry, isSilent } = state;
  if (cluster === undefined) return;
  const span = glides.at("span", now);
  // A short log starts on the left.
  const head = Math.max(span, glides.at("head", now));
  const placeIn = (width: number): Place => {
    const scale = (width - AHEAD) / span;
    return (index) => Math.min(width, Math.max(0, width - AHEAD - (head - index) * scale));
  };
  const commit = glides.at("commit", now);
  for (const [k, server] of cluster.servers.entries()) {
    const row = currentRows()[k];
    if (row === undefined) continue;
    const canvas = new Canvas(row.strip);
    const place = placeIn(canvas.width);
    const alpha = isSilent ? 0.45 : 1;
    drawStrip(canvas, place, server, { glides, now, alpha });
    canvas.column("ink", place(commit));
    if (pointedEntry !== undefined) canvas.column("ink", place(pointedEntry), 0.6);
  }
  drawTerms(cluster, placeIn);
  drawAxis(cluster, placeIn, { head, span, commit, pointedEntry });
}

interface StripView {
  readonly glides: Glides;
  readonly now: number;
  /** Below 1 while the page has no connection. */
  readonly alpha: number;
}

function drawStrip(
  canvas: Canvas,
  place: Place,
  { id, log, view, fault }: KnownServer,
  { glides, now, alpha }: StripView,
): void {
  const [first, last, commit, applied] = ["first", "last", "commit", "applied"].map((name) =>
    glides.at(`${name} ${id}`, now),
  ) as [number, number, number, number];
  const height = fault ? THIN_BAR : BAR;
  const top = Math.round((canvas.height - height) / 2);
  const bar = { top, height };
  canvas.box("snap", { ...bar, from: place(0), to: place(first - 1), alpha });
  for (const [k, run] of log.runs.entries()) {
    const from = Math.max(first, run.first) - 1;
    const to = Math.min(last, (log.runs[k + 1]?.first ?? Number.POSITIVE_INFINITY) - 1);
    const color = termColor(run.term);
    canvas.box(color, { ...bar, from: place(from), to: place(Math.min(to, commit)), alpha });
    canvas.box(color, {
      ...bar,
      from: place(Math.max(from, commit)),
      to: place(to),
      alpha: 0.4 * alpha,
    });
  }
  if (place(last) - place(last - 1) > CELL) {
    for (let index = Math.floor(last); index > 0 && place(index) > 0; index -= 1) {
      canvas.box("paper", { ...bar, from: place(index) - 1, to: place(index) });
    }
  }
  canvas.box("soft", {
    top: top + height + 2,
    height: 2,
    from: place(0),
    to: place(applied),
    alpha,
  });
  const progress = view.status?.snapshotProgress;
  if (progress === undefined || fault || alpha < 1) return;
  const edge = place(progress.index) * progress.share;
  const percent = `${Math.floor(progress.share * 100)} %`;
  if (progress.kind === "receiving") {
    canvas.box("snap", { ...bar, from: 0, to: edge });
    canvas.box("ink", { ...bar, from: edge - 2, to: edge });
    const text = `receives a snapshot up to ${formatCount(progress.index)}: ${percent}`;
    const after = Math.max(edge, place(last)) + 12;
    const isFree = after + canvas.widthOf(text) < place(glides.at("commit", now));
    canvas.text("ink", text, isFree ? after : 12, top + 18);
  } else {
    canvas.box("ink", { top: top + BAR + 2, height: 2, from: 0, to: edge });
  }
}

function drawTerms({ log }: Cluster, placeIn: (width: number) => Place): void {
  const canvas = new Canvas(terms);
  const place = placeIn(canvas.width);
  for (const [k, run] of log.runs.entries()) {
    const from = place(run.first - 1);
    const next = log.runs[k + 1];
    const to = next === undefined ? canvas.width : place(next.first - 1);
    const short = `term ${run.term}`;
    const long = run.leader === 0 ? short : `${short}, led by member ${run.leader}`;
    const text = [long, short].find((one) => canvas.widthOf(one) < to - from - 8);
    if (text !== undefined) canvas.text("soft", text, from, 14);
  }
}

interface AxisView {
  readonly head: number;
  readonly span: number;
  readonly commit: number;
  readonly pointedEntry: number | undefined;
}

function drawAxis(cluster: Cluster, placeIn: (width: number) => Place, view: AxisView): void {
  const canvas = new Canvas(axis);
  const { width } = canvas;
  const place = placeIn(width);
  const { head, span, commit, pointedEntry } = view;
  if (pointedEntry !== undefined) {
    const text = describeEntry(cluster, pointedEntry);
    canvas.text("ink", text, Math.min(place(pointedEntry), width - canvas.widthOf(text)), 14);
    return;
  }
  const label = `committed ${formatCount(cluster.commit)}`;
  const labelStart = Math.max(0, place(commit) - canvas.widthOf(label));
  canvas.text("ink", label, labelStart, 14);
  const step = STEPS.find((one) => (one * width) / span > 96) ?? span;
  for (
    let index = Math.ceil(Math.max(1, head - span) / step) * step;
    index < commit;
    index += step
  ) {
    const isFree = place(index) > 24 && place(index) < labelStart - 40;
    if (isFree) canvas.text("soft", formatCount(index), place(index), 14, "center");
  }
}

/** "entry 4,406 of term 2, on members 1 and 3". */
export function describeEntry({ log, servers }: Cluster, index: number): string {
  const term = termAt(log.runs, index);
  const holders = servers.filter((one) => {
    // Snapshots hold only committed entries, which are the same everywhere.
    const isInSnapshot = index < one.log.first;
    return one.log.durable >= index && (isInSnapshot || termAt(one.log.runs, index) === term);
  });
  const where = holders.length === 0 ? "" : `, on ${members(holders.map(({ id }) => id))}`;
  return `entry ${formatCount(index)}${term === 0 ? "" : ` of term ${term}`}${where}`;
}
