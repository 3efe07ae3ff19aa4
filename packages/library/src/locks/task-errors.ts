/** What the tasks of leaders and schedules throw. Any value can be thrown, so these never throw. */

import type { LeaseSignal } from "../abort-signal.ts";
import { NotDone, Refused, Unknown } from "../errors.ts";
import { isRecord } from "../known-options.ts";
import { textOf } from "../machine/answer-bytes.ts";
import { excerpts, fits, type TextLimit } from "./excerpt.ts";
import { LeaseEnded } from "./lease-ended.ts";

/** Causes can form a cycle. */
const CAUSES_MAX = 16;
/** The errors of an `AggregateError` are often alike, so only the first ones count as causes. */
const AGGREGATED_MAX = 3;
/** A smaller excerpt of a message would explain nothing. */
const SHARE_MIN = 50;
const LOG_LIMIT: TextLimit = { max: 2000, sizeOf: (text) => text.length };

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
 * If the text exceeds the limit, each message gets a share of it.
 */
export function errorText(thrown: unknown, limit: TextLimit = LOG_LIMIT): string {
  const messages = [...new Set(messagesOf(thrown, { left: CAUSES_MAX }))];
  const whole = joined(messages);
  if (fits(whole, limit)) return whole;
  // The outermost message says what has failed, and the innermost ones say why.
  const count = Math.min(messages.length, Math.floor(limit.max / SHARE_MIN));
  const kept = messages.toSpliced(1, messages.length - count);
  const max = limit.max - (count - 1) * " ()".length;
  return joined(excerpts(kept, { max, sizeOf: limit.sizeOf }));
}

function joined(messages: readonly string[]): string {
  let texts: readonly string[] = [];
  for (const text of messages) {
    if (texts.some((said) => said.includes(text))) continue;
    texts = [...texts.filter((said) => !text.includes(said)), text];
  }
  return texts.join(" (") + ")".repeat(texts.length - 1);
}

function messagesOf(thrown: unknown, causes: { left: number }): readonly string[] {
  try {
    const { name, message, cause, errors } = Object(thrown);
    if (message === undefined && isRecord(thrown)) return [String(JSON.stringify(thrown))];
    const isAggregate = name === "AggregateError" || thrown instanceof AggregateError;
    // A connection that fails at several addresses has an `AggregateError` without a message.
    const isSilent = message === "" && errors?.[0] !== undefined;
    const inner: unknown[] = isSilent || isAggregate ? Array.from(errors ?? []) : [];
    const reasons = [...inner.slice(0, isSilent ? 1 : AGGREGATED_MAX), cause].flatMap((one) =>
      one !== undefined && causes.left-- > 0 ? messagesOf(one, causes) : [],
    );
    if (isSilent && reasons.length > 0) return reasons;
    const own = String(message === "" ? thrown : (message ?? thrown));
    return [own, ...detailsOf(thrown), ...reasons];
  } catch {
    return [textOf(thrown)];
  }
}

/** The errors of calls keep addresses and paths out of their messages, but a log needs them. */
function detailsOf(thrown: unknown): readonly string[] {
  return isOutage(thrown) ? [Object(thrown).detail ?? []].flat() : [];
}
