/** Runs the commands of the timers that are due at an entry (application-13). */

import type { MachineVersionError, Moment } from "@holdfast/replica";
import { shown } from "../known-options.ts";
import type { ApplicationMachineOptions } from "./application-options.ts";
import { type Call, decodeCall } from "./call-bytes.ts";
import { lackedByTimer } from "./check-code.ts";
import { OWNING_FORMAT } from "./command-context.ts";
import { Retries } from "./failing-timers.ts";
import type { GuardedState } from "./guarded-state.ts";
import type { Agreed } from "./ledger.ts";
import type { Outcome } from "./run-command.ts";
import { firingDate, type Scheduled, type Timers } from "./timers.ts";

/** The fields of `ApplicationMachine` that its timers need. */
interface Timed {
  readonly agreed: Agreed | undefined;
  readonly current: GuardedState;
  readonly timers: Timers;
  readonly isAtomic: boolean;
  stoppedBy: MachineVersionError | undefined;
}

/** The entry at which timers fire. */
export interface Firing {
  readonly at: Moment;
  /** See `Timers`. */
  readonly offset: number | undefined;
  /** The date of the entry, if the log has dates. */
  readonly date: number | undefined;
  /** Runs the `nth` command at this entry. Returns only an answer if it must not run. */
  run(call: Call, timer: Scheduled, nth: number): Outcome | Uint8Array;
}

/** Yields after each timer. Throws if the code lacks a command, unless the machine may stop. */
export function* fireTimers(
  machine: Timed,
  firing: Firing,
  options: ApplicationMachineOptions,
): Generator<void, void> {
  const { agreed, timers } = machine;
  const { at, offset, date: now } = firing;
  const keepsFailed = machine.isAtomic && (agreed?.format ?? 0) >= OWNING_FORMAT;
  const retries = new Retries(timers, at.time);
  let nth = 0;
  for (const timer of timers.takeDue(at.time, offset)) {
    const call = retries.postpones(timer) ? undefined : decodeCall(timer.call);
    nth++;
    if (call !== undefined && mayRun(machine, timer, call.name, options)) {
      const date = Math.max(firingDate(call.date, now), timer.date ?? Number.NEGATIVE_INFINITY);
      const ending = firing.run({ ...call, date }, timer, nth);
      if (keepsFailed && "thrown" in ending) retries.failed(timer, ending.thrown);
    }
    if (machine.stoppedBy !== undefined) return;
    yield;
  }
}

/** False if a version has removed the command, and if this code alone may lack it. */
function mayRun(
  machine: Timed,
  timer: Scheduled,
  name: string,
  options: ApplicationMachineOptions,
): boolean {
  const { agreed, current } = machine;
  if (agreed?.commands.has(name) === false) {
    const why = `the machine has no command ${shown(name)} any more`;
    const text = `dropped the timer ${shown(timer.key)}, as ${why}: carry timers over in upgrade`;
    options.observe?.({ kind: "command-failed", subject: name, text });
    return false;
  }
  const { number, commands } = current.version;
  if (agreed?.version !== number || commands.has(name) || options.isProvisional?.()) return true;
  machine.stoppedBy = lackedByTimer(timer);
  if (options.onStop?.(machine.stoppedBy, name) !== true) throw machine.stoppedBy;
  return false;
}
