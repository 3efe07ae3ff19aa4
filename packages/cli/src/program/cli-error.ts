/** Errors of the commands: a one-line message for people and an exit code for scripts. */

import { NotDone, oneLine, Unknown } from "@holdfast/node";

/** Exit code if the command failed. */
export const EXIT_FAILED = 1;
/** Exit code if the command line is invalid. */
export const EXIT_USAGE = 2;
/** Exit code if the cluster has answered, and doesn't have the key. */
export const EXIT_NOT_FOUND = 3;

/** The command failed. The message says why; no stack trace is printed. */
export class CliError extends Error {
  readonly code: string = "CLI_FAILED";
  readonly exitCode: number = EXIT_FAILED;

  constructor(message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.name = "CliError";
  }
}

/**
 * The command line is invalid: an unknown command or flag, an invalid value, or a missing setting.
 */
export class UsageError extends CliError {
  override readonly code: string = "CLI_USAGE";
  override readonly exitCode: number = EXIT_USAGE;

  constructor(message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.name = "UsageError";
  }
}

/** Throws an expected failure of the library as a `CliError`, which is printed without a stack. */
export function failWith(cause: unknown): never {
  throw cause instanceof CliError ? cause : new CliError(lineOf(cause), { cause });
}

/** Message of any error with its detail, as a single line of plain text. */
export function lineOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const detail = error instanceof NotDone || error instanceof Unknown ? error.detail : undefined;
  const text = detail === undefined ? message : `${message}: ${detail}`;
  return oneLine(text.trim().replaceAll(/\s*\n\s*/g, "; "));
}

/** Makes a `UsageError` of what `read` throws for a setting. */
export function asUsage<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
