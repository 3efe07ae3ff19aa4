/**
 * The requests of the live page's "Retry all" and "Dismiss all". The first counts the open
 * failures, so that the page can ask. The second dismisses them, or retries them for as long as its
 * caller stays and reports its progress.
 */

import {
  type Backlog,
  type CallOptions,
  dismissAll,
  type FailureSelection,
  findBacklog,
  Refused,
  retryAll,
  type StorePort,
} from "@holdfast/library";
import { systemClock } from "@holdfast/node";
import { RpcError, rpcError } from "../service/rpc-error.ts";
import { fieldsOf } from "./page-request.ts";

export const FAILURES_PATH = "/jobs/failures";
export const RETRY_ALL_PATH = "/jobs/retry-all";
export const DISMISS_ALL_PATH = "/jobs/dismiss-all";

/** The caller must be allowed to act as root. Rejects with `RpcError`. */
export async function backlogFor(
  store: StorePort,
  body: string,
  limits: CallOptions,
): Promise<Backlog> {
  const selection: FailureSelection = fieldsOf(body, {
    name: "string",
    search: "string",
    endedUntil: "number",
  });
  try {
    return await findBacklog(store, selection, limits);
  } catch (cause) {
    // The schedule doesn't exist, or there is no open failure.
    throw cause instanceof Refused
      ? new RpcError("not-found", cause.message, { cause })
      : rpcError(cause);
  }
}

/** Dismisses the failures that the body selects, and counts them. Rejects with `RpcError`. */
export async function dismissBacklog(
  store: StorePort,
  body: string,
  limits: CallOptions,
): Promise<{ readonly count: number }> {
  const backlog = await backlogFor(store, body, limits);
  try {
    return { count: await dismissAll({ store, date: Date.now }, backlog, limits) };
  } catch (cause) {
    throw rpcError(cause);
  }
}

/** A line of JSON for each `RetryProgress`. After an error, the last line has its `message`. */
export async function* retryLines(
  store: StorePort,
  backlog: Backlog,
  limits: CallOptions,
): AsyncGenerator<string> {
  const platform = { store, date: Date.now, clock: systemClock() };
  try {
    for await (const progress of retryAll(platform, backlog, limits))
      yield `${JSON.stringify(progress)}\n`;
  } catch (error) {
    yield `${JSON.stringify({ message: rpcError(error).message })}\n`;
  }
}
