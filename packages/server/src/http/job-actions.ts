/**
 * What the live page does with a schedule, as requests with the body `{ "name": ... }`. A retry or
 * a dismissal may also have `dueAt`. The requests about many schedules are in `retry-all.ts`.
 */

import {
  type CallOptions,
  cancelRun,
  noSuchSchedule,
  Refused,
  readHistory,
  readRecord,
  requestDismissal,
  requestRetry,
  requestRun,
  type StorePort,
  setPaused,
  shown,
  shownRuns,
} from "@holdfast/library";
import { RpcError } from "../service/rpc-error.ts";

export const JOB_PATHS = [
  "/jobs/run",
  "/jobs/cancel",
  "/jobs/history",
  "/jobs/retry",
  "/jobs/dismiss",
  "/jobs/pause",
  "/jobs/resume",
] as const;
export type JobPath = (typeof JOB_PATHS)[number];

interface JobRequest {
  readonly name: string;
  readonly dueAt: unknown;
}

/** Without a leader, the refusal must come before a page server gives up on this member. */
const HISTORY_MS = 1500;

export function isJobPath(path: string): path is JobPath {
  return JOB_PATHS.some((one) => one === path);
}

/** The caller must be allowed to act as root. Rejects with `RpcError`, or like the store. */
export async function actOnJob(
  store: StorePort,
  path: JobPath,
  body: string,
  limits: CallOptions,
): Promise<object> {
  try {
    return await act(store, path, requestIn(body), limits);
  } catch (cause) {
    // The schedule doesn't exist, or it has no such failed run.
    throw cause instanceof Refused ? new RpcError("not-found", cause.message, { cause }) : cause;
  }
}

async function act(
  store: StorePort,
  path: JobPath,
  { name, dueAt }: JobRequest,
  limits: CallOptions,
): Promise<object> {
  const platform = { store, date: Date.now };
  switch (path) {
    case "/jobs/run":
      if (await requestRun(platform, name, limits)) return {};
      throw new RpcError("not-found", `there is no schedule ${shown(name)}`);
    case "/jobs/cancel":
      if (await cancelRun(platform, name, limits)) return {};
      throw new RpcError("not-found", `there is no run of the schedule ${shown(name)}`);
    case "/jobs/history": {
      const history = await readHistory(store, name, { timeoutMs: HISTORY_MS, ...limits });
      if (history.record === undefined) throw noSuchSchedule(name);
      return { runs: shownRuns(history) };
    }
    case "/jobs/retry":
      return { dueAt: await requestRetry(platform, name, dueAtIn(dueAt), limits) };
    case "/jobs/dismiss":
      return { dueTimes: await requestDismissal(platform, name, dueAtIn(dueAt), limits) };
    case "/jobs/pause": {
      await setPaused(platform, name, true, limits);
      // The pause has been stored, so a failed read must not turn the answer into a refusal.
      const stored = await readRecord(store, name, limits).catch(() => undefined);
      return stored?.record?.run === undefined ? {} : { hasRun: true };
    }
    case "/jobs/resume":
      await setPaused(platform, name, false, limits);
      return {};
  }
}

function requestIn(body: string): JobRequest {
  try {
    const { name, dueAt } = JSON.parse(body);
    // Half of a surrogate pair has no encoding, so it would stand for another name.
    if (typeof name === "string" && !/\p{Surrogate}/u.test(name)) return { name, dueAt };
  } catch {
    // The error below says what is expected.
  }
  throw new RpcError("invalid-argument", 'the body must name a schedule: { "name": "report" }');
}

function dueAtIn(given: unknown): number | undefined {
  if (given === undefined || (typeof given === "number" && Number.isFinite(given))) return given;
  throw new RpcError("invalid-argument", `dueAt must be in ms since 1970, got ${shown(given)}`);
}
