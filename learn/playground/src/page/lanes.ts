/** Draws the past of each member and its messages. Labels are placed in order of importance. */

import { formatCount } from "@holdfast/dashboard/words";
import type { NodeId } from "@holdfast/raft";
import type { Flight, History, Span } from "../stage/history.ts";
import { endsOf, type Move, USUAL_SIZE } from "../stage/move.ts";
import { changesOf, endOf, isRunning, lettersIn, statesOf, without } from "../story/facts.ts";
import { flightInWords, gistOf } from "../story/messages.ts";
import { panelsOf } from "../story/panels.ts";
import { roleOf } from "../story/transcript.ts";
import { drawCalls } from "./client-lane.ts";
import { rowPxOf, type Scene, shadeOf } from "./scene.ts";
import type { Point, Sketch, Spot } from "./sketch.ts";

/** With five members, minor messages are drawn only this far back, in squeezed ms. */
const RECENT = 160;

export const AXIS_Y = 28;
/** Where the row of member 1 begins. */
export const ROWS_Y = 84;

export class Lanes {
  readonly #sketch: Sketch;
  readonly #scene: Scene;
  readonly #history: History;
  readonly #xOf: (at: number) => number;
  /** The packet that breaks the rule that is off. */
  readonly #culprit: Flight | undefined;
  /** The captions so far, each with its sender and term. One stands for a whole broadcast. */
  readonly #captions = new Set<string>();
  readonly #rowPx: number;
  /** From a member's bar down to the baseline of a label below it. */
  readonly #below: number;

  constructor(sketch: Sketch, scene: Scene, xOf: (at: number) => number) {
    this.#sketch = sketch;
    this.#scene = scene;
    this.#history = scene.run.history;
    this.#xOf = xOf;
    this.#culprit = scene.story.sentences.find(({ flight }) => flight !== undefined)?.flight;
    this.#rowPx = rowPxOf(scene.run.history.members);
    this.#below = Math.min(30, this.#rowPx / 2 - 2);
  }

  draw(): void {
    const { moves, flights } = this.#history;
    this.#marks();
    for (const move of moves) this.#cut(move);
    for (const id of this.#history.members) this.#roles(id);
    for (const sync of this.#history.syncs) this.#sync(sync.id, sync);
    const culprit = this.#culprit;
    if (culprit !== undefined) this.#flight(culprit, "alarm");
    this.#crashes();
    drawCalls(this.#sketch, this.#scene, (at, id, down) => this.#point(at, id, down));
    const others = flights.filter((flight) => flight !== culprit);
    for (const flight of others) if (styleOf(flight) === "") this.#flight(flight, "");
    for (const move of moves) this.#note(move);
    for (const flight of others) if (styleOf(flight) !== "") this.#flight(flight, "faint");
    for (const [k, flight] of flights.entries()) this.#target(flight, k);
    this.#ticks();
  }

  /** The time of the cursor, and the numbers of the sentences. */
  #marks(): void {
    const { story, at } = this.#scene;
    const x = this.#xOf(at);
    const now = formatCount(at);
    this.#sketch.label(now, "bold", { x, y: 18, side: "middle" }, { x: x + 8, y: 18, side: "end" });
    for (const panel of panelsOf(this.#scene.run).filter((one) => this.#isSeen(one.at))) {
      this.#sketch.label(` (${panel.name}) `, "bold", {
        x: this.#xOf(panel.at),
        y: 18,
        side: "middle",
      });
    }
    for (const [k, { at: since, id, rule }] of story.sentences.entries()) {
      if (this.#isSeen(since))
        this.#sketch.mark(this.#point(since, id), k + 1, rule?.isBroken ? "alarm" : "");
    }
  }

  #isSeen(at: number): boolean {
    return at <= this.#scene.seen;
  }

  #point(at: number, id: NodeId, down = 0): Point {
    return {
      x: this.#xOf(Math.min(at, this.#scene.seen)),
      y: ROWS_Y + (id - 0.5) * this.#rowPx - 2 + down,
    };
  }

  #bar(id: NodeId, { at, endAt }: Span, down: number, style: string, shade?: string): void {
    const end = this.#point(endAt ?? this.#history.end, id, down);
    if (this.#isSeen(at)) this.#sketch.line(this.#point(at, id, down), end, style, shade);
  }

  #label(at: number, id: NodeId, text: string, style: string, ...downs: readonly number[]): void {
    if (!this.#isSeen(at)) return;
    const { x, y } = this.#point(at, id);
    const right = downs.map((down): Spot => ({ x: x + 6, y: y + down }));
    const left = downs.map((down): Spot => ({ x: x - 6, y: y + down, side: "end" }));
    this.#sketch.label(text, style, ...right, ...left);
  }

  #cut({ kind, target, at }: Move): void {
    if (kind !== "cut-off") return;
    const repair = this.#history.moves.find(
      (move) => move.kind === "reconnect" && move.target === target && move.at >= at,
    );
    this.#bar(target, { at, endAt: repair?.at }, 2.5, "apart");
  }

  #roles(id: NodeId): void {
    const states = statesOf(this.#history, id).filter((state, k, all) => {
      const before = all[k - 1];
      return before === undefined || roleOf(before) !== roleOf(state) || before.term !== state.term;
    });
    for (const [k, state] of states.entries()) {
      const span = { at: state.at, endAt: states[k + 1]?.at };
      if (state.status === "up") this.#bar(id, span, 0, roleOf(state), shadeOf(state.term));
      else this.#bar(id, span, 0, isRunning(state) ? "faint" : "faint down");
    }
  }

  #sync(id: NodeId, span: Span): void {
    const isHeld = statesOf(this.#history, id).some(
      (state) => state.isHeld && state.at >= span.at && state.at < endOf(span),
    );
    this.#bar(id, span, 13, isHeld ? "sync held" : "sync");
  }

  #crashes(): void {
    for (const { before, after } of changesOf(this.#history)) {
      const { at, id, status } = after;
      if (isRunning(after) || before.status === status || !this.#isSeen(at)) continue;
      const gone = without(lettersIn(before), lettersIn(after));
      this.#sketch.line(this.#point(at, id, -12), this.#point(at, id, this.#below + 1), "alarm");
      this.#label(
        at,
        id,
        gone === "" ? status : `${status}: ${gone} is wiped`,
        "alarm",
        this.#below,
        -14,
      );
    }
  }

  #note({ kind, target, at }: Move): void {
    const note = (id: NodeId, text: string): void =>
      this.#label(at, id, text, "soft", this.#below, -14);
    if (kind === "cut-off")
      this.#label(at, target, "cut off", "soft", 15 - this.#rowPx / 2, this.#below);
    else if (kind === "start") this.#label(at, target, "starts", "soft", -8, 20);
    else if (kind === "hold") note(target, "disk held");
    else if (kind === "release") note(target, "disk released");
    else if (kind === "time-out") note(target, "calls election");
    else if (kind === "cut-link" || kind === "join-link") {
      const [id, other] = endsOf(target);
      note(id, `link to ${other} ${kind === "cut-link" ? "cut" : "restored"}`);
    }
  }

  /** A packet that is lost or still in flight is a stub. Undefined if it isn't drawn. */
  #pathOf(flight: Flight): readonly [Point, Point] | undefined {
    const { at, message, isLost } = flight;
    const { axis, at: now } = this.#scene;
    const isOld =
      this.#history.members.length > USUAL_SIZE && axis.placeOf(now) - axis.placeOf(at) > RECENT;
    const isMinor = styleOf(flight) === "faint" && flight !== this.#culprit;
    if (!this.#isSeen(at) || (isMinor && (isLost || isOld))) return undefined;
    const down = Math.sign(message.to - message.from);
    const from = this.#point(at, message.from, down * 3);
    if (!isLost && this.#isSeen(endOf(flight))) {
      return [from, this.#point(endOf(flight), message.to, -down * 9)];
    }
    return [from, { x: from.x + 7, y: from.y + down * 24 }];
  }

  #flight(flight: Flight, style: string): void {
    const [from, to] = this.#pathOf(flight) ?? [];
    if (from === undefined || to === undefined) return;
    if (flight.isLost) {
      this.#sketch.line(from, to, "faint");
      this.#sketch.cross(to, "faint");
      return;
    }
    this.#sketch.arrow(from, to, style);
    // In the gap between two rows that is nearest to the receiver.
    const gapPx = Math.min(Math.abs(to.y - from.y), this.#rowPx / 2 - 9);
    const y = to.y - Math.sign(to.y - from.y) * gapPx;
    const x = from.x + ((to.x - from.x) * (y - from.y)) / (to.y - from.y);
    if (this.#isSeen(endOf(flight))) this.#caption(flight, style, { x, y: y + 4 });
  }

  #target(flight: Flight, k: number): void {
    const path = this.#pathOf(flight);
    if (path === undefined) return;
    this.#sketch.target(...path, { "data-flight": k, "aria-label": flightInWords(flight) });
  }

  #caption(flight: Flight, style: string, { x, y }: Point): void {
    const { message } = flight;
    const spots: readonly Spot[] = [
      { x: x - 6, y, side: "end" },
      { x: x + 8, y },
    ];
    const isRefusal =
      (message.kind === "vote-response" && !message.granted && !this.#isCovered(flight)) ||
      (message.kind === "append-response" && styleOf(flight) === "");
    if (style === "alarm") {
      this.#sketch.label(gistOf(flight), "alarm bold", ...spots.toReversed());
    } else if (flight.letters !== "" || message.kind === "vote-request" || isRefusal) {
      const caption = `${gistOf(flight)} ${message.from} ${message.term}`;
      if (this.#captions.has(caption)) return;
      if (this.#sketch.label(gistOf(flight), style === "faint" ? "soft" : "", ...spots))
        this.#captions.add(caption);
    }
  }

  /** Another packet leaves for the same member at once, so the two look like one arrow. */
  #isCovered(flight: Flight): boolean {
    const { from, to } = flight.message;
    return this.#history.flights.some(
      (one) =>
        one !== flight &&
        Math.abs(one.at - flight.at) < 1 &&
        one.message.from === from &&
        one.message.to === to,
    );
  }

  /** The times of moves, and the length of stretches that are squeezed a lot. */
  #ticks(): void {
    const stops = this.#scene.axis.stops.filter((at) => this.#isSeen(at));
    for (const [k, at] of stops.entries()) {
      const before = stops[k - 1] ?? at;
      if (at - before < 100) continue;
      const x = (this.#xOf(before) + this.#xOf(at)) / 2;
      for (const left of [x - 4, x]) {
        this.#sketch.line({ x: left, y: AXIS_Y + 4 }, { x: left + 4, y: AXIS_Y - 4 }, "faint");
      }
      this.#time(`+${formatCount(at - before)}`, x);
    }
    for (const { at } of this.#history.moves.filter((move) => this.#isSeen(move.at))) {
      const x = this.#xOf(at);
      this.#sketch.line({ x, y: AXIS_Y - 4 }, { x, y: AXIS_Y }, "faint");
      this.#time(formatCount(at), x);
    }
  }

  /** The spaces keep two numbers from reading as one. */
  #time(text: string, x: number): void {
    this.#sketch.label(` ${text} `, "soft", { x, y: 18, side: "middle" });
  }
}

/** Writes, votes and failed consistency checks stand out. */
function styleOf({ message, letters }: Flight): string {
  const isVote = "preVote" in message && !message.preVote;
  const isRejection = message.kind === "append-response" && !message.accepted && message.seq > 0;
  return isVote || isRejection || letters !== "" ? "" : "faint";
}
