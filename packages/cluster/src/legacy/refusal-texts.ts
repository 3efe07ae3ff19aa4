/**
 * Members up to version 0.3 send no reason when they refuse an operator's call. This reads it from
 * their messages, which can't change any more.
 */

/** The first match counts: an unknown outcome quotes another refusal. */
const TEXTS: readonly (readonly [RegExp, reason: string])[] = [
  [/^The outcome is unknown: /, "outcome-unknown"],
  [/^Unknown request/, "unknown-call"],
  [/has no node/, "not-found"],
  [/is a member already/, "id-in-use"],
  [/has the address/, "address-in-use"],
  [/is not a learner/, "not-learner"],
  [/has not caught up/, "not-caught-up"],
  [/is the only voter/, "too-few-voters"],
  [/can't be reached|No such voter/, "unreachable"],
  [/changed: there is no leader/, "no-leader"],
];

export function reasonInText(message: string): string | undefined {
  return TEXTS.find(([pattern]) => pattern.test(message))?.[1];
}
