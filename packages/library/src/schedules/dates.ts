/** Dates for the user's rule and task, and for messages. Nothing here reads a clock. */

// biome-ignore-all lint/style/noRestrictedGlobals: the time is an argument

export type CalendarDate = Date;

export function dateOf(ms: number): Date {
  return new Date(ms);
}

/** In ISO 8601, or as a number if no date has this time. */
export function utc(ms: number): string {
  return dateOf(ms).toJSON() ?? String(ms);
}
