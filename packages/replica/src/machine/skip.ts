/**
 * A cluster that begins with an old state doesn't know which numbers were given out since. One
 * entry makes the counters of its machines skip them (recovery-5).
 */

import type { Entry } from "@holdfast/raft";
import { decodeServiceCommand } from "../wire/service-command.ts";
import type { MachineHooks } from "./machine-hooks.ts";

/** A counter that has passed the floor, because some clock was wrong, is raised by this much. */
const FALLBACK_STEP = 1e12;

/** Does nothing unless this is an entry that `skipEntry` has made. */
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
