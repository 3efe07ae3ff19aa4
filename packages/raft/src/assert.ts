/** Assertions that stay on in production. A failure is a bug in Holdfast, never bad input. */

import { shareClasses } from "./copies.ts";

/** An invariant of Holdfast doesn't hold. The replica stops and leaves its disk alone. */
export class InvariantError extends Error {
  readonly code = "RAFT_INVARIANT";

  constructor(message: string) {
    super(message);
    this.name = "InvariantError";
  }
}

shareClasses({ InvariantError });

let listener: ((error: InvariantError) => void) | undefined;

/**
 * Throws {@link InvariantError} unless `condition` holds. `message` must be constant: building a
 * string on each call would cost more than the check.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) fail(message);
}

/**
 * Shows the simulator each failed assertion, also if the code around it catches the error.
 * `undefined` removes the listener.
 */
export function onFailedAssertion(next: ((error: InvariantError) => void) | undefined): void {
  listener = next;
}

/** Marks a branch that the types rule out. */
export function unreachable(value: never): never {
  return fail(`unreachable: ${JSON.stringify(value)}`);
}

function fail(message: string): never {
  const error = new InvariantError(message);
  listener?.(error);
  throw error;
}
