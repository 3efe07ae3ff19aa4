/**
 * A cluster that begins with an old state doesn't know which numbers were given out since. One
 * entry makes the counters of its machines skip them (recovery-5).
 */

import type { Entry } from "@holdfast/raft";
import { decodeServiceCommand, encodeServiceCommand } from "../sessions/service-command.ts";
import type { Moment } from "./machine.ts";

/** A counter that has passed the floor, because some clock was wrong, is raised by this much. */
const FALLBACK_STEP = 1e12;

/** A state machine that gives out numbers which must never go back. */
export interface SkippingMachine {
  /**
   * Sets each counter to `raise(counter)`, which is higher. The old cluster may have committed
   * others in place of the last `unconfirmed` entries (recovery-6).
   */
  skip?(raise: (counter: number) => number, at: Moment, unconfirmed: number): void;
}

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
export function applySkip(machine: SkippingMachine, entry: Entry): void {
  const command = entry.kind === "service" ? decodeServiceCommand(entry.data) : undefined;
  if (command?.kind !== "skip") return;
  const { floor, unconfirmed } = command;
  machine.skip?.(
    (counter) => (counter < floor ? floor : counter + FALLBACK_STEP),
    entry,
    unconfirmed,
  );
}
