/** What the signal of a task that returns means for that task (locks-20). */

/** A lapse interrupts it unless its process has stood still, which the recipe `blocks` checks. */
export type SignalEffect = "none" | "interrupts" | "lapse";

export function effectOf({ aborted, reason }: AbortSignal): SignalEffect {
  if (!aborted) return "none";
  return String(reason).includes("hasn't confirmed it in time") ? "lapse" : "interrupts";
}
