/** Tells a failing run on one screen: what is broken, the lines involved, and how it happens. */

import { assert } from "@holdfast/raft";
import type { Place, Subject } from "../subject.ts";
import type { Run, RunEvent } from "../world/run.ts";
import { cluesOf } from "./clues.ts";
import { applyText, describe, latenessOf, outline } from "./phrases.ts";
import { printable } from "./printable.ts";
import { type Scene, scenesOf } from "./scenes.ts";
import { demandClues } from "./unmet-demand.ts";

const LINES_MAX = 25;
/** The findings of a scenario leave the rest of the screen to the timeline. */
const FINDING_LINES_MAX = 17;
const COLUMNS = 120;
const TIME_COLUMNS = 10;

/** The explanation of a failure, as plain data. */
export interface Story {
  readonly headline: string;
  readonly findings: readonly string[];
  readonly timeline: readonly Passage[];
  /** What the run has that the course's tests don't. */
  readonly caveats: readonly string[];
  /** The subject's places, to which the run's pauses refer. */
  readonly places: readonly Place[];
}

/** Either one scene in full, or the outline of several. */
export interface Passage {
  readonly at: number;
  /** The index of its first scene. */
  readonly scene: number;
  readonly text: string;
  /** An outline has none. */
  readonly details?: readonly string[];
}

/** Explains a run that has failed. If the run wasn't watched, the story has no lines or fields. */
export function storyOf({ places }: Subject, run: Run): Story {
  const { failure } = run;
  assert(failure !== undefined, "storyOf: the run has not failed");
  const scenes = scenesOf(run);
  const {
    findings: all,
    essential,
    helpful,
  } = failure.demand
    ? demandClues(run, failure.demand, scenes)
    : cluesOf(run, failure, scenes, places);
  const findings = failure.demand ? fitting(all) : all;
  const headline = `${failure.check}: ${failure.text}.`;
  const caveats = caveatsOf(run);
  const tell = (told: readonly Scene[]): Story => {
    const timeline = timelineOf(run, scenes, told, places);
    const story = { headline, findings, timeline, caveats, places };
    return run.plan.scenario === undefined ? story : trimmed(story);
  };
  const told = [...essential];
  for (const scene of helpful.slice(0, LINES_MAX)) {
    if (storyText(tell([...told, scene])).split("\n").length <= LINES_MAX) told.push(scene);
  }
  return tell(told);
}

/** The story for a terminal, without a final line feed. */
export function storyText({ headline, findings, timeline, caveats }: Story): string {
  const prose = (text: string): string[] => fill(text.split(" "), COLUMNS);
  const passages = timeline.flatMap(({ at, text, details = [] }) => {
    const width = COLUMNS - TIME_COLUMNS;
    const [first, ...rest] = fill(text.split(" "), width);
    const phrases = details.map((phrase, k) => (k < details.length - 1 ? `${phrase};` : phrase));
    const indented = [...rest, ...fill(phrases, width - 2)].map(
      (line) => " ".repeat(TIME_COLUMNS + 2) + line,
    );
    return [timeText(at) + first, ...indented];
  });
  const blocks = [[headline, ...findings].flatMap(prose), passages, caveats.flatMap(prose)];
  return printable(
    blocks
      .filter((lines) => lines.length > 0)
      .map((lines) => lines.join("\n"))
      .join("\n\n"),
  );
}

/** What the program has printed in a watched run, with the time and server of each line. */
export function printsText(run: Run): string {
  const lines = scenesOf(run).flatMap(({ at, on, prints }) =>
    prints.map((line) => `${timeText(at)}S${on}  ${line}`),
  );
  return printable(lines.join("\n"));
}

function fitting(findings: readonly string[]): string[] {
  let lines = 0;
  return findings.filter((text) => {
    lines += fill(text.split(" "), COLUMNS).length;
    return lines <= FINDING_LINES_MAX;
  });
}

/** A scenario is too long to outline, so its story keeps only the latest outlines that fit. */
function trimmed(story: Story): Story {
  const kept = story.timeline.filter(({ details }) => !details).slice(-LINES_MAX);
  for (;;) {
    const timeline = story.timeline.filter((passage) => passage.details || kept.includes(passage));
    const shorter = { ...story, timeline };
    if (storyText(shorter).split("\n").length <= LINES_MAX || !kept.shift()) return shorter;
  }
}

function timelineOf(
  run: Run,
  scenes: readonly Scene[],
  told: readonly Scene[],
  places: readonly Place[],
): Passage[] {
  const passages: Passage[] = [];
  // A stall repeats itself for a long time after the last fault.
  const repeatsAt =
    (run.events.find(({ kind }) => kind === "calm")?.at ?? Number.POSITIVE_INFINITY) + 2000;
  const sentencesOf = (event: RunEvent): string[] => {
    if (event.at < (run.failure?.demand?.since ?? 0)) return [];
    const isWitness = run.failure?.witnesses.includes(event);
    if (isWitness && event.kind === "apply") return [`S${event.on} ${applyText(event)}.`];
    return isWitness || event.at < repeatsAt ? outline(event) : [];
  };
  for (const [index, scene] of scenes.entries()) {
    const text = scene.events.flatMap(sentencesOf).join(" ");
    const last = passages.at(-1);
    const joined = `${last?.text} ${text}`;
    if (told.includes(scene))
      passages.push({ at: scene.at, scene: index, ...describe(scene, places) });
    else if (text === "") continue;
    else if (last === undefined || last.details || joined.length > COLUMNS - TIME_COLUMNS)
      passages.push({ at: scene.at, scene: index, text });
    else passages.splice(-1, 1, { ...last, text: joined });
  }
  return passages;
}

/** The course's network delays a request by up to this long, and its service has this interval. */
const COURSE = { requestDelayMs: 27, snapshotEvery: 10 };

/** Shrinking has tried to do without each of these. */
function caveatsOf({ events, plan }: Run): string[] {
  const has = (kind: RunEvent["kind"]): boolean => events.some((event) => event.kind === kind);
  const extras = [
    events.some((event) => event.kind === "receive" && latenessOf(event) > COURSE.requestDelayMs) &&
      "delay a request this long",
    has("early-timeout") && "choose whose timer fires first",
    has("snapshot") && plan.snapshotEvery < COURSE.snapshotEvery && "take snapshots this often",
    has("pause") && "hold a goroutine up on purpose",
  ].filter((text) => text !== false);
  const list = new Intl.ListFormat("en", { type: "disjunction" }).format(extras);
  return extras.length > 0
    ? [`The course's tests may miss this: they never ${list}. Raft must work with any timing.`]
    : [];
}

function timeText(at: number): string {
  return `${Math.round(at)} ms  `.padStart(TIME_COLUMNS);
}

/** Joins the parts into as few lines as the width allows. */
function fill(parts: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const fits = lines.length > 0 && `${lines.at(-1)} ${part}`.length <= width;
    lines.push(fits ? `${lines.pop()} ${part}` : part);
  }
  return lines;
}
