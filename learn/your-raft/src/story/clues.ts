/**
 * Finds what a failure depends on. Shrinking has removed the faults that the failure doesn't need,
 * so each pause, crash and late message that is left is a clue.
 */

import type { Frame, Goroutine, Place } from "../subject.ts";
import type { EventOf, Failure, Run, RunEvent } from "../world/run.ts";
import { type Hint, hintsOf, RULES } from "./hints.ts";
import { abridged, latenessOf, methodOf, placeText, withLines } from "./phrases.ts";
import type { Change, Scene } from "./scenes.ts";

/** What is known about a failure. */
export interface Clues {
  /** Paragraphs that come before the timeline. */
  readonly findings: readonly string[];
  /** The timeline always tells these scenes in full. */
  readonly essential: readonly Scene[];
  /** It adds these as far as they fit, in this order. */
  readonly helpful: readonly Scene[];
}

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
    last?.kind === "panic" ? panicClues(last, scenes) : NO_CLUES,
    blocked >= 0 ? deadlockClues(blocked, run.waiting[blocked] ?? [], scenes) : NO_CLUES,
    // In a stall without a deadlock, a pause has usually only set the scene.
    isStall ? { ...race, essential: [], helpful: race.essential } : race,
    hint === undefined ? NO_CLUES : hintClues(hint, scenes),
    isStall ? stallClues(run, scenes) : NO_CLUES,
    hint === undefined ? witnessClues(witnesses, scenes) : NO_CLUES,
  ];
  const essential = all.flatMap((clues) => clues.essential);
  const names = essential.flatMap(({ changes }) => changes.map(({ name }) => name));
  // A panic or a stall can come from any field. Otherwise only those of the essential scenes matter.
  const isRelated = ({ changes }: Scene): boolean =>
    check === "Panic" ||
    check === "No progress" ||
    changes.some(({ name }) => names.includes(name));
  const eventful = scenes.filter(({ changes }) => changes.length > 0).reverse();
  const isFault = (event: RunEvent): boolean =>
    event.kind === "restart" || latenessOf(event) > Math.max(10, run.plan.jitterMs);
  const until = hint?.event.at ?? Number.POSITIVE_INFINITY;
  return {
    findings: [...all.flatMap(({ findings }) => findings), ...unwrittenPart(run)],
    essential,
    helpful: [
      ...all.flatMap(({ helpful }) => helpful),
      ...eventful.filter(({ events }) => events.some(isFault)),
      ...eventful
        .filter(({ on, at }) => on === suspect && at <= until)
        .filter(isRelated)
        .slice(0, hint ? 2 : 5),
    ],
  };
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
  // Two leaders are explained by how each reached the term, and two commands by how each got there.
  const helpful = witnesses.flatMap((event) => {
    const isSource = ({ name, after }: Change): boolean =>
      event.kind === "state"
        ? /term/i.test(name) && after === String(event.term)
        : event.kind === "apply" && after.split(/\W/).includes(String(event.command));
    return scenes.find(({ on, changes }) => on === event.on && changes.some(isSource)) ?? [];
  });
  return { findings, essential: scenesWith(scenes, witnesses), helpful };
}

function hintClues({ text, rule, event, cause }: Hint, scenes: readonly Scene[]): Clues {
  const findings = [`Probable cause, at ${Math.round(event.at)} ms: ${text} ${RULES[rule]}`];
  return { findings, essential: scenesWith(scenes, [cause, event]), helpful: [] };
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
    helpful: [
      ...overtaking.toReversed(),
      ...scenesWith(
        scenes,
        races.map((other) => other.pause),
      ),
    ],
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

/** Between two steps without pauses, a healthy server has no goroutine that waits for a lock. */
function isBlocked({ waitsFor, isService }: Goroutine): boolean {
  return waitsFor === "lock" || isService;
}

function deadlockClues(
  id: number,
  goroutines: readonly Goroutine[],
  scenes: readonly Scene[],
): Clues {
  const involved = goroutines.filter(({ holds, isService }) => holds.length > 0 || isService);
  const others = goroutines.filter((one) => one.waitsFor === "lock" && !involved.includes(one));
  const lines = [...new Set(others.flatMap(({ stack }) => stack[0]?.line ?? []))];
  const queue =
    lines.length > 0 ? [`Other goroutines wait for a lock at ${lines.join(", ")}.`] : [];
  const isActive = ({ on, changes, events }: Scene): boolean =>
    on === id &&
    (changes.length > 0 || events.some(({ kind }) => kind === "reply" || kind === "apply"));
  return {
    findings: [...new Set(involved.map((one) => waitText(id, one))), ...queue],
    essential: scenes.filter(isActive).slice(-1),
    helpful: [],
  };
}

/** Without a deadlock, a stall shows in the servers' last state, and in the calls that they repeat. */
function stallClues(run: Run, scenes: readonly Scene[]): Clues {
  const id = laggardOf(run);
  const returns = run.events.filter(
    (event): event is EventOf<"return"> => event.kind === "return" && event.call.to === id,
  );
  const ids = [...new Set([id, returns.at(-1)?.on ?? id])];
  const stuck = ids.flatMap((on) =>
    (run.waiting[on] ?? [])
      .filter(({ waitsFor }) => waitsFor === "send")
      .map((one) => waitText(on, one)),
  );
  // Each different reply is told once, if possible where it has an effect.
  const byEffect = scenesWith(scenes, returns.slice(-20)).sort(
    (a, b) => a.changes.length - b.changes.length,
  );
  const replyIn = ({ events: [first] }: Scene): string =>
    JSON.stringify(first?.kind === "return" && first.call.reply);
  const cycle = [...new Map(byEffect.map((scene) => [replyIn(scene), scene])).values()];
  const repeats =
    returns.length >= 20 && cycle.length <= 3
      ? [`S${id} keeps giving the last ${cycle.length === 1 ? "reply" : "replies"} below.`]
      : [];
  const handler = run.events.find(
    (event) => event.kind === "reply" && event.call === returns.at(-1)?.call,
  );
  return {
    findings: [...new Set(stuck), ...repeats, ...ids.flatMap((on) => fieldsAtEnd(on, scenes))],
    essential: cycle.slice(-3),
    helpful: scenesWith(scenes, [handler]),
  };
}

/** The server that has applied nothing for the longest time. */
function laggardOf({ events, plan }: Run): number {
  const positions = Array.from({ length: plan.size }, (_, id) =>
    events.findLastIndex(({ kind, on }) => on === id && kind === "apply"),
  );
  return positions.indexOf(Math.min(...positions));
}

const WAITS: Record<Goroutine["waitsFor"], string> = {
  lock: "waits for a lock",
  send: "waits to send",
  receive: "waits to receive",
  select: "waits in a select",
  condition: "waits for a condition",
  call: "waits for a reply",
  sleep: "sleeps",
  loop: "is in an endless loop",
  ended: "has ended after the Lock",
};

function waitText(id: number, { isService, waitsFor, stack, holds }: Goroutine): string {
  const who = isService ? "the service can't read applyCh, as it" : "a goroutine";
  const lock = holds.length > 0 ? ` It holds the lock from ${holds.join(", ")}.` : "";
  return `On S${id}, ${who} ${WAITS[waitsFor]} at ${stackText(stack)}.${lock}`;
}

function stackText(stack: readonly Frame[]): string {
  return stack
    .slice(0, 3)
    .map(({ line, within }) => `${line} (${within})`)
    .join(", called from ");
}

/** Leaves out the fields that never change on any server. */
function fieldsAtEnd(id: number, scenes: readonly Scene[]): string[] {
  const names = new Set(scenes.flatMap(({ changes }) => changes.map(({ name }) => name)));
  const fields = Object.entries(scenes.findLast(({ on }) => on === id)?.fields ?? {})
    .filter(([name]) => names.has(name))
    .map(([name, value]) => `${name}:${abridged(value)}`);
  return fields.length > 0 ? [`S${id} ends with ${fields.join(" ")}`] : [];
}

function scenesWith(scenes: readonly Scene[], events: readonly (RunEvent | undefined)[]): Scene[] {
  const wanted = new Set(events);
  return scenes.filter((scene) => scene.events.some((event) => wanted.has(event)));
}
