/** Recognizes what test runners put in the place of JavaScript's own errors and timers. */

/**
 * Like `instanceof Error`. Jest runs a test in a realm with an `Error` class of its own, to which
 * the errors of Node's modules don't belong.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/**
 * Whether a function such as `setTimeout` is a test runner's fake. The fakes of Jest, Vitest and
 * Sinon carry their clock, Jest's legacy fakes are mocks, and node:test binds private methods.
 */
export function isFakeTimer(timer: { readonly name: string }): boolean {
  return "clock" in timer || "_isMockFunction" in timer || timer.name.startsWith("bound #");
}
