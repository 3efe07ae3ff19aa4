/** Codes of operating system errors. */

/** For example `ENOENT`; empty if the error has no code. */
export function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
