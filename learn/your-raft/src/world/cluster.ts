/** The servers of a run in virtual time. It passes their calls on, and records what they do. */

import { assert } from "@holdfast/raft";
import { Random, Scheduler } from "@holdfast/virtual";
import type { Body, Disk, Input, Origin, Output, Server, Subject } from "../subject.ts";
import { CourseNetwork } from "./course-network.ts";
import { Judge } from "./judge.ts";
import { Network } from "./network.ts";
import type { Plan } from "./plan.ts";
import type { Call, Failure, Happening, RunEvent } from "./run.ts";

/** The lab wants a new leader within five seconds, so no election timeout is longer. */
const TIMEOUT_MS_MAX = 5000;

/** How a run is played. */
export interface PlayOptions {
  /** A run that needs more steps has no verdict. Default 60,000, or 400,000 in a scenario. */
  readonly stepsMax?: number;
  /** Whether to record fields, prints and lines. Default false. */
  readonly isWatched?: boolean;
  /** How long the servers have for an agreement after the last fault. Default 20,000. */
  readonly progressMs?: number | undefined;
}

/** A server from `Make` to its crash. */
interface Life {
  readonly id: number;
  readonly server: Server;
  /** The server's clock is the world's clock minus this time. */
  bornAt: number;
  timer?: { cancel(): void };
  term: number;
  isLeader: boolean;
  callsSent: number;
  /** The calls whose handlers are running. */
  readonly serving: Map<number, OpenCall>;
}

interface OpenCall {
  readonly call: Call;
  /** Lets the caller go on, with a reply or without one. */
  finish(reply?: Body): void;
}

/** Once the run is over, no method has an effect. */
export class Cluster {
  readonly events: RunEvent[] = [];
  readonly lives: Life[] = [];
  readonly network: Network;
  readonly judge: Judge;
  readonly plan: Plan;
  failure: Failure | undefined;
  steps = 0;
  readonly #subject: Subject;
  readonly #options: { stepsMax: number; isWatched: boolean };
  readonly #scheduler = new Scheduler({ eventsMax: Number.POSITIVE_INFINITY });
  readonly #counts = new Map<RunEvent["kind"], number>();
  #commands = 0;

  constructor(subject: Subject, plan: Plan, options: PlayOptions) {
    const { stepsMax = plan.scenario === undefined ? 60_000 : 400_000, isWatched = false } =
      options;
    this.#subject = subject;
    this.#options = { stepsMax, isWatched };
    this.plan = plan;
    this.network = new (plan.scenario === undefined ? Network : CourseNetwork)(
      plan,
      this.#scheduler,
    );
    this.judge = new Judge(subject.traits, plan.snapshotEvery);
    for (let id = 0; id < plan.size; id++) this.#boot(id, undefined);
  }

  get now(): number {
    return this.#scheduler.now;
  }

  get isOver(): boolean {
    return this.failure !== undefined || this.steps >= this.#options.stepsMax;
  }

  /** How many events of a kind there have been. */
  count(kind: RunEvent["kind"]): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Records an event, and has it judged. */
  note(on: number, happening: Happening & Origin): void {
    if (this.isOver) return;
    const event: RunEvent = { at: this.now, on, step: this.steps, ...happening };
    this.events.push(event);
    this.#counts.set(event.kind, this.count(event.kind) + 1);
    this.failure = this.judge.check(event);
  }

  /** Lets time pass, and returns whether `isDone` has ended the wait. */
  wait(ms: number, isDone: () => boolean): boolean {
    let isDue = false;
    const timer = this.#scheduler.after(ms, () => {
      isDue = true;
    });
    while (!isDue && !this.isOver && !isDone()) this.#scheduler.step(Number.POSITIVE_INFINITY);
    timer.cancel();
    return isDone();
  }

  /** Gives a new command to each server that thinks it leads, and returns the commands. */
  start(among: readonly number[] = [...this.lives.keys()]): string[] {
    return this.lives
      .filter(({ id, isLeader }) => isLeader && among.includes(id))
      .map((life) => {
        const number = this.#commands++;
        const command = `${String.fromCharCode(65 + (number % 26))}${Math.floor(number / 26) || ""}`;
        this.#step(life, { kind: "start", command });
        return command;
      });
  }

  /** Crashes a server, and starts it again with what it has saved. */
  restart(id: number): void {
    if (this.isOver) return;
    const { server, serving, timer } = this.#lifeOf(id);
    timer?.cancel();
    for (const open of serving.values()) this.#lose(open);
    this.note(id, { kind: "restart" });
    this.#boot(id, server.disk());
  }

  /** Goes on until a server sends something. Its clock may run ahead, as safety needs no clocks. */
  timeOut(id: number): void {
    const life = this.#lifeOf(id);
    const { callsSent, server } = life;
    const hasSent = (): boolean => life.callsSent > callsSent;
    if (!this.plan.hasEarlyTimeouts) {
      this.wait(1000, hasSent);
      return;
    }
    this.note(id, { kind: "early-timeout" });
    const limitMs = this.now - life.bornAt + TIMEOUT_MS_MAX;
    while (!hasSent() && !this.isOver && server.wakeAtMs < limitMs) {
      life.bornAt = Math.min(life.bornAt, this.now - server.wakeAtMs);
      this.#step(life, { kind: "wake" });
    }
  }

  /** Holds no more goroutines up. */
  endPauses(): void {
    for (const life of this.lives) this.#step(life, { kind: "calm" });
  }

  #lifeOf(id: number): Life {
    const life = this.lives[id];
    assert(life !== undefined, "cluster: unknown server");
    return life;
  }

  #boot(id: number, disk: Disk | undefined): void {
    const { size, snapshotEvery, pauses } = this.plan;
    const restarts = this.events.filter(({ kind, on }) => kind === "restart" && on === id).length;
    const seed = new Random(`${this.plan.seed}/server/${id}/${restarts}`).word();
    const server = this.#subject.spawn(id);
    const life: Life = {
      id,
      server,
      bornAt: this.now,
      term: 0,
      isLeader: false,
      callsSent: 0,
      serving: new Map(),
    };
    this.lives[id] = life;
    const isDetailed = this.#options.isWatched;
    this.#step(life, { kind: "make", size, seed, disk, snapshotEvery, pauses, isDetailed });
  }

  #step(life: Life, input: Input): void {
    if (this.isOver) return;
    const { server } = life;
    // Rounding must not wake a server just before its timer is due.
    const clockMs = Math.max(this.now - life.bornAt, input.kind === "wake" ? server.wakeAtMs : 0);
    for (const output of server.step(clockMs, input)) this.#onOutput(life, output);
    this.steps++;
    life.timer?.cancel();
    const sleepMs = Math.max(0, server.wakeAtMs - clockMs);
    life.timer = this.#scheduler.after(sleepMs, () => this.#step(life, { kind: "wake" }));
  }

  #onOutput(life: Life, output: Output): void {
    if (output.kind === "call") this.#onCall(life, output);
    else if (output.kind === "reply") this.#onReply(life, output);
    else this.note(life.id, output);
    if (output.kind === "state") [life.term, life.isLeader] = [output.term, output.isLeader];
  }

  #onCall(life: Life, output: Output & { kind: "call" }): void {
    const { kind: _, id, to, method, body, ...origin } = output;
    const from = life.id;
    const call: Call = { id: this.count("send"), from, to, method, args: body, sentAt: this.now };
    const finish = (reply?: Body): void => {
      if (this.lives[from] !== life) return;
      this.note(from, { kind: reply === undefined ? "lost" : "return", call, ...origin });
      this.#step(life, { kind: "return", id, body: reply });
    };
    const arrive = (): void => {
      const target = this.#lifeOf(to);
      target.serving.set(call.id, { call, finish });
      this.note(to, { kind: "receive", call });
      this.#step(target, { kind: "request", id: call.id, method, body });
    };
    life.callsSent++;
    this.note(from, { kind: "send", call, ...origin });
    this.network.carry({
      leg: "request",
      from,
      to,
      arrive,
      lose: () => this.#lose({ call, finish }),
    });
  }

  #onReply(life: Life, output: Output & { kind: "reply" }): void {
    const { kind, id, body, ...origin } = output;
    const open = life.serving.get(id);
    assert(open !== undefined, "cluster: reply without a request");
    life.serving.delete(id);
    const { call } = open;
    [call.reply, call.repliedAt] = [body, this.now];
    this.note(life.id, { kind, call, ...origin });
    this.network.carry({
      leg: "reply",
      from: call.to,
      to: call.from,
      arrive: () => open.finish(body),
      lose: () => this.#lose(open),
    });
  }

  #lose(open: OpenCall): void {
    this.#scheduler.after(this.network.lossNoticedMs, () => open.finish());
  }
}
