/** Puts events into words, with the student's own names and lines. */

import type { Body, Line, Place } from "../subject.ts";
import { valueText } from "../world/judge.ts";
import { LATENCY_MS } from "../world/network.ts";
import { type Call, type EventOf, type RunEvent, WORLD } from "../world/run.ts";
import type { Change, Scene } from "./scenes.ts";

const VALUE_LENGTH_MAX = 48;
const SERVER_LIST = new Intl.ListFormat("en");

/** A scene in full: what it begins with, and then what the server does. */
export function describe(
  scene: Scene,
  places: readonly Place[],
): { text: string; details: string[] } {
  if (scene.on === WORLD) return { text: scene.events.flatMap(outline).join(" "), details: [] };
  const first = scene.events.find((event) => openingOf(event, places) !== undefined);
  // The service reports what it has received only after the sender has run into its next pause.
  const events = scene.events.toSorted(
    (a, b) => Number(a.kind === "pause") - Number(b.kind === "pause"),
  );
  const phrases = events.flatMap((event, k) => {
    if (isNextApply(events[k - 1], event) && isNextApply(event, events[k + 1])) return "…";
    // A pause can also end in the step of another input.
    if (event.kind === "resume" && event !== first) return openingOf(event, places) ?? [];
    if (event.kind !== "fields") return phraseOf(event, places) ?? [];
    return scene.changes.filter((change) => change.event === event).map(changeText);
  });
  // A broadcast or a series of saves is told once.
  const details = phrases.filter((phrase, k) => phrases.lastIndexOf(phrase) === k);
  const opening = first && openingOf(first, places);
  return {
    text: `S${scene.on} ${opening ?? (scene.events[0]?.step === scene.on ? "starts" : "runs after a timer")}`,
    details,
  };
}

/** The few events that give a run its shape have a short sentence. */
export function outline(event: RunEvent): string[] {
  const server = `S${event.on}`;
  if (event.kind === "state" && event.isLeader) return [`${server} leads term ${event.term}.`];
  if (event.kind === "started") return [`${server}.Start(${event.command}) = ${event.index}.`];
  if (event.kind === "restart") return [`${server} restarts.`];
  if (event.kind !== "partition") return [];
  const { side } = event;
  if (side.length === 0) return ["The network heals."];
  return [`Only ${serversText(side)} ${side.length === 1 ? "is" : "are"} cut off.`];
}

/** Such as "S0 and S2", or "no server". */
export function serversText(ids: readonly number[]): string {
  return SERVER_LIST.format(ids.map((id) => `S${id}`)) || "no server";
}

/** How much longer than usual the message of an event has taken, in whole ms. */
export function latenessOf(event: RunEvent): number {
  if (event.kind !== "receive" && event.kind !== "return") return 0;
  const { sentAt, repliedAt = sentAt } = event.call;
  return Math.round(event.at - (event.kind === "receive" ? sentAt : repliedAt) - LATENCY_MS);
}

/** Such as "before the send at raft.go:212 (applier)". */
export function placeText(place: Place | undefined): string {
  if (place === undefined || place.kind === "service") return "in the service, which reads applyCh";
  const where = { lock: "before Lock", unlock: "after Unlock", send: "before the send" }[
    place.kind
  ];
  return `${where} at ${place.line} (${place.within})`;
}

/** Such as "applies B at 2". */
export function applyText({ command, index }: EventOf<"apply">): string {
  return `applies ${abridged(valueText(command))} at ${index}`;
}

/** The name of a call's handler. */
export function methodOf({ method }: Call): string {
  return method.slice(method.indexOf(".") + 1);
}

/** Keeps both ends of a long value, since a log changes at its ends. */
export function abridged(value: string): string {
  if (value.length <= VALUE_LENGTH_MAX) return value;
  return `${value.slice(0, VALUE_LENGTH_MAX / 3)}…${value.slice((-2 * VALUE_LENGTH_MAX) / 3)}`;
}

/** Adds the lines in parentheses, if any is known. */
export function withLines(text: string, ...lines: readonly (Line | undefined)[]): string {
  const known = lines.filter((line) => line).slice(-3);
  return known.length === 0 ? text : `${text} (${known.join(", ")})`;
}

/** Whether a goroutine applies two consecutive entries. A story tells only the ends of a series. */
function isNextApply(event: RunEvent | undefined, next: RunEvent | undefined): boolean {
  if (event?.kind !== "apply" || next?.kind !== "apply") return false;
  return next.index === event.index + 1 && next.goroutine === event.goroutine;
}

function openingOf(event: RunEvent, places: readonly Place[]): string | undefined {
  const late = latenessOf(event) > LATENCY_MS ? `, ${latenessOf(event)} ms late,` : "";
  if (event.kind === "restart") return "crashes and restarts";
  if (event.kind === "started") return `gets Start(${event.command})`;
  if (event.kind === "resume") return `resumes the goroutine ${placeText(places[event.place])}`;
  if (!("call" in event)) return undefined;
  const { call } = event;
  if (event.kind === "receive") return `gets${late} S${call.from}'s ${callText(call)}`;
  if (event.kind === "lost") return `gets no reply from S${call.to} to ${callText(call)}`;
  if (event.kind !== "return") return undefined;
  return `gets${late} S${call.to}'s reply ${bodyText(call.reply)} to ${callText(call)}`;
}

function phraseOf(event: RunEvent, places: readonly Place[]): string | undefined {
  const { line } = event;
  if (event.kind === "send") return withLines(`sends ${callText(event.call)}`, line);
  if (event.kind === "reply") return withLines(`replies ${bodyText(event.call.reply)}`, line);
  if (event.kind === "apply") return withLines(applyText(event), line);
  if (event.kind === "state" && event.isLeader) return `leads term ${event.term}`;
  if (event.kind === "started") return `Start returns index ${event.index}`;
  if (event.kind === "snapshot") return `the service calls Snapshot(${event.index})`;
  if (event.kind === "pause") return `a goroutine is held up ${placeText(places[event.place])}`;
  if (event.kind === "offer") return `the service calls CondInstallSnapshot(${event.index})`;
  if (event.kind === "save") return withLines("saves", line);
  if (event.kind === "panic") return withLines("stops", event.stack[0]?.line);
  if (event.kind !== "restore") return undefined;
  if (event.index === null)
    return `the service reads snapshot ${event.commands?.length ?? "bytes"}`;
  return withLines(`delivers snapshot ${event.index}`, line);
}

function changeText({ name, before = "", after, lines }: Change): string {
  return withLines(`${name}: ${abridged(before)} -> ${abridged(after)}`, ...lines);
}

function callText(call: Call): string {
  return methodOf(call) + bodyText(call.args);
}

/** The sender's id and the bytes of a snapshot say nothing new. */
function bodyText(body: Body = {}): string {
  const fields = Object.entries(body).filter(
    ([name]) => !/^((leader|candidate)_?id|data|snapshot)$/i.test(name),
  );
  return `{${fields.map(([name, value]) => `${name}:${abridged(valueText(value))}`).join(" ")}}`;
}
