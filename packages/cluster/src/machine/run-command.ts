/** Runs one command. Whatever it does, that ends in an answer (application-1). */

import { isRefused } from "../errors.ts";
import { encodeFailure, encodeRefusal, encodeResult } from "./answer-bytes.ts";
import type { Call } from "./call-bytes.ts";
import { contextOf, type Occasion } from "./command-context.ts";
import { isPromise } from "./is-promise.ts";

export type Outcome =
  | { readonly kind: "done" | "refused"; readonly answer: Uint8Array }
  | { readonly kind: "failed"; readonly answer: Uint8Array; readonly thrown: unknown };

type Command = (...all: unknown[]) => unknown;

const NONE: readonly string[] = [];

export function runCommand(command: Command, state: object, call: Call, at: Occasion): Outcome {
  const before = inheritedNames();
  const outcome = outcomeOf(command, state, call, at);
  at.isRunning = false;
  const added = inheritedNames();
  if (added.length <= before.length) return outcome;
  // As `users[name].euros = 5` does if the name is `__proto__`. No snapshot would have it.
  for (const name of added)
    if (!before.includes(name)) Reflect.deleteProperty(Object.prototype, name);
  return failed(
    call,
    new TypeError("It wrote to Object.prototype: keep names from inputs in a Map"),
  );
}

function outcomeOf(command: Command, state: object, call: Call, at: Occasion): Outcome {
  try {
    const result = command(state, call.input, contextOf(at));
    if (isPromise(result)) throw new TypeError("It returned a promise: wait before you call it");
    return { kind: "done", answer: encodeResult(result) };
  } catch (thrown) {
    return refused(thrown) ?? failed(call, thrown);
  }
}

function refused(thrown: unknown): Outcome | undefined {
  try {
    return isRefused(thrown) ? { kind: "refused", answer: encodeRefusal(thrown) } : undefined;
  } catch {
    // A getter of it has thrown.
    return undefined;
  }
}

function failed({ name }: Call, thrown: unknown): Outcome {
  return { kind: "failed", answer: encodeFailure(name, thrown), thrown };
}

/** The enumerable properties that every object inherits. Normally there are none. */
function inheritedNames(): readonly string[] {
  for (const _name in Object.prototype) return Object.keys(Object.prototype);
  return NONE;
}
