/**
 * Lets the host finish all promise jobs between two events of virtual time. This is the only file
 * of the package that depends on the platform.
 */

import { shareClasses } from "@holdfast/raft";
import { isFakeTimer } from "@holdfast/replica";
import type { Pump } from "./scheduler.ts";

/** The host can't run all promise jobs before the next step. Pass a `pump` that can. */
export class PumpError extends Error {
  readonly code = "SIM_PUMP";

  constructor(message: string) {
    super(message);
    this.name = "PumpError";
  }
}

shareClasses({ PumpError });

/** The parts of the host that are used, if it has them. */
interface Host {
  readonly process?: { readonly nextTick?: (run: () => void) => void };
  readonly setImmediate?: (run: () => void) => unknown;
  readonly setTimeout?: (run: () => void, delayMs: number) => unknown;
  readonly MessageChannel?: new () => {
    readonly port1: { onmessage: (() => void) | null; close(): void };
    readonly port2: { postMessage(message: unknown): void };
  };
}

const host = globalThis as unknown as Host;

// These are read early, before a test replaces them. A fake that is already there would never fire.
const nextTick = unlessFake(host.process?.nextTick)?.bind(host.process);
const nextTurn = unlessFake(host.setImmediate);
const setTimer = unlessFake(host.setTimeout);
const Channel = host.MessageChannel;

function unlessFake<F extends (...all: never[]) => unknown>(timer: F | undefined): F | undefined {
  return timer === undefined || isFakeTimer(timer) ? undefined : timer;
}

/** Steps between two turns of the event loop. Without these turns a thread couldn't be stopped. */
const STEPS_PER_TURN = 20_000;

const settled: Promise<void> = Promise.resolve();

let isYielding = false;

/** Whether the pump waits for the event loop. Code that runs meanwhile belongs to the platform. */
export function isPumpYielding(): boolean {
  return isYielding;
}

/** Calls a function whenever no promise job is left. */
interface IdleSource {
  /** Requests one call, made when no promise job is left. */
  request(): void;
  close(): void;
}

/** Returns `undefined` if the host doesn't support it. */
type OpenIdleSource = (turn: () => void) => IdleSource | undefined;

/**
 * Each step runs as a promise job, which then requests a tick: Node runs ticks only when no promise
 * job is left. A tick can't request the next tick directly, because promise jobs would starve.
 *
 * Of the documented methods this is the fastest on Node 20, 22 and 24: 4.3 million events per
 * second with 3 awaits each, against 1.2 million with `setImmediate`. The internal
 * `process._tickCallback` reaches 6.5 million, but in real runs, where an event does more, it saves
 * only 3 %, and `%PerformMicrotaskCheckpoint` 8 %.
 */
const byTicks: OpenIdleSource = (turn) => {
  if (nextTick === undefined || nextTurn === undefined) return undefined;
  let steps = 0;
  const runTurn = (): void => {
    void settled.then(turn);
  };
  const yieldToHost = (): void => {
    isYielding = true;
    nextTurn(() => {
      isYielding = false;
      // Not the step itself: outside of a promise job, ticks run before promise jobs.
      runTurn();
    });
  };
  const request = (): void => {
    if (++steps % STEPS_PER_TURN === 0) yieldToHost();
    else nextTick(runTurn);
  };
  return { request, close: () => {} };
};

/** For browsers and under fake timers: all promise jobs run before the next message arrives. */
const byMessages: OpenIdleSource = (turn) => {
  if (Channel === undefined) return undefined;
  const { port1, port2 } = new Channel();
  port1.onmessage = turn;
  return { request: () => port2.postMessage(0), close: () => port1.close() };
};

/** For other hosts. Some delay each timer by milliseconds. */
const byTimers: OpenIdleSource = (turn) => {
  if (setTimer === undefined) return undefined;
  return { request: () => void setTimer(turn, 0), close: () => {} };
};

/** One call of the pump. */
interface Run {
  readonly step: () => boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Lets several runs take turns, one step each. All promise jobs of a step end before the next run
 * has its turn.
 */
class RoundRobin {
  readonly #open: OpenIdleSource;
  readonly #runs: Run[] = [];
  #next = 0;
  #source: IdleSource | undefined;

  constructor(open: OpenIdleSource) {
    this.#open = open;
  }

  readonly pump: Pump = (step) =>
    new Promise((resolve, reject) => {
      this.#runs.push({ step, resolve, reject });
      if (this.#source !== undefined) return;
      this.#source = this.#open(this.#turn);
      if (this.#source === undefined) reject(new PumpError("This host does not support this pump"));
      else this.#source.request();
    });

  readonly #turn = (): void => {
    const run = this.#runs[this.#next];
    if (run !== undefined && this.#runStep(run)) this.#next++;
    else this.#runs.splice(this.#next, 1);
    if (this.#next >= this.#runs.length) this.#next = 0;
    if (this.#runs.length > 0) {
      this.#source?.request();
    } else {
      this.#source?.close();
      this.#source = undefined;
    }
  };

  #runStep({ step, resolve, reject }: Run): boolean {
    try {
      if (step()) return true;
      resolve();
    } catch (error) {
      reject(error);
    }
    return false;
  }
}

let chosen: Promise<Pump> | undefined;

/**
 * The pump for the current host: Node, a browser or another one. Several runs in one thread take
 * turns. Before the first use it tests the methods that the host offers; if none works, it rejects
 * with {@link PumpError}.
 */
export const hostPump: Pump = async (step) => {
  chosen ??= firstWorking([byTicks, byMessages, byTimers]);
  const pump = await chosen;
  return pump(step);
};

async function firstWorking(sources: readonly OpenIdleSource[]): Promise<Pump> {
  const reasons: string[] = [];
  for (const source of sources) {
    const { pump } = new RoundRobin(source);
    try {
      await checkPump(pump);
      return pump;
    } catch (error) {
      if (!(error instanceof PumpError)) throw error;
      reasons.push(error.message);
    }
  }
  throw new PumpError(`No pump works on this host: ${reasons.join("; ")}`);
}

/**
 * Throws {@link PumpError} unless `pump` lets promise chains of any length end before the next
 * step. Code that calls `process.nextTick` itself is not covered, as simulated code must not use
 * the platform.
 */
export async function checkPump(pump: Pump): Promise<void> {
  let finished = 0;
  const handler = async (depth: number): Promise<void> => {
    await settled;
    await Promise.all([settled, settled]);
    if (depth > 0) await handler(depth - 1);
    else finished++;
  };
  for (let begun = 0; begun < 10; begun++) {
    const expected = finished + 1;
    void handler(20);
    let steps = 0;
    await pump(() => {
      if (finished !== expected) {
        throw new PumpError(
          "The event pump is broken: a step began before the promise jobs of the one before had ended",
        );
      }
      if (steps++ === 2) return false;
      return true;
    });
  }
}

/** Each method on its own, for tests: otherwise the first that works is always chosen. */
export const PUMPS: Readonly<Record<"ticks" | "messages" | "timers", Pump>> = {
  ticks: new RoundRobin(byTicks).pump,
  messages: new RoundRobin(byMessages).pump,
  timers: new RoundRobin(byTimers).pump,
};
