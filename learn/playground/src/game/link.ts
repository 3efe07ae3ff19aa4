/** A run as the part of an address after `#`. Only numbers and known words come out of a link. */

import {
  idsUpTo,
  LETTERS,
  LINKS,
  MOVES_MAX,
  type Move,
  type MoveKind,
  RUN_MS_MAX,
} from "../stage/move.ts";
import type { Run, Setup } from "./game.ts";
import { RULES, sizeOf } from "./lessons.ts";

export interface Link extends Setup {
  /** The version of Holdfast that made it. */
  readonly version: string;
  readonly moves: readonly Move[];
  readonly end: number;
  /** The moment that is shown. */
  readonly at: number;
  readonly hash: string;
}

/** A problem never quotes the link. */
export type ParsedLink = { readonly link: Link } | { readonly problem: string };

/** The longest run needs about 3,000. */
const LENGTH_MAX = 4000;

const CODES: Readonly<Record<MoveKind, string>> = {
  write: "w",
  read: "r",
  kill: "k",
  unplug: "u",
  start: "s",
  "cut-off": "c",
  reconnect: "n",
  hold: "h",
  release: "e",
  "time-out": "t",
  "cut-link": "x",
  "join-link": "j",
};
const KINDS = Object.keys(CODES) as readonly MoveKind[];

const SHAPE =
  /^v=(\d{1,4}\.\d{1,4}\.\d{1,4}(?:-dev)?)&seed=(\d{1,9})&off=(\d)&lesson=(\d)&moves=([\da-z.]*)&end=(\d{1,9})&at=(\d{1,9})&hash=([\da-f]{16})$/;

/** A move is the ms since the one before, a letter and its target: `20c3.20h2.20w1`. */
export function formatLink(version: string, run: Run, at: number): string {
  const { seed, off, lesson, history } = run;
  const moves = history.moves.map((move, k) => {
    const gap = move.at - (history.moves[k - 1]?.at ?? 0);
    return `${gap || ""}${CODES[move.kind]}${move.target}`;
  });
  const { end, hash } = history;
  return Object.entries({ v: version, seed, off, lesson, moves: moves.join("."), end, at, hash })
    .map(([name, value]) => `${name}=${value}`)
    .join("&");
}

export function parseLink(text: string): ParsedLink {
  if (text.length > LENGTH_MAX) return { problem: "it is too long" };
  const match = SHAPE.exec(text);
  if (match === null) return { problem: "it is incomplete or damaged" };
  const numberAt = (group: number): number => Number(match[group]);
  const moves = parseMoves(match[5] ?? "", sizeOf(numberAt(4)));
  if (moves === undefined) return { problem: "it has an unknown move" };
  const link: Link = {
    version: match[1] ?? "",
    seed: numberAt(2),
    off: numberAt(3),
    lesson: numberAt(4),
    moves,
    end: numberAt(6),
    at: numberAt(7),
    hash: match[8] ?? "",
  };
  const problem = problemOf(link);
  return problem === undefined ? { link } : { problem };
}

function parseMoves(text: string, size: number): readonly Move[] | undefined {
  const moves: Move[] = [];
  let at = 0;
  for (const word of text === "" ? [] : text.split(".")) {
    const [, gap, code, digits] = /^(\d{0,9})([a-z])(\d\d?)$/.exec(word) ?? [];
    const kind = KINDS.find((one) => CODES[one] === code);
    const target = Number(digits);
    const targets = kind === "cut-link" || kind === "join-link" ? LINKS : idsUpTo(size);
    if (kind === undefined || !targets.includes(target)) return undefined;
    at += Number(gap);
    moves.push({ at, kind, target });
  }
  return moves;
}

function problemOf({ off, moves, end, at }: Link): string | undefined {
  const writes = moves.filter(({ kind }) => kind === "write").length;
  if (off > RULES.length) return "it has an unknown rule";
  if (moves.length > MOVES_MAX) return `it has more than ${MOVES_MAX} moves`;
  if (writes > LETTERS.length) return `it has more than ${LETTERS.length} writes`;
  if (end > RUN_MS_MAX) return "its run is longer than ten minutes";
  return Math.max(at, moves.at(-1)?.at ?? 0) > end ? "it goes on after its end" : undefined;
}
