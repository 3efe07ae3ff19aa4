/** Plays the bundled workers in this process: lessons, and games of random moves. */

import { Random } from "@holdfast/virtual";
import { buildWorkers } from "../src/build/bundles.ts";
import { type Engine, Game, progressOf, type Run } from "../src/game/game.ts";
import { sizeOf } from "../src/game/lessons.ts";
import { programOf } from "../src/game/workers.ts";
import { type Action, idsUpTo, LINKS, type MoveKind } from "../src/stage/move.ts";
import type { Request } from "../src/stage/player.ts";
import type { Reply } from "../src/worker.ts";

export const workers = await buildWorkers();

const engines = new Map<number, (request: Request) => ReturnType<Engine>>();

export const game = new Game((off, request) => {
  const engine = engines.get(off) ?? evaluate(programOf(workers, off));
  engines.set(off, engine);
  return engine(request);
});

function evaluate(program: string): (request: Request) => ReturnType<Engine> {
  let listener = (_event: { data: Request }): void => {};
  let onReply = (_reply: Reply): void => {};
  new Function("addEventListener", "postMessage", program)(
    (_type: string, given: typeof listener) => {
      listener = given;
    },
    (reply: Reply) => onReply(reply),
  );
  return (data) =>
    new Promise((resolve, reject) => {
      onReply = (reply) =>
        "error" in reply ? reject(new Error(reply.error)) : resolve(reply.history);
      listener({ data });
    });
}

export async function play(
  run: Run,
  ...actions: readonly (readonly [MoveKind, number])[]
): Promise<Run> {
  let result = run;
  for (const [kind, target] of actions) result = await game.move(result, { kind, target });
  return result;
}

/** With its rule off, to its end. */
export async function playLesson(lesson: number, seed?: number): Promise<Run> {
  return (await stepsAfter(await game.begin(lesson, seed))).at(-1) as Run;
}

/** The run as it is, and after each further step of its lesson. */
export async function stepsAfter(run: Run): Promise<readonly Run[]> {
  if (progressOf(run.lesson, run.history.moves)?.next === undefined) return [run];
  return [run, ...(await stepsAfter(await game.follow(run)))];
}

const FAULTS: readonly (readonly [MoveKind, MoveKind])[] = [
  ["kill", "start"],
  ["unplug", "start"],
  ["unplug", "start"],
  ["cut-off", "reconnect"],
  ["cut-off", "reconnect"],
  ["hold", "release"],
  ["hold", "release"],
  ["cut-link", "join-link"],
];
const GAPS_MS = [0, 5, 20, 40, 80, 200, 500, 1200];

/**
 * Random moves, then all faults end and each member is read. Few such games lose a write, so one
 * can begin with the moves of another run.
 */
export async function playRandom(seed: number, off: number, begun?: Run): Promise<Run> {
  const random = new Random(seed);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const lesson = begun?.lesson ?? 0;
  const members = idsUpTo(sizeOf(lesson));
  const all = begun?.history.moves ?? [];
  const moves = all.slice(0, all.length - random.below(4));
  let at = all[moves.length]?.at ?? begun?.history.end ?? 0;
  const make = (action: Action, thenMs: number): void => {
    moves.push({ ...action, at });
    at += thenMs;
  };
  const repairs: Action[] = [];
  for (let left = begun === undefined ? 30 : 8; left > 0; left--) {
    const [fault, repair] = pick(FAULTS);
    const target = pick(fault === "cut-link" ? LINKS : members);
    const choice = random.below(10);
    if (choice < 4) {
      const kind = pick(["write", "write", "read", "time-out"] as const);
      make({ kind, target: pick(members) }, pick(GAPS_MS));
    } else if (choice < 7 && repairs.length > 0) {
      make(repairs.splice(random.below(repairs.length), 1)[0] as Action, pick(GAPS_MS));
    } else {
      make({ kind: fault, target }, pick(GAPS_MS));
      repairs.push({ kind: repair, target });
    }
  }
  for (const target of LINKS) make({ kind: "join-link", target }, 0);
  for (const kind of ["release", "reconnect", "start", "read"] as const) {
    for (const target of members) make({ kind, target }, kind === "start" ? 100 : 0);
  }
  const setup = { seed: begun?.seed ?? seed, off, lesson };
  return await game.load(setup, moves, at, [{ until: "answer", ms: 8000 }]);
}
