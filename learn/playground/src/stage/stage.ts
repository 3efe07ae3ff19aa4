/**
 * Shipped replicas on the simulator's disk, network and clock. Letting time pass schedules
 * nothing, so a run is the same however often it is paused.
 */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { hostPump, type Lift, Random, Scheduler, SimNetwork } from "@holdfast/virtual";
import type { Call, Draft, History } from "./history.ts";
import {
  cutsAfter,
  FIGURE_SIZE,
  idsUpTo,
  isLinkCut,
  LETTERS,
  linkBetween,
  type Move,
} from "./move.ts";
import { Recorder } from "./recorder.ts";
import { Server } from "./server.ts";

/** Ten idle minutes take about 50,000. */
const EVENTS_MAX = 5_000_000;
const FOUNDING_MS_MAX = 10_000;

export class Stage {
  readonly recorder: Recorder;
  readonly #scheduler = new Scheduler({ eventsMax: EVENTS_MAX });
  readonly #network: SimNetwork;
  readonly #members: readonly NodeId[];
  readonly #servers: readonly Server[];
  readonly #cuts = new Map<number, Lift>();
  #now = 0;

  private constructor(seed: number, members: readonly NodeId[]) {
    const scheduler = this.#scheduler;
    const random = new Random(seed);
    const network = new SimNetwork(scheduler, random.fork("network"));
    const recorder = new Recorder(scheduler);
    network.weather = { delayMs: 10, jitterMs: 2, lost: 0, repeated: 0 };
    network.observer = recorder.network;
    this.recorder = recorder;
    this.#network = network;
    this.#members = members;
    const world = { members, scheduler, network, random, recorder };
    this.#servers = members.map((id) => new Server(id, world));
  }

  /** At time 0, member 1 leads and all know that its first entry is committed. */
  static async open(seed: number, size: number): Promise<Stage> {
    const stage = new Stage(seed, idsUpTo(size));
    const servers = stage.#servers;
    const reach = async (isSo: (server: Server) => boolean): Promise<void> => {
      await hostPump(() => !servers.every(isSo) && stage.#scheduler.step(FOUNDING_MS_MAX));
      assert(servers.every(isSo), "stage: the cluster doesn't start");
    };
    for (const server of servers) server.start();
    await reach(({ raft }) => raft !== undefined);
    if (size === FIGURE_SIZE) {
      // Figure 8 begins in term 2, so member 1 is interrupted in its election for term 1.
      servers[0]?.timeOut();
      await reach(({ id, raft }) => id > 1 || raft?.durableTerm === 1);
      servers[0]?.kill();
      servers[0]?.start();
      await reach(({ raft }) => raft !== undefined);
    }
    servers[0]?.timeOut();
    await reach(({ raft }) => raft?.commit === 1 && raft.log.durable === 1);
    stage.recorder.begin();
    await stage.runTo(0);
    return stage;
  }

  /** Whole ms. All events up to this time have run. */
  get now(): number {
    return this.#now;
  }

  /** Lets time pass until `to`, or until the end of the ms in which `isDone` becomes true. */
  async runTo(to: number, isDone = (): boolean => false): Promise<void> {
    const scheduler = this.#scheduler;
    const origin = scheduler.now - this.recorder.now;
    let end = to;
    await hostPump(() => {
      for (const server of this.#servers) server.record();
      if (isDone()) end = Math.min(end, Math.max(this.#now, Math.ceil(this.recorder.now)));
      return scheduler.step(origin + end);
    });
    this.#now = end;
  }

  /** A move that makes no sense at its time, such as starting a running member, does nothing. */
  async make(move: Move): Promise<void> {
    assert(move.at >= this.#now, "stage: a move in the past");
    await this.runTo(move.at);
    this.#scheduler.after(move.at - this.recorder.now, () => this.#carryOut(move));
    await this.runTo(move.at);
  }

  history(): History {
    return this.recorder.history(this.#members, this.#now);
  }

  #carryOut(move: Move): void {
    this.recorder.moves.push(move);
    const server = this.#servers[move.target - 1];
    const { kind } = move;
    if (kind === "write" || kind === "read") server?.serve(this.#begin(kind, move));
    else if (kind === "time-out") server?.timeOut();
    else if (kind === "kill") server?.kill();
    else if (kind === "unplug") server?.unplug();
    else if (kind === "start") server?.start();
    else if (kind === "hold") server?.hold();
    else if (kind === "release") server?.release();
    else this.#rewire();
  }

  #begin(kind: Call["kind"], { at, target: id }: Move): Draft<Call> {
    const { calls } = this.recorder;
    const writes = calls.filter((call) => call.kind === "write");
    const promised = writes.filter(({ outcome }) => outcome === "ok").map((call) => call.letters);
    const letters = kind === "write" ? LETTERS.charAt(writes.length) : promised.join("");
    const call: Call = { kind, id, at, letters, endAt: undefined, outcome: "unknown", found: "" };
    calls.push(call);
    return call;
  }

  #rewire(): void {
    const cuts = cutsAfter(this.recorder.moves);
    const pairs = this.#members.flatMap((to) => idsUpTo(to - 1).map((from) => ({ from, to })));
    for (const { from, to } of pairs) {
      const link = linkBetween(from, to);
      const both = [
        { from, to },
        { from: to, to: from },
      ];
      if (!isLinkCut(cuts, link)) {
        this.#cuts.get(link)?.lift();
        this.#cuts.delete(link);
      } else if (!this.#cuts.has(link)) this.#cuts.set(link, this.#network.cut(both));
    }
  }
}
