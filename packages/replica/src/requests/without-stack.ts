/** Errors for calls that are shed by the thousand under overload. */

/**
 * Creates an error without a stack trace. Capturing one costs more than a whole call, so a flood of
 * calls would leave no CPU time for those that can be served.
 */
export function withoutStack<E extends Error>(create: () => E): E {
  const limit: unknown = Reflect.get(Error, "stackTraceLimit");
  // Unlike an assignment, this doesn't throw if the program has frozen the built-in objects.
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return create();
  } finally {
    Reflect.set(Error, "stackTraceLimit", limit);
  }
}
