/**
 * Keeps what only operators may see out of the messages of errors. Web frameworks send the message
 * of an error with a `statusCode` to their client. So such a message has only words of this library
 * and of the call. Text from elsewhere may have paths, addresses or process ids: the trouble of a
 * member, the error that has stopped it, and what the network reports. That text is the `detail`.
 */

export interface DetailOptions {
  readonly cause?: unknown;
  /** Default: the detail of the cause. */
  readonly detail?: string | undefined;
}

/**
 * Gives the error its `detail`, if there is one. Loggers and `console.error` print that field, but
 * `JSON.stringify` leaves it out, because a route may send the whole error.
 */
export function keepDetail(error: Error, options?: DetailOptions, otherwise?: string): void {
  const detail = options?.detail ?? detailOf(options?.cause) ?? otherwise;
  if (detail === undefined) return;
  const toJSON = (): object => ({ ...error, detail: undefined });
  Object.defineProperty(Object.assign(error, { detail }), "toJSON", { value: toJSON });
}

/** The message of an error with its detail, for logs and operators. */
export function withDetail(error: Error): string {
  const detail = detailOf(error);
  return detail === undefined ? error.message : `${error.message}: ${detail}`;
}

function detailOf(error: unknown): string | undefined {
  const { detail } = Object(error);
  return typeof detail === "string" ? detail : undefined;
}
