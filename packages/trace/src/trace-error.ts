/** The error for invalid traces. */

import { shareClasses } from "@holdfast/raft";

/**
 * Not a trace, or a trace of a later version. `line` (from 1) and `field` say where the problem is.
 * Use a release that supports the version, or record the trace again.
 */
export class TraceFormatError extends Error {
  readonly code = "TRACE_FORMAT";
  readonly line: number;
  /** Path of the field, such as `message.term`. Empty if the whole line is invalid. */
  readonly field: string;

  constructor(line: number, field: string, problem: string, options?: { readonly cause: unknown }) {
    super(`Line ${line} of the trace${field === "" ? "" : `, ${field}`}: ${problem}`, options);
    this.name = "TraceFormatError";
    this.line = line;
    this.field = field;
  }
}

shareClasses({ TraceFormatError });
