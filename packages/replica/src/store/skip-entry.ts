/**
 * The last entry of a restored log. It makes the counters of the machines skip the numbers that the
 * old cluster may have given out (recovery-5). `machine/skip.ts` applies it.
 */

import type { Entry } from "@holdfast/raft";
import type { Moment } from "../basics/machine.ts";
import { encodeServiceCommand } from "../wire/service-command.ts";

/** The entry that follows `last`, and raises all counters to `floor`. */
export function skipEntry(
  { index, term, time }: Moment,
  floor: number,
  unconfirmed: number,
): Entry {
  const data = encodeServiceCommand({ kind: "skip", floor, unconfirmed });
  return { index: index + 1, term, time, kind: "service", data };
}
