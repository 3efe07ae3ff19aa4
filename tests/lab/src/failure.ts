/** The errors of the suite. */

/** A check of a scenario failed. The message says what was seen. */
export class CourseFailure extends Error {
  readonly code = "LAB_FAILED";

  constructor(message: string) {
    super(message);
    this.name = "CourseFailure";
  }
}

/** The options are invalid. Nothing was run. */
export class UsageError extends Error {
  readonly code = "LAB_USAGE";

  constructor(message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.name = "UsageError";
  }
}
