/** Divides a run into scenes. A scene is one input of a server, with all its effects. */

import type { Line } from "../subject.ts";
import type { Run, RunEvent } from "../world/run.ts";

/** The net change of one of the student's fields in a scene. */
export interface Change {
  readonly name: string;
  readonly before: string | undefined;
  readonly after: string;
  readonly lines: readonly Line[];
  /** The last assignment. */
  readonly event: RunEvent;
}

/** The events of one step on one server, or those of the world between two steps. */
export interface Scene {
  readonly at: number;
  readonly on: number;
  readonly events: readonly RunEvent[];
  readonly changes: readonly Change[];
  readonly prints: readonly string[];
  /** The server's fields after the scene. */
  readonly fields: Readonly<Record<string, string>>;
}

/** What is known about a failure. */
export interface Clues {
  /** Paragraphs that come before the timeline. */
  readonly findings: readonly string[];
  /** The timeline always tells these scenes in full. */
  readonly essential: readonly Scene[];
  /** It adds these as far as they fit, in this order. */
  readonly helpful: readonly Scene[];
}

/** Fields with such names change all the time, and seldom explain anything. */
const CLOCK_FIELD = /time|tick|elapse|heart|deadline|interval|expir|last(rec|heard|active)/i;

/** The scenes of a run, in their order. */
export function scenesOf({ events }: Run): Scene[] {
  const groups: [RunEvent, ...RunEvent[]][] = [];
  for (const event of events.filter(({ kind }) => kind !== "moved")) {
    const group = groups.at(-1);
    if (group?.[0].step === event.step && group[0].on === event.on && group[0].at === event.at)
      group.push(event);
    else groups.push([event]);
  }
  const known = new Map<number, Scene["fields"]>();
  return groups.map((group) => {
    const { at, on } = group[0];
    const before = known.get(on) ?? {};
    const all = changesIn(group, before);
    const fields = {
      ...before,
      ...Object.fromEntries(all.map(({ name, after }) => [name, after])),
    };
    known.set(on, fields);
    const changes = all.filter(
      (change) => change.before !== undefined && !CLOCK_FIELD.test(change.name),
    );
    const printed = group.map((event) => (event.kind === "print" ? event.text : "")).join("");
    const prints = printed === "" ? [] : printed.trimEnd().split("\n");
    return { at, on, events: group, changes, prints, fields };
  });
}

/** The scenes that have any of these events. */
export function scenesWith(
  scenes: readonly Scene[],
  events: readonly (RunEvent | undefined)[],
): Scene[] {
  const wanted = new Set(events);
  return scenes.filter((scene) => scene.events.some((event) => wanted.has(event)));
}

function changesIn(events: readonly RunEvent[], fields: Scene["fields"]): Change[] {
  const changes = new Map<string, Change>();
  for (const event of events.filter((one) => one.kind === "fields")) {
    for (const [name, after] of Object.entries(event.changed)) {
      const lines = [...(changes.get(name)?.lines ?? []), event.line ?? []].flat();
      changes.set(name, { name, before: fields[name], after, lines: [...new Set(lines)], event });
    }
  }
  return [...changes.values()].filter(({ before, after }) => before !== after);
}
