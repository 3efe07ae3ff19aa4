/** The routes that aren't etcd's: what a member says about itself. */

import type { Caller } from "@holdfast/kv";
import { RANGE_REQUEST } from "@holdfast/kv/internal";
import type { KvService } from "../service/kv-service.ts";
import { storeError } from "../service/rpc-error.ts";
import { allMetrics } from "./metrics.ts";
import { readJson } from "./request-json.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";

export async function statusOf(service: KvService): Promise<ApiResponse> {
  return { status: 200, body: await service.inspector.status() };
}

export async function storePageOf(service: KvService): Promise<ApiResponse> {
  return { status: 200, body: await service.inspector.store() };
}

/** The last changes of a key. Throws `RpcError`. */
export function historyOf(
  { inspector, store }: KvService,
  body: string,
  caller?: Caller,
): ApiResponse {
  const { key } = readJson(RANGE_REQUEST, body);
  const error = store.local.auth.whyNoAccess(caller, "read", { key });
  if (error !== undefined) throw storeError(error);
  return { status: 200, body: inspector.history(key) };
}

/** In the text format of Prometheus. */
export function metricsOf(service: KvService): StreamedResponse {
  const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
  return { status: 200, headers, chunks: [allMetrics(service)] };
}
