/** What the signal of a task that returns means for that task (locks-20). */

import type { Lease } from "@holdfast/library";

/** A lapse interrupts it unless its process has stood still, which the recipe `blocks` checks. */
export type SignalEffect = "none" | "ignored" | "interrupts" | "lapse";

/**
 * Lets every second task count as one that never reads its signal, and so is done whenever it
 * returns. The checks read the signals of all holders, which the library must not see then.
 */
export function hideReadsOfSome(lease: Lease): void {
  if (lease.token % 2 === 0) Object.defineProperty(lease, "isSignaled", { value: false });
}

export function effectOf(lease: Lease, { aborted, reason }: AbortSignal): SignalEffect {
  if (!aborted) return "none";
  if (Object.hasOwn(lease, "isSignaled")) return "ignored";
  return String(reason).includes("hasn't confirmed it in time") ? "lapse" : "interrupts";
}
