/** Plays runs on request. It goes on with its stage where it can, and otherwise replays from 0. */

import type { Index, NodeId } from "@holdfast/raft";
import type { History } from "./history.ts";
import { isSameAction, type Move, RUN_MS_MAX } from "./move.ts";
import type { Recorder } from "./recorder.ts";
import { Stage } from "./stage.ts";

/** Lets time pass until something happens, but at most for `ms`. */
export type Wait = { readonly ms: number } & (
  | {
      /**
       * - `answer`: the last call has ended.
       * - `news`: any call ends, or any member wins an election.
       * - `change`: the state of a member changes, or a call ends.
       */
      readonly until: "time" | "answer" | "news" | "change";
    }
  | { readonly until: "elected"; readonly id: NodeId }
  /** A leader learns that the member has its log up to `index`. */
  | { readonly until: "matched"; readonly id: NodeId; readonly index: Index }
);

export interface Request {
  readonly seed: number;
  /** The number of members. */
  readonly size: number;
  readonly moves: readonly Move[];
  /** Not before the last move. The waits begin here. */
  readonly to: number;
  readonly waits: readonly Wait[];
}

export class Player {
  #stage: Stage | undefined;
  #seed = 0;
  #size = 0;

  /** Call it again only after it has ended. */
  async play(request: Request): Promise<History> {
    const stage = this.#stageFor(request) ?? (await Stage.open(request.seed, request.size));
    // After an error, the stage can't be used again.
    this.#stage = undefined;
    for (const move of request.moves.slice(stage.recorder.moves.length)) await stage.make(move);
    await stage.runTo(request.to);
    for (const wait of request.waits) {
      await stage.runTo(Math.min(RUN_MS_MAX, stage.now + wait.ms), endOf(wait, stage.recorder));
    }
    this.#stage = stage;
    this.#seed = request.seed;
    this.#size = request.size;
    return stage.history();
  }

  #stageFor({ seed, size, moves, to }: Request): Stage | undefined {
    const stage = this.#stage;
    if (stage === undefined || seed !== this.#seed || size !== this.#size) return undefined;
    const made = stage.recorder.moves;
    const isPrefix = made.every(
      (move, k) => isSameAction(move, moves[k]) && move.at === moves[k]?.at,
    );
    return isPrefix && stage.now <= (moves[made.length]?.at ?? to) ? stage : undefined;
  }
}

function endOf(wait: Wait, { calls, ballots, states }: Recorder): () => boolean {
  const open = calls.filter(({ endAt }) => endAt === undefined);
  const [ballotsBefore, statesBefore] = [ballots.length, states.length];
  const hasCallEnded = (): boolean => open.some(({ endAt }) => endAt !== undefined);
  const winners = (): readonly NodeId[] =>
    ballots.slice(ballotsBefore).flatMap(({ kind, id }) => (kind === "became-leader" ? [id] : []));
  switch (wait.until) {
    case "time":
      return () => false;
    case "answer":
      return () => calls.length === 0 || calls.at(-1)?.endAt !== undefined;
    case "elected":
      return () => winners().includes(wait.id);
    case "matched":
      return () =>
        states
          .slice(statesBefore)
          .some(({ peers }) =>
            peers.some((one) => one.id === wait.id && one.matchIndex >= wait.index),
          );
    case "news":
      return () => hasCallEnded() || winners().length > 0;
    case "change":
      return () => hasCallEnded() || states.length > statesBefore;
  }
}
