/** The buttons of a schedule on the live page, as requests with the body `{ "name": ... }`. */

import {
  type CallOptions,
  cancelRun,
  requestRun,
  type StorePort,
  shown,
} from "@holdfast/cluster/internal";
import { RpcError } from "../service/rpc-error.ts";

export const JOB_PATHS = ["/jobs/run", "/jobs/cancel"] as const;
export type JobPath = (typeof JOB_PATHS)[number];

/** The caller must be allowed to act as root. Rejects with `RpcError`, or like the store. */
export async function actOnJob(
  store: StorePort,
  path: JobPath,
  body: string,
  limits: CallOptions,
): Promise<object> {
  const name = nameIn(body);
  const isDone =
    path === "/jobs/run"
      ? await requestRun(store, name, limits)
      : await cancelRun({ store, date: Date.now }, name, limits);
  if (isDone) return {};
  const missing = path === "/jobs/run" ? "schedule" : "run of the schedule";
  throw new RpcError("not-found", `there is no ${missing} ${shown(name)}`);
}

function nameIn(body: string): string {
  try {
    const { name } = JSON.parse(body);
    // Half of a surrogate pair has no encoding, so it would stand for another name.
    if (typeof name === "string" && !/\p{Surrogate}/u.test(name)) return name;
  } catch {
    // The error below says what is expected.
  }
  throw new RpcError("invalid-argument", 'the body must name a schedule: { "name": "report" }');
}
