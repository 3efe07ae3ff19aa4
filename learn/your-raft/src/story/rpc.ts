/** Reads a student's call as one of the paper's three RPCs, by the usual names of its fields. */

import type { Json } from "../subject.ts";
import type { Call } from "../world/run.ts";

/** An entry of a log. Its command is known if it is one of the world's. */
export interface Entry {
  readonly term: number;
  readonly command?: string | undefined;
}

/** A call in the words of Fig. 2 and Fig. 13. */
export interface Rpc {
  readonly kind: "vote" | "append" | "snapshot";
  readonly term: number;
  /** The candidate's last entry, the entry before the new ones, or the snapshot's last entry. */
  readonly index: number;
  readonly logTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** Whether the reply grants the vote or accepts the request. */
  readonly isAccepted: boolean;
  readonly replyTerm: number;
}

const TERM = /^(leader|candidates?|follower|cur|current|log|entry|reply)?_?term$/i;
const POSITIONS = [
  ["append", /^prev?_?(log)?_?(index|idx)$/i, /^prev?_?(log)?_?term$/i],
  ["snapshot", /(included?|snapshot)_?(index|idx)$/i, /(included?|snapshot)_?term$/i],
  ["vote", /last_?(log)?_?(index|idx)$/i, /last_?(log)?_?term$/i],
] as const;

/** Returns nothing if a name is unknown. */
export function rpcOf({ args, reply, method }: Call): Rpc | undefined {
  const position = POSITIONS.find(([, index]) => fieldOf(args, index) !== undefined);
  // A pre-vote looks like a vote, but follows other rules.
  if (position === undefined || /pre_?vote/i.test(method + Object.keys(args))) return undefined;
  const [kind, indexName, termName] = position;
  const [term, index, logTerm] = [
    numberOf(args, TERM),
    numberOf(args, indexName),
    numberOf(args, termName),
  ];
  const list = kind === "append" ? fieldOf(args, /entr(ies|ys?)$|^logs?$/i) : null;
  const entries = Array.isArray(list) ? list.map(entryOf) : [];
  const commit = kind === "append" ? numberOf(args, /commit/i) : 0;
  const replyTerm = reply === undefined ? 0 : numberOf(reply, TERM);
  const answer = kind === "snapshot" ? replyTerm <= term : fieldOf(reply, /succ|^ok$|grant/i);
  const isAccepted = reply !== undefined && answer;
  const numbers = [term, index, logTerm, commit, replyTerm, ...entries.map((entry) => entry.term)];
  if (list === undefined || typeof isAccepted !== "boolean" || numbers.some(Number.isNaN))
    return undefined;
  const rpc = { kind, term, index, logTerm, entries, commit, isAccepted, replyTerm };
  // Some leaders use index -1 to send an empty snapshot, or the placeholder entry at index 0.
  if (index === -1 && (kind === "snapshot" || entries[0]?.term === 0))
    return { ...rpc, index: 0, logTerm: 0, entries: entries.slice(1) };
  // A log that counts from 0 has other indexes in its messages than on `applyCh`.
  return index < 0 || index > INDEX_MAX ? undefined : rpc;
}

/** No run has this many commands. */
const INDEX_MAX = 10_000;

function entryOf(entry: Json): Entry {
  const command = fieldOf(entry, /command$|cmd|data/i);
  return {
    term: numberOf(entry, TERM),
    command: typeof command === "string" ? command : undefined,
  };
}

function numberOf(body: Json, name: RegExp): number {
  const value = fieldOf(body, name);
  return Number.isInteger(value) ? Number(value) : Number.NaN;
}

function fieldOf(body: Json | undefined, name: RegExp): Json | undefined {
  return Object.entries(body ?? {}).find(([key]) => name.test(key))?.[1];
}
