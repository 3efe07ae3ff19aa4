/**
 * Gathers the refusals of several settings, so that one start reports all of them.
 *
 * A function that reads a setting throws if that setting is wrong. A check that depends on a wrong
 * setting thus throws the same error again, instead of a false one about a default. Errors with the
 * same message count once.
 */

import { CliError, UsageError } from "./cli-error.ts";

/** Several settings are refused. The message has a line for each. */
export class Refusals extends UsageError {
  readonly errors: readonly CliError[];

  constructor(errors: readonly CliError[]) {
    super(errors.map(({ message }) => message).join("\n"));
    this.errors = errors;
  }
}

/**
 * Calls all functions, even if some throw `CliError`, and returns their results. Throws those
 * errors as one. Any other error is thrown at once.
 */
export function readAll<T extends readonly unknown[]>(
  ...reads: { readonly [At in keyof T]: () => T[At] }
): T {
  const errors: CliError[] = [];
  const results: readonly unknown[] = reads.map((read) => attempt(read, errors));
  if (errors.length > 0) throw refusalOf(errors);
  return results as T;
}

/** Like {@link readAll}, with one function for all items. */
export function readEach<Item, T>(items: readonly Item[], read: (item: Item) => T): readonly T[] {
  return readAll<T[]>(...items.map((item) => () => read(item)));
}

/** Returns the result of `read`. If that throws `CliError`, adds the error to `errors` instead. */
export function attempt<T>(read: () => T, errors: CliError[]): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    errors.push(error);
    return undefined;
  }
}

/** Combines one or more errors. A single error stays as it is, and several become `Refusals`. */
export function refusalOf(errors: readonly CliError[]): CliError {
  const all = errors.flatMap((one) => (one instanceof Refusals ? one.errors : [one]));
  const distinct = [...new Map(all.map((one) => [one.message, one])).values()];
  const [first] = distinct;
  return first !== undefined && distinct.length === 1 ? first : new Refusals(distinct);
}
