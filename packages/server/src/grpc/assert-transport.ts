/**
 * Assertions of gRPC's framing and of the HTTP/2 engine. Their state belongs to one connection, and
 * anyone can reach them without credentials. So a bug here ends only that call or connection, with
 * an internal error, and doesn't stop the member as other assertions do.
 */

import process from "node:process";

/** Warns where it fails, because whoever catches the error only tells the client. */
export function assertTransport(condition: boolean, message: string): asserts condition {
  if (condition) return;
  const error = new Error(`Bug in Holdfast: ${message}`);
  process.emitWarning(error.message, { code: "RAFT_INVARIANT", detail: error.stack });
  throw error;
}
