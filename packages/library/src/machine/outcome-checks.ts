/**
 * Looks at the outcome of each command for mistakes in the user's code. A member reports a command
 * that throws, or leaves a state that can't be stored. A checked machine is for tests, so it throws
 * instead. Unless it is atomic, it also finds a command that changes the state before it refuses.
 */

import { shown } from "../known-options.ts";
import { areEqual } from "../values/value-bytes.ts";
import { decodeList } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import type { ApplicationMachineOptions } from "./application-options.ts";
import type { Occasion } from "./command-context.ts";
import type { GuardedState } from "./guarded-state.ts";
import { unstorable } from "./machine-events.ts";
import type { Outcome, Run } from "./run-command.ts";
import type { Timers } from "./timers.ts";

/**
 * The log leaves out the repetitions of a subject, so it names this many refused timers a minute.
 */
const LINES_MAX = 20;

/** Reports the mistakes that a member can find cheaply. */
export class OutcomeReporter {
  readonly #options: ApplicationMachineOptions;
  /** The commands after which this process has looked whether the state can be stored. */
  readonly #tried = new Set<string>();
  #refusals = 0;

  constructor(options: ApplicationMachineOptions) {
    this.#options = options;
  }

  /** Call it after each command. Throws if the machine has `onThrow: "stop"`. */
  report({ name, state, at }: Run, outcome: Outcome): void {
    const { observe } = this.#options;
    if (outcome.kind === "failed") {
      const { thrown } = outcome;
      // An input can decide whether a value fits, and no input may stop a cluster.
      const stops = state.version.declared.onThrow === "stop" && !outcome.isOfValue;
      if (stops && this.#options.isProvisional?.() !== true) throw failure(name, thrown);
      const text = `${ran(name, at)}, which threw: ${textOf(thrown)}`;
      observe?.({ kind: "command-failed", subject: name, text, thrown });
    } else if (outcome.kind === "refused" && at.timerKey !== undefined) {
      const text = `${ran(name, at)}, which refused: ${decodeList(outcome.answer)?.[0]}`;
      observe?.({ kind: "timer-refused", subject: String(this.#refusals++ % LINES_MAX), text });
    } else if (!this.#tried.has(name)) {
      this.#tried.add(name);
      const flaw = state.flaw();
      if (flaw !== undefined) observe?.(unstorable(flaw.message));
    }
  }
}

/**
 * Call it before a command of a checked machine, as it encodes the whole state for a comparison.
 * An atomic command needs none: it may change the state before it refuses, and it fails by itself
 * if it leaves a value that can't be stored. The returned function takes the command's outcome, and
 * throws at any mistake.
 */
export function beginCheck(
  name: string,
  state: GuardedState,
  timers: Timers,
): (outcome: Outcome) => void {
  // A checked machine runs as in a new cluster, where each version is atomic if it wants to be.
  const isAtomic = state.version.wantsAtomic;
  const before = isAtomic ? undefined : state.bytes(Number.POSITIVE_INFINITY);
  const { digest } = timers;
  const isUnchanged = (): boolean =>
    digest === timers.digest &&
    (before === undefined || areEqual(before, state.bytes(before.length)));
  return (outcome) => {
    const flaw = isAtomic ? undefined : state.flaw();
    if (flaw !== undefined) throw failure(name, flaw);
    if (outcome.kind === "done") return;
    if (!isAtomic && !isUnchanged()) {
      const how = outcome.kind === "failed" ? `threw (${textOf(outcome.thrown)})` : "refused";
      throw new Error(
        `Command ${shown(name)} ${how}, but had changed the state: check first, then change`,
      );
    }
    if (outcome.kind === "failed") throw failure(name, outcome.thrown);
  };
}

function ran(name: string, { timerKey, moment }: Occasion): string {
  const timer = timerKey === undefined ? "" : ` for the timer ${shown(timerKey)}`;
  return `ran command ${shown(name)}${timer} (entry ${moment.index})`;
}

/** The error that stops the machine. Its message gives no advice, which the replica adds. */
function failure(name: string, cause: unknown): Error {
  return new Error(`Command ${shown(name)}: ${textOf(cause)}`, { cause });
}
