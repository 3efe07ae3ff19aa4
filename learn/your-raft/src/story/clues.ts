/**
 * Finds what a failure depends on. Shrinking has removed the faults that the failure doesn't need,
 * so each pause, crash and late message that is left is a clue.
 */

import type { Place } from "../subject.ts";
import type { EventOf, Failure, Run, RunEvent } from "../world/run.ts";
import {
  deadlockClues,
  fieldsAtEnd,
  isBlocked,
  laggardOf,
  stackText,
  stallClues,
} from "./end-state.ts";
import { type Hint, hintsOf, RULES } from "./hints.ts";
import { latenessOf, methodOf, placeText, withLines } from "./phrases.ts";
import { type Change, type Clues, type Scene, scenesWith } from "./scenes.ts";

const NO_CLUES: Clues = { findings: [], essential: [], helpful: [] };
/** Breaking a rule of Fig. 2 can lead to these. The other failures have causes on one server. */
const EXPLAINED_BY_RULES: readonly Failure["check"][] = [
  "Election Safety",
  "State Machine Safety",
  "No progress",
  "Panic",
];

/** Collects the clues of a watched run. */
export function cluesOf(
  run: Run,
  failure: Failure,
  scenes: readonly Scene[],
  places: readonly Place[],
): Clues {
  const { check, witnesses } = failure;
  const blocked = run.waiting.findIndex((goroutines) => goroutines.some(isBlocked));
  const hint = blocked < 0 && EXPLAINED_BY_RULES.includes(check) ? hintsOf(run)[0] : undefined;
  const last = witnesses.at(-1);
  const suspect = blocked >= 0 ? blocked : (hint?.event.on ?? last?.on ?? laggardOf(run));
  const isStall = check === "No progress" && blocked < 0;
  const race = raceClues(run, scenes, places, suspect);
  const all = [
    senderClues(failure),
    last?.kind === "panic" ? panicClues(last, scenes) : NO_CLUES,
    blocked >= 0 ? deadlockClues(blocked, run.waiting[blocked] ?? [], scenes) : NO_CLUES,
    isStall ? stallClues(run, scenes) : NO_CLUES,
    // In a stall without a deadlock, or on another server, a pause has usually only shifted times.
    isStall || race.essential[0]?.on !== suspect ? { ...NO_CLUES, findings: race.findings } : race,
    hint === undefined ? witnessClues(witnesses, scenes) : hintClues(hint, scenes),
  ];
  const essential = all.flatMap((clues) => clues.essential);
  const names = essential.flatMap(({ changes }) => changes.map(({ name }) => name));
  // A panic or a stall can come from any field. Otherwise only these fields matter.
  const isRelated = ({ changes }: Scene): boolean =>
    check === "Panic" ||
    check === "No progress" ||
    changes.some(({ name }) => names.includes(name));
  const eventful = scenes.filter(({ changes }) => changes.length > 0).reverse();
  const isFault = (event: RunEvent): boolean =>
    event.kind === "restart" || latenessOf(event) > Math.max(10, run.plan.jitterMs);
  const faults = eventful.filter(({ events }) => events.some(isFault));
  const until = hint?.event.at ?? Number.POSITIVE_INFINITY;
  return {
    findings: [...all.flatMap(({ findings }) => findings), ...unwrittenPart(run)],
    essential: [...essential, ...(hint ? [] : faultsBehind(essential, faults))],
    helpful: [
      ...all.flatMap(({ helpful }) => helpful),
      ...faults.filter(({ at }) => at <= until),
      ...eventful
        .filter(({ on, at }) => on === suspect && at <= until)
        .filter(isRelated)
        .slice(0, hint ? 2 : 5),
    ],
  };
}

/** The faults that have left a field at the value from which one of the given scenes starts. */
function faultsBehind(scenes: readonly Scene[], faults: readonly Scene[]): Scene[] {
  return scenes.flatMap(({ on, at, changes }) => {
    const isSource = ({ name, after }: Change): boolean =>
      changes.some((later) => later.name === name && later.before === after);
    return faults.find((one) => one.on === on && one.at < at && one.changes.some(isSource)) ?? [];
  });
}

/** Names the lines that have sent two messages on `applyCh` in the wrong order. */
function senderClues({ check, witnesses: [first, second] }: Failure): Clues {
  if (check !== "Order on applyCh" || !first?.line || !second?.line) return NO_CLUES;
  const sender = first.goroutine === second.goroutine ? "the same" : "another";
  const message = first.kind === "restore" ? "snapshot" : "entry";
  const text = `That entry is sent at ${second.line}. The ${message} before it came from ${sender} goroutine, at ${first.line}.`;
  return { ...NO_CLUES, findings: [text] };
}

function unwrittenPart({ events }: Run): string[] {
  if (events.some((event) => event.kind === "started" && event.index < 0)) {
    return ["Start returns no index. If you haven't written part B yet, use --part A."];
  }
  const kinds = new Set(events.map(({ kind }) => kind));
  const isUnsaved = kinds.has("restart") && kinds.has("reply") && !kinds.has("save");
  return isUnsaved
    ? ["Nothing is ever saved. If you haven't written part C yet, use --part B."]
    : [];
}

function panicClues({ on, stack }: EventOf<"panic">, scenes: readonly Scene[]): Clues {
  const where = stack.length > 0 ? [`It stops at ${stackText(stack)}.`] : [];
  const lastWords = scenes.at(-1)?.prints.slice(-1) ?? [];
  const printed = lastWords.map((line) => `Its last print is: ${line.slice(-200)}`);
  return { ...NO_CLUES, findings: [...where, ...printed, ...fieldsAtEnd(on, scenes)] };
}

function witnessClues(witnesses: readonly RunEvent[], scenes: readonly Scene[]): Clues {
  const hasRestarted = witnesses[0]?.kind === "restart";
  const findings = hasRestarted
    ? ["After a crash, the service has only what is in the saved snapshot."]
    : [];
  return {
    findings,
    essential: scenesWith(scenes, witnesses),
    helpful: sourcesOf(witnesses, scenes),
  };
}

/** The scenes in which a leader reached its term, or a command reached a log. */
function sourcesOf(witnesses: readonly RunEvent[], scenes: readonly Scene[]): Scene[] {
  return witnesses.flatMap((event) => {
    const isSource = ({ name, after }: Change): boolean =>
      event.kind === "state"
        ? /term/i.test(name) && after === String(event.term)
        : event.kind === "apply" && after.split(/\W/).includes(String(event.command));
    return scenes.find(({ on, changes }) => on === event.on && changes.some(isSource)) ?? [];
  });
}

function hintClues({ text, rule, event, cause }: Hint, scenes: readonly Scene[]): Clues {
  const findings = [`Probable cause, at ${Math.round(event.at)} ms: ${text} ${RULES[rule]}`];
  const essential = scenesWith(scenes, [cause, event]);
  const election = essential.flatMap(({ events }) =>
    events.filter((one) => one.kind === "state" && one.isLeader),
  );
  return { findings, essential, helpful: sourcesOf(election, scenes) };
}

/** Looks for the last pause during which the same server did something else. */
function raceClues(
  { events }: Run,
  scenes: readonly Scene[],
  places: readonly Place[],
  suspect: number,
): Clues {
  const races = events
    .filter((event) => event.kind === "pause")
    .map((pause) => {
      const isEnd = (event: RunEvent): boolean =>
        event.kind === "restart" || (event.kind === "resume" && event.id === pause.id);
      const later = events.slice(events.indexOf(pause) + 1).filter(({ on }) => on === pause.on);
      const end = later.find(isEnd);
      const during = later
        .slice(0, end && later.indexOf(end) + 1)
        .filter(({ goroutine }) => goroutine === undefined || goroutine !== pause.goroutine);
      const overtaking = scenesWith(scenes, during).filter(
        (scene) => deedsOf(scene, during).length > 0,
      );
      return { pause, end, during, overtaking };
    })
    .filter(({ overtaking }) => overtaking.length > 0);
  const race = races.findLast(({ pause }) => pause.on === suspect) ?? races.at(-1);
  if (race === undefined) return NO_CLUES;
  const { pause, end, during, overtaking } = race;
  const deeds = [...new Set(overtaking.flatMap((scene) => deedsOf(scene, during)))].slice(-4);
  const held = `On S${pause.on}, a goroutine is held up ${placeText(places[pause.place])}.`;
  return {
    findings: [`${held} Meanwhile, S${pause.on} ${deeds.join(", ")}.`],
    essential: [...scenesWith(scenes, [pause, end]), ...overtaking.slice(-1)],
    helpful: overtaking.toReversed(),
  };
}

/** Sums up the part of a scene that consists of these events. */
function deedsOf({ events, changes }: Scene, among: readonly RunEvent[]): string[] {
  const names = changes.filter(({ event }) => among.includes(event)).map(({ name }) => name);
  const deeds = events
    .filter((event) => among.includes(event))
    .flatMap((event) => {
      if (event.kind === "restart") return "crashes";
      if (event.kind === "apply") return withLines(`applies index ${event.index}`, event.line);
      if (event.kind === "restore")
        return withLines(`delivers snapshot ${event.index}`, event.line);
      if (event.kind === "snapshot") return `runs Snapshot(${event.index})`;
      return event.kind === "receive" && names.length > 0 ? `handles ${methodOf(event.call)}` : [];
    });
  return deeds.length > 0 || names.length === 0 ? deeds : [`changes ${names.join(" and ")}`];
}
