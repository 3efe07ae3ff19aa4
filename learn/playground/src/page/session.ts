/**
 * The state of the page. The worker computes a stretch of the run at once, and the cursor then
 * moves through it, so the speed of drawing can't change the run.
 */

import { type Game, limitOf, type Run } from "../game/game.ts";
import type { Link } from "../game/link.ts";
import type { Action } from "../stage/move.ts";
import type { Wait } from "../stage/player.ts";
import { movesUpTo } from "../story/facts.ts";
import { obstacleTo, whyNoEffect, whyQuiet } from "../story/no-effect.ts";
import { type Scene, sceneOf } from "./scene.ts";

/** Real ms per squeezed ms, and the longest that one stretch may take. */
const SLOWNESS = 7;
const PLAY_MS_MAX = 3000;
/** A shorter stretch, in squeezed ms, is shown at once. */
const JUMP_MAX = 40;
/** How far Play and a step go if nothing happens. */
const QUIET_MS = 5000;

interface Playback {
  /** Places on the axis. */
  readonly from: number;
  readonly to: number;
  readonly at: number;
  readonly since: number;
}

export interface SessionHost {
  readonly isStill: () => boolean;
  /** The scene has changed. */
  readonly changed: () => void;
  readonly tell: (notice: string) => void;
}

export class Session {
  readonly #game: Game;
  readonly #host: SessionHost;
  #scene: Scene | undefined;
  #playback: Playback | undefined;
  #queue: Promise<void> = Promise.resolve();
  #pending = 0;

  constructor(game: Game, host: SessionHost) {
    this.#game = game;
    this.#host = host;
  }

  /** Undefined until the first run is there. */
  get scene(): Scene | undefined {
    return this.#scene;
  }

  /** The scene is going to change by itself. */
  get isBusy(): boolean {
    return this.#pending > 0 || this.#playback !== undefined;
  }

  begin(lesson: number): void {
    this.#enqueue(async () => this.#show(await this.#game.begin(lesson)));
  }

  /** `check` gets the hash that the link has led to. */
  open(link: Link, check: (hash: string) => void): void {
    this.#enqueue(async () => {
      const run = await this.#game.load(link, link.moves, link.end);
      this.#set(sceneOf(run, link.at, link.end));
      check(run.history.hash);
    });
  }

  move(action: Action): void {
    this.pause();
    this.#extend(async ({ run, at }) => {
      const limit = limitOf({ moves: movesUpTo(run.history, at), end: at }, action.kind);
      const obstacle = limit
        ? `${limit}. Rewind, or start over.`
        : obstacleTo(run.history, at, action);
      const next = obstacle === undefined ? await this.#game.move(run, action, at) : undefined;
      this.#host.tell(obstacle ?? (next && whyNoEffect(next.history)) ?? "");
      return next;
    });
  }

  follow(): void {
    this.#extend(({ run }) => this.#game.follow(run));
  }

  resume(): void {
    this.#enqueue(async () => {
      if (this.#scene !== undefined) this.#show(await this.#game.resume(this.#scene.run));
    });
  }

  branch(): void {
    this.#enqueue(async () => {
      if (this.#scene !== undefined) this.#show(await this.#game.branch(this.#scene.run));
    });
  }

  switchOff(off: number): void {
    this.#enqueue(async () => {
      if (this.#scene === undefined) return;
      this.#show(await this.#game.switchOff(this.#scene.run, off), 0);
    });
  }

  /** Plays up to the next answer or election, and computes more of the run if it has none. */
  play(): void {
    const scene = this.#scene;
    if (scene === undefined) return;
    const { calls, ballots, end } = scene.run.history;
    const wins = ballots.filter(({ kind }) => kind === "became-leader").map(({ at }) => at);
    const pauses = [...wins, ...calls.map(({ endAt }) => endAt ?? end)].map(Math.ceil);
    if (scene.at === end) this.#wait({ until: "news", ms: QUIET_MS });
    else this.#playTo(scene, Math.min(end, ...pauses.filter((at) => at > scene.at)));
  }

  pause(): void {
    if (this.#scene !== undefined && this.#playback !== undefined) this.seek(this.#scene.at);
  }

  /** Shows the end of what is playing. */
  skip(): void {
    if (this.#playback !== undefined) this.seek(this.#playback.at);
  }

  step(direction: 1 | -1): void {
    if (this.#scene === undefined) return;
    const { axis, at } = this.#scene;
    const { stops } = axis;
    const to = direction > 0 ? stops.find((one) => one > at) : stops.findLast((one) => one < at);
    if (to !== undefined) this.seek(to);
    else if (direction > 0) this.#wait({ until: "change", ms: QUIET_MS });
    else this.#host.tell("This is the start of the run.");
  }

  seek(at: number): void {
    const scene = this.#scene;
    if (scene !== undefined) this.#set({ ...scene, at, seen: Math.max(scene.seen, at) });
  }

  /** Lets the worker replay up to the cursor now, so that a move there needn't wait for it. */
  prepare(): void {
    this.#queue = this.#queue.then(async () => {
      const scene = this.#scene;
      if (scene === undefined || this.isBusy) return;
      // The move would meet the same error, and report it.
      await this.#game.rewind(scene.run, scene.at).catch(() => {});
    });
  }

  /** Moves the cursor while playing. Call it before each frame. */
  tick(now: number): void {
    const scene = this.#scene;
    if (this.#playback === undefined || scene === undefined) return;
    const { from, to, since } = this.#playback;
    const share = Math.max(0, now - since) / Math.min(PLAY_MS_MAX, (to - from) * SLOWNESS);
    const at = scene.axis.timeAt(from + (to - from) * share);
    if (share >= 1) this.skip();
    else this.#scene = { ...scene, at, seen: Math.max(scene.seen, at) };
  }

  #wait(wait: Wait): void {
    this.#extend(async ({ run }) => {
      const limit = limitOf({ moves: [], end: run.history.end });
      const next = limit === undefined ? await this.#game.wait(run, wait) : undefined;
      const notice = next
        ? whyQuiet(next.history, run.history.end)
        : `${limit}. Rewind, or start over.`;
      this.#host.tell(notice ?? "");
      return next;
    });
  }

  /** Plays what `next` adds after the cursor. */
  #extend(next: (scene: Scene) => Promise<Run | undefined>): void {
    this.#enqueue(async () => {
      // What an earlier request has begun to play comes before this one.
      this.skip();
      const scene = this.#scene;
      const run = scene && (await next(scene));
      if (run !== undefined) this.#show(run, scene?.at);
    });
  }

  #show(run: Run, from: number = run.history.end): void {
    this.#playTo(sceneOf(run, from, from), run.history.end);
  }

  #playTo(scene: Scene, at: number): void {
    const [from, to] = [scene.axis.placeOf(scene.at), scene.axis.placeOf(at)];
    this.#set(scene);
    if (this.#host.isStill() || to - from <= JUMP_MAX) this.seek(at);
    else this.#set(scene, { from, to, at, since: performance.now() });
  }

  #set(scene: Scene, playback?: Playback): void {
    this.#scene = { ...scene, isPlaying: playback !== undefined };
    this.#playback = playback;
    this.#host.changed();
  }

  #enqueue(task: () => Promise<void>): void {
    this.#pending++;
    this.#host.changed();
    this.#queue = this.#queue
      .then(task)
      .catch((error: unknown) => this.#host.tell(`The simulation has failed. Start over. ${error}`))
      .finally(() => {
        this.#pending--;
        this.#host.changed();
      });
  }
}
