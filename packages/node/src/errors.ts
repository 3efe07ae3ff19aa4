/** The error for a mistake in the options. */

import { ConfigError, shareClasses } from "@holdfast/raft";

/**
 * An option is invalid. Nothing was opened. Fix the option.
 *
 * @example
 * ```ts
 * if (error instanceof NodeConfigError) console.error(`Correct the option ${error.field}`);
 * ```
 */
export class NodeConfigError extends Error {
  readonly code = "HOLDFAST_CONFIG";
  /** Path of the option, such as `timing.heartbeatMs`. */
  readonly field: string;

  constructor(field: string, message: string, options?: { readonly cause: unknown }) {
    super(`${field}: ${message}`, options);
    this.name = "NodeConfigError";
    this.field = field;
  }
}

shareClasses({ NodeConfigError });

/** The same mistake as an error of this package. `rename` says what its users call the field. */
export function nodeConfigError(
  error: unknown,
  rename = (field: string): string => field,
): unknown {
  if (!(error instanceof NodeConfigError || error instanceof ConfigError)) return error;
  const message = error.message.slice(error.field.length + 2);
  // As a cause, the error would only repeat the message.
  const { cause } = error;
  return new NodeConfigError(rename(error.field), message, cause ? { cause } : undefined);
}

/** Runs code of other packages, whose `ConfigError` is turned into `NodeConfigError`. */
export function inNodeTerms<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw nodeConfigError(error);
  }
}
