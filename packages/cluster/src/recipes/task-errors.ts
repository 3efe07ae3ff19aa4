/** What the tasks of leaders and schedules throw. Any value can be thrown, so these never throw. */

import type { LeaseSignal } from "../abort-signal.ts";
import { NotDone, Refused, Unknown } from "../errors.ts";
import { isRecord } from "../known-options.ts";
import { textOf } from "../machine/answer-bytes.ts";
import { LeaseEnded } from "./lease.ts";

/** Causes can form a cycle. */
const CAUSES_MAX = 16;
const TEXT_MAX = 2000;

/** In an outage, the calls of a task time out before its signal fires. */
export function isOutage(thrown: unknown): boolean {
  return thrown instanceof NotDone || thrown instanceof Unknown || thrown instanceof LeaseEnded;
}

/** Whether the signal has fired, and explains the error. A fenced write is `Refused`. */
export function isAbort(thrown: unknown, signal: LeaseSignal): boolean {
  try {
    const { name, cause } = Object(thrown);
    const isOfLease = [thrown, cause].some((one) => isOutage(one) || one instanceof Refused);
    return signal.aborted && (isOfLease || name === "AbortError");
  } catch {
    return false;
  }
}

/**
 * The message with those of its causes, which are all that explains "fetch failed". An error that
 * wraps another often repeats its message, so a message that is part of another one is left out.
 */
export function errorText(thrown: unknown): string {
  let texts: readonly string[] = [];
  for (const text of messagesOf(thrown, CAUSES_MAX)) {
    if (texts.some((said) => said.includes(text))) continue;
    texts = [...texts.filter((said) => !text.includes(said)), text];
  }
  return (texts.join(" (") + ")".repeat(texts.length - 1)).slice(0, TEXT_MAX);
}

function messagesOf(thrown: unknown, causesMax: number): readonly string[] {
  try {
    const { message, cause, errors } = Object(thrown);
    if (message === undefined && isRecord(thrown)) return [textOf(JSON.stringify(thrown))];
    // A connection that fails at several addresses has an `AggregateError` without a message.
    const text = message === "" ? textOf(errors?.[0] ?? String(thrown)) : textOf(thrown);
    if (cause === undefined || causesMax === 0) return [text];
    return [text, ...messagesOf(cause, causesMax - 1)];
  } catch {
    return [textOf(thrown)];
  }
}
