/** For tests that provoke errors by the thousand: capturing their stacks takes most of the time. */

/** Errors that `run` creates have no stack. */
export function withoutStacks<T>(run: () => T): T {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return run();
  } finally {
    Error.stackTraceLimit = limit;
  }
}
