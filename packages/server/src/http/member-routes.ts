/** The routes that are not methods of etcd's API: what a member says about itself. */

import type { Caller } from "@holdfast/kv";
import { RANGE_REQUEST } from "@holdfast/kv";
import type { KvService } from "../service/kv-service.ts";
import { rpcError, storeError } from "../service/rpc-error.ts";
import { eventStream } from "./event-stream.ts";
import { healthRoutes } from "./health-routes.ts";
import { actOnJob, JOB_PATHS } from "./job-actions.ts";
import { readKeysRequest } from "./keys-request.ts";
import { readScheduleQuery } from "./page-request.ts";
import { readJson } from "./request-json.ts";
import type { ApiResponse } from "./response-writer.ts";
import {
  backlogFor,
  DISMISS_ALL_PATH,
  dismissBacklog,
  FAILURES_PATH,
  RETRY_ALL_PATH,
  retryLines,
} from "./retry-all.ts";
import { getRoute, type Route } from "./routes.ts";

const PROMETHEUS = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
const JSON_LINES = { "content-type": "application/x-ndjson" };

export function memberRoutes(service: KvService, metrics: () => string): [string, Route][] {
  const { inspector, node } = service;
  return [
    ...healthRoutes(service),
    getRoute("/metrics", () => ({
      status: 200,
      headers: PROMETHEUS,
      chunks: [metrics()],
    })),
    getRoute("/status", async () => ({ status: 200, body: await inspector.status() })),
    getRoute("/store", async () => ({ status: 200, body: await inspector.store() })),
    getRoute("/machine", () => ({ status: 200, body: inspector.machine() })),
    [
      "/keys",
      {
        method: "POST",
        async handle(body) {
          const { key, rangeEnd, hidesLocks } = readKeysRequest(body);
          return { status: 200, body: await inspector.keys(key, rangeEnd, hidesLocks) };
        },
      },
    ],
    ...jobRoutes(service),
    getRoute("/events", ({ headers }, { signal }) =>
      eventStream(node.eventLog, headers["last-event-id"]?.toString(), signal),
    ),
    [
      "/history",
      {
        method: "POST",
        access: "user",
        handle: (body, { caller }) => historyOf(service, body, caller),
      },
    ],
  ];
}

function jobRoutes(service: KvService): [string, Route][] {
  const post = (path: string, handle: Route["handle"]): [string, Route] => [
    path,
    { method: "POST", handle },
  ];
  return [
    ...JOB_PATHS.map((path) =>
      post(path, async (body, { signal }) => ({
        status: 200,
        body: await actOnJob(service.store, path, body, { signal }).catch((cause: unknown) =>
          Promise.reject(rpcError(cause)),
        ),
      })),
    ),
    post("/schedules", async (body) => ({
      status: 200,
      body: await service.inspector.scheduleList(readScheduleQuery(body)),
    })),
    post(FAILURES_PATH, async (body, { signal }) => ({
      status: 200,
      body: (await backlogFor(service.store, body, { signal })).summary,
    })),
    post(DISMISS_ALL_PATH, async (body, { signal }) => ({
      status: 200,
      body: await dismissBacklog(service.store, body, { signal }),
    })),
    post(RETRY_ALL_PATH, async (body, { signal }) => {
      const backlog = await backlogFor(service.store, body, { signal });
      const chunks = retryLines(service.store, backlog, { signal });
      return { status: 200, headers: JSON_LINES, chunks, isEndless: true };
    }),
  ];
}

/** The last changes of a key. Rejects with `RpcError`. */
async function historyOf(
  { inspector, store }: KvService,
  body: string,
  caller?: Caller,
): Promise<ApiResponse> {
  const { key } = readJson(RANGE_REQUEST, body);
  const error = store.local.auth.whyNoAccess(caller, "read", { key });
  if (error !== undefined) throw storeError(error);
  return { status: 200, body: await inspector.history(key) };
}
