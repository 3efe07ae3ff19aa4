/**
 * A cluster that begins with an old state doesn't know which numbers were given out since. One
 * entry makes the counters of its machines skip them (recovery-5).
 */

import type { Entry } from "@holdfast/raft";
import { decodeServiceCommand, encodeServiceCommand } from "../sessions/service-command.ts";
import type { Moment } from "./machine.ts";
import type { MachineHooks } from "./machine-hooks.ts";

/** A counter that has passed the floor, because some clock was wrong, is raised by this much. */
const FALLBACK_STEP = 1e12;

/** The entry that follows `last`, and raises all counters to `floor`. */
export function skipEntry(
  { index, term, time }: Moment,
  floor: number,
  unconfirmed: number,
): Entry {
  const data = encodeServiceCommand({ kind: "skip", floor, unconfirmed });
  return { index: index + 1, term, time, kind: "service", data };
}

/** Does nothing unless this is a {@link skipEntry}. */
export function applySkip(machine: MachineHooks, entry: Entry): void {
  const command = entry.kind === "service" ? decodeServiceCommand(entry.data) : undefined;
  if (command?.kind !== "skip") return;
  const { floor, unconfirmed } = command;
  machine.skip?.(
    (counter) => (counter < floor ? floor : counter + FALLBACK_STEP),
    entry,
    unconfirmed,
  );
}
