/**
 * Notices when this process didn't run for a while, and finds out why. The protocol needs no help
 * with that (fault:process-pause, fault:clock-wrong); this is for operators.
 */

import { performance } from "../system/performance.ts";
import { seconds } from "./sentences.ts";

/**
 * - `blocked`: this process computed all the time, and did nothing else.
 * - `paused`: the process didn't run, or waited for a call to the system.
 * - `clock`: the wall clock jumped. That also shows that the machine was suspended.
 */
export type StallKind = "blocked" | "paused" | "clock";

export interface Stall {
  readonly kind: StallKind;
  /** How long it lasted, or how far the clock jumped. Negative if it was set back. */
  readonly forMs: number;
  /** The predicate of a sentence about the node. */
  readonly text: string;
}

/** What is measured, all in ms. */
export interface StallClocks {
  readonly now: () => number;
  readonly wallNow: () => number;
  /** Processor time of this process. */
  readonly cpuMs: () => number;
}

const SYSTEM: StallClocks = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  cpuMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
};

/** Interval between two measurements. */
export const TICK_MS = 100;
/** Smaller jumps of the wall clock are corrections. */
const JUMP_MS = 1000;

export interface StallWatchOptions {
  /** Shorter stalls are normal. */
  readonly stallMs: number;
  readonly onStall: (stall: Stall) => void;
  /** Called with each measured delay of the event loop, in ms. */
  readonly onDelay: (delayMs: number) => void;
}

export class StallWatch {
  readonly #options: StallWatchOptions;
  readonly #clocks: StallClocks;
  #last: { readonly now: number; readonly wallNow: number; readonly cpuMs: number };

  constructor(options: StallWatchOptions, clocks: StallClocks = SYSTEM) {
    this.#options = options;
    this.#clocks = clocks;
    this.#last = this.#read();
  }

  /** Call it every `TICK_MS`, as well as the event loop can. */
  tick(): void {
    const { stallMs, onStall, onDelay } = this.#options;
    const last = this.#last;
    const next = this.#read();
    this.#last = next;
    const passedMs = next.now - last.now;
    const delayMs = Math.max(0, passedMs - TICK_MS);
    onDelay(delayMs);
    const jumpMs = next.wallNow - last.wallNow - passedMs;
    if (delayMs >= stallMs) onStall(stallOf(delayMs, next.cpuMs - last.cpuMs >= delayMs / 2));
    if (Math.abs(jumpMs) >= JUMP_MS) onStall(jumpOf(jumpMs));
  }

  #read(): { readonly now: number; readonly wallNow: number; readonly cpuMs: number } {
    const { now, wallNow, cpuMs } = this.#clocks;
    return { now: now(), wallNow: wallNow(), cpuMs: cpuMs() };
  }
}

function stallOf(forMs: number, hasComputed: boolean): Stall {
  const lasted = seconds(forMs);
  return hasComputed
    ? {
        kind: "blocked",
        forMs,
        text: `did nothing else for ${lasted}: something in this process blocked the event loop`,
      }
    : {
        kind: "paused",
        forMs,
        text: `didn't run for ${lasted}: the process was paused, or waited for the disk or a processor`,
      };
}

function jumpOf(forMs: number): Stall {
  const text =
    forMs > 0
      ? `found the clock ${seconds(forMs)} ahead: it was set, or the machine was suspended`
      : `found the clock set back by ${seconds(-forMs)}`;
  return { kind: "clock", forMs, text };
}
