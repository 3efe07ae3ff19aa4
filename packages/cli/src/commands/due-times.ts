/** The due times of schedules, as the commands print and read them. */

import { shown } from "@holdfast/node";
import { UsageError } from "../program/cli-error.ts";
import { utc } from "./jobs.ts";

const MILLISECONDS = /^-?\d+(\.\d+)?$/;
/** A time without a zone would depend on the machine on which the command runs. */
const ISO_TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d{1,3})?)?(Z|[+-]\d\d:\d\d)$/;

/** A due time names a run, so this text is exact, and `dueAtIn` reads it back. */
export function dueText(dueAt: number): string {
  const text = String(new Date(dueAt).toJSON()).replace(".000Z", "Z");
  return ISO_TIME.test(text) && Date.parse(text) === dueAt ? text : String(dueAt);
}

/** Throws `UsageError`, which names the operand or flag `source`. */
export function dueAtIn(time: string, source = "TIME"): number {
  const [, day] = ISO_TIME.exec(time) ?? [];
  // JavaScript would take February 30 for a day in March.
  const isDate = day !== undefined && utc(Date.parse(day)).startsWith(day);
  const dueAt = isDate ? Date.parse(time) : Number(MILLISECONDS.exec(time)?.[0]);
  if (!Number.isNaN(new Date(dueAt).getTime())) return dueAt;
  const expected = "a due time as holdfast jobs history prints it, such as 2030-01-08T03:00:00Z";
  throw new UsageError(`${source} must be ${expected}, got ${shown(time)}`);
}
