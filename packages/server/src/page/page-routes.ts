/** The routes of the page server: files, live stream, controls, and the key-value API. */

import type { Operation } from "@holdfast/kv";
import { EVENT_STREAM } from "../http/event-stream.ts";
import { JOB_PATHS } from "../http/job-actions.ts";
import { readWrite } from "../http/keys-request.ts";
import { DISMISS_ALL_PATH, FAILURES_PATH, RETRY_ALL_PATH } from "../http/retry-all.ts";
import { getRoute, type Route, type Routes } from "../http/routes.ts";
import { RpcError } from "../service/rpc-error.ts";
import { type ClusterClient, isRead, type KvPath } from "./cluster-client.ts";
import { type ClusterControls, SERVER_ACTIONS } from "./cluster-controls.ts";
import type { LivePage } from "./live-page.ts";
import { PAGE_POLICY, pageFile } from "./page-files.ts";
import { machineOf, storeOf } from "./store-view.ts";
import { TEST_PREFIX, type WriteTest } from "./write-test.ts";

/** Longer than the time limit of the servers, whose errors say more. */
const KV_TIMEOUT_MS = 8000;
/** A read can be sent to another server soon. */
const READ_TIMEOUT_MS = 2000;

/** For a server of the page alone. It passes requests for keys on. */
export function pageRoutes(page: LivePage, controls: ClusterControls | undefined): Routes {
  const { servers, client, test } = page;
  const routes = new Map<string, Route>([
    storeRoute("/store", () => page),
    ["/history", forward(client, "/history")],
    ["/keys", forward(client, "/keys")],
    ["/schedules", forward(client, "/schedules")],
    [FAILURES_PATH, forward(client, FAILURES_PATH)],
    [DISMISS_ALL_PATH, forward(client, DISMISS_ALL_PATH)],
    [RETRY_ALL_PATH, forward(client, RETRY_ALL_PATH)],
    ["/v3/kv/range", forward(client, "/v3/kv/range")],
    ["/v3/kv/put", forward(client, "/v3/kv/put", test !== undefined)],
    ["/v3/kv/deleterange", forward(client, "/v3/kv/deleterange", test !== undefined)],
    ["/v3/kv/txn", forward(client, "/v3/kv/txn", test !== undefined)],
    ...JOB_PATHS.map((path): [string, Route] => [path, forward(client, path)]),
    ...(controls && test ? controlRoutes(servers.ids(), controls, test) : []),
  ]);
  return withPage(routes, () => page);
}

/** Adds the page to routes that have those for keys. Calls `page` only when a browser asks. */
export function withPage(routes: Routes, page: () => LivePage): Routes {
  const own = liveRoutes(page);
  return { get: (path) => routes.get(path) ?? own.get(path) ?? fileRoute(path) };
}

export function liveRoutes(page: () => LivePage): ReadonlyMap<string, Route> {
  return new Map([
    getRoute("/live", ({ headers }, { signal }) => ({
      ...EVENT_STREAM,
      chunks: page().live.textFor(headers["last-event-id"]?.toString(), signal),
    })),
    storeRoute("/live/store", page),
    getRoute("/live/machine", async () => ({ status: 200, body: await machineOf(page().servers) })),
  ]);
}

function storeRoute(path: string, page: () => LivePage): [string, Route] {
  return getRoute(path, async () => ({ status: 200, body: await storeOf(page().servers) }));
}

function fileRoute(path: string): Route | undefined {
  const file = pageFile(path);
  if (file === undefined) return path === "/" ? { method: "GET", handle: noPage } : undefined;
  const headers = {
    "content-type": file.type,
    "content-security-policy": PAGE_POLICY,
    // The address may have a token. With `no-referrer`, some browsers would hide the origin too.
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "cache-control": "no-cache",
  };
  return { method: "GET", handle: () => ({ status: 200, headers, chunks: [file.body] }) };
}

function noPage(): never {
  const remedy = "bundle the installed package holdfast, not a checkout";
  throw new RpcError("not-found", `the files of the live page are missing: ${remedy}`);
}

/** Passes a request on to a server. */
function forward(client: ClusterClient, path: KvPath, protectsTest = false): Route {
  const timeoutMs = isRead(path) ? READ_TIMEOUT_MS : KV_TIMEOUT_MS;
  return {
    method: "POST",
    handle: async (body, call) => {
      if (protectsTest) rejectTestKey(readWrite(path, body));
      const over = new AbortController();
      call.signal.addEventListener("abort", () => over.abort());
      if (call.signal.aborted) over.abort();
      const response = await client.send(path, body, { timeoutMs, signal: over.signal });
      return {
        status: response.status,
        headers: { "content-type": "application/json" },
        chunks: response.body ?? [],
        isEndless: path === RETRY_ALL_PATH && response.ok,
      };
    },
  };
}

/**
 * Otherwise the test would report a key that a person has deleted as lost, even if that happened
 * while it was stopped.
 */
function rejectTestKey(operation: Operation): void {
  if (operation.kind === "txn") {
    const { success = [], failure = [] } = operation;
    for (const inner of [...success, ...failure]) rejectTestKey(inner);
  }
  if (operation.kind !== "put" && operation.kind !== "delete-range") return;
  if (!Buffer.from(operation.key).toString().startsWith(TEST_PREFIX)) return;
  throw new RpcError(
    "invalid-argument",
    `keys that begin with ${TEST_PREFIX} are for the write test`,
  );
}

function controlRoutes(
  ids: readonly number[],
  controls: ClusterControls,
  test: WriteTest,
): [string, Route][] {
  const servers = ids.flatMap((id) =>
    SERVER_ACTIONS.map((action): [string, Route] => [
      `/servers/${id}/${action}`,
      control(() => controls.control(id, action)),
    ]),
  );
  return [
    ...servers,
    ["/test/start", control(() => void test.start())],
    ["/test/stop", control(() => void test.stop())],
  ];
}

/** `act` returns why it isn't possible now, if so. */
function control(act: () => string | undefined): Route {
  return {
    method: "POST",
    handle: (_body, _call, { headers: { origin } }) => {
      // Browsers always send it with a POST. If present, it has been checked.
      if (origin === undefined) {
        throw new RpcError("permission-denied", "only the page itself may control the cluster");
      }
      const obstacle = act();
      if (typeof obstacle === "string") {
        throw new RpcError("unavailable", obstacle, { httpStatus: 409 });
      }
      return { status: 204, headers: {}, chunks: [] };
    },
  };
}
