/** A run as text: what the lanes and the logs show, for screen readers and small screens. */

import { capitalized, listed } from "@holdfast/dashboard/words";
import type { Call, History, MemberState } from "../stage/history.ts";
import { type Change, changesOf, lettersIn, missedBy, without } from "./facts.ts";
import { flightInWords } from "./messages.ts";
import { actionsInWords, grouped, type Line, lettersInWords } from "./phrases.ts";

export type Entry = Omit<Line, "id">;

/** Writes, reads and links are listed one by one, other moves of one moment together. */
export function movesInWords({ moves }: History): readonly Entry[] {
  const isPlain = (kind: string): boolean => !/write|read|link/.test(kind);
  return grouped(
    moves,
    (one, other) => one.at === other.at && one.kind === other.kind && isPlain(one.kind),
  ).map((group) => {
    const earlier = moves.slice(0, moves.indexOf(group[0]));
    return { at: group[0].at, text: capitalized(actionsInWords(group, earlier)) };
  });
}

export function transcriptOf(history: History): readonly Entry[] {
  return [
    ...movesInWords(history).map(({ at, text }) => ({ at, text: `You: ${text}.` })),
    ...changesOf(history).flatMap(changeInWords),
    ...history.flights.map((flight) => ({ at: flight.at, text: flightInWords(flight) })),
    ...history.calls.flatMap((call) => {
      const what = call.kind === "write" ? `Write ${call.letters}` : `Read at member ${call.id}`;
      return call.endAt === undefined
        ? []
        : [{ at: call.endAt, text: `${what}: ${answerOf(call)}.` }];
    }),
  ].sort((one, other) => one.at - other.at);
}

/** What the client got. Valid once the call has ended. */
export function answerOf(call: Call): string {
  if (call.outcome === "unknown") return "no answer";
  if (call.outcome === "refused") return "failed";
  if (call.kind === "write") return "OK";
  const missed = missedBy(call);
  if (missed !== "") return `${listed([...missed])} ${missed.length === 1 ? "is" : "are"} missing`;
  return call.found === "" ? "empty" : `found ${call.found}`;
}

/** "leader", "no power". */
export function roleOf({ status, role }: MemberState): string {
  if (status === "up") return role;
  return { starting: "starting", killed: "killed", unplugged: "no power", stopped: "stopped" }[
    status
  ];
}

/** The three stages of an entry, as the legend names them. */
export function stageOf({ commit, durable }: MemberState, index: number): string {
  if (index > durable) return "only in memory";
  return index > commit ? "on disk" : "committed";
}

function changeInWords({ before, after }: Change): readonly Entry[] {
  const added = (end: (state: MemberState) => number, verb: string): string => {
    const letters = without(lettersIn(after, 0, end(after)), lettersIn(before, 0, end(before)));
    return letters === "" ? "" : verb.replace("_", lettersInWords(letters));
  };
  const gone = without(lettersIn(before), lettersIn(after));
  const isNewRole = roleOf(before) !== roleOf(after) || before.term !== after.term;
  const parts = [
    isNewRole ? `${roleOf(after)}, term ${after.term}` : "",
    gone === "" ? "" : `loses ${lettersInWords(gone)}`,
    added(({ log }) => log.length, "has _ in memory"),
    added(({ durable }) => durable, "has _ on disk"),
    added(({ commit }) => commit, "knows _ as committed"),
  ].filter((part) => part !== "");
  return parts.length === 0
    ? []
    : [{ at: after.at, text: `Member ${after.id}: ${parts.join("; ")}.` }];
}
