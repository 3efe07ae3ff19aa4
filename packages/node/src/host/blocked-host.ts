/**
 * Explains calls and leases that were lost because the host's event loop stood still. The workers
 * see only time-outs, and the host sees only its own delay, so neither log would show the cause.
 */

import { seconds } from "../observing/sentences.ts";
import { performance } from "../system/performance.ts";
import type { FailureReport } from "./failures.ts";

export const BLOCKED_REMEDY =
  "if its code blocks the event loop, call open in a process of its own, and connect in the workers";

/** A shorter delay hardly explains a failure. */
const BLOCKED_MS_MIN = 1000;
const REPEAT_MS = 60_000;
/** The reasons of calls that have run out of time. */
const TIMED_OUT = ["no-answer", "unknown"];

export class BlockedHost {
  #quietUntil = 0;

  /**
   * Returns the predicate of a sentence about the host, if it is time to warn. `failures` are from
   * another process, and `blockedMs` is the length of the host's recent stall, or 0.
   */
  explain({ calls, leases }: FailureReport, blockedMs: number): string | undefined {
    const hasCost = leases.length > 0 || calls.some(([reason]) => TIMED_OUT.includes(reason));
    if (!hasCost || blockedMs < BLOCKED_MS_MIN || performance.now() < this.#quietUntil) return;
    this.#quietUntil = performance.now() + REPEAT_MS;
    const cost = "which has cost other workers calls or leases";
    return `was blocked or paused for ${seconds(blockedMs)}, ${cost}: ${BLOCKED_REMEDY}`;
  }
}
