/** Runs one command. Whatever it does, that ends in an answer (application-1). */

import { isRefused } from "../errors.ts";
import { withAmbient } from "./ambient.ts";
import { encodeFailure, encodeRefusal, encodeResult } from "./answer-bytes.ts";
import { UndoJournal } from "./atomic/undo-journal.ts";
import type { BuiltIns } from "./built-ins.ts";
import type { Call } from "./call-bytes.ts";
import { commitTimers, contextOf, type Occasion } from "./command-context.ts";
import type { GuardedState } from "./guarded-state.ts";
import { isPromise } from "./is-promise.ts";

/**
 * An error may contain the name of a class, which each build of a program minifies differently. So
 * such an answer is opaque: members compare only that there was an error (application-10).
 */
export type Outcome =
  | { readonly kind: "done" | "refused"; readonly answer: Uint8Array; readonly isOpaque: boolean }
  | { readonly kind: "failed"; readonly answer: Uint8Array; readonly thrown: unknown };

type Command = (...all: unknown[]) => unknown;

const POLLUTED =
  "It wrote to Object.prototype or another built-in: keep names from inputs in a Map";

/** In an atomic version, a command that throws or refuses is undone (application-24). */
export function runCommand(
  command: Command,
  { value, version, orders }: GuardedState,
  call: Call,
  at: Occasion,
  builtIns: BuiltIns,
): Outcome {
  const run = (state: object): unknown =>
    withAmbient(at, () => command(state, call.input, contextOf(at)));
  const isAtomic = at.agreed?.isAtomic === true && version.isPlain;
  const journal = isAtomic ? new UndoJournal(orders) : undefined;
  const outcome = outcomeOf(
    () => (journal ? journal.run(value, run) : run(value)),
    call,
    at,
    builtIns,
  );
  const isDone = outcome.kind === "done";
  journal?.end(isDone);
  commitTimers(at, isDone);
  return outcome;
}

function outcomeOf(run: () => unknown, call: Call, at: Occasion, builtIns: BuiltIns): Outcome {
  const hasOpaqueErrors = at.agreed?.format !== undefined;
  try {
    let result: unknown;
    builtIns.note();
    try {
      result = run();
    } finally {
      end(at, builtIns);
    }
    if (isPromise(result)) throw new TypeError("It returned a promise: wait before you call it");
    const { answer, isError } = encodeResult(result);
    return { kind: "done", answer, isOpaque: isError && hasOpaqueErrors };
  } catch (thrown) {
    return refused(thrown, hasOpaqueErrors) ?? failed(call, thrown);
  }
}

function end(at: Occasion, builtIns: BuiltIns): void {
  at.isRunning = false;
  if (builtIns.restore()) throw new TypeError(POLLUTED);
}

function refused(thrown: unknown, isOpaque: boolean): Outcome | undefined {
  try {
    return isRefused(thrown)
      ? { kind: "refused", answer: encodeRefusal(thrown), isOpaque }
      : undefined;
  } catch {
    // A getter of it has thrown.
    return undefined;
  }
}

function failed({ name }: Call, thrown: unknown): Outcome {
  return { kind: "failed", answer: encodeFailure(name, thrown), thrown };
}
