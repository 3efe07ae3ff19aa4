/** Runs one command. Whatever it does, that ends in an answer (application-1). */

import { isRefused } from "../errors.ts";
import { encodeFailure, encodeRefusal, encodeResult } from "./answer-bytes.ts";
import type { BuiltIns } from "./built-ins.ts";
import type { Call } from "./call-bytes.ts";
import { contextOf, type Occasion } from "./command-context.ts";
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

export function runCommand(
  command: Command,
  state: object,
  call: Call,
  at: Occasion,
  builtIns: BuiltIns,
): Outcome {
  const hasOpaqueErrors = at.agreed?.format !== undefined;
  try {
    let result: unknown;
    builtIns.note();
    try {
      result = command(state, call.input, contextOf(at));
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
