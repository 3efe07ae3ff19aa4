/** How a route handles its requests, and which one a request is for. */

import { posix } from "node:path";
import type { Access, Call } from "../rpc/call.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { HttpRequest } from "./http-messages.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";

export interface Route {
  readonly method: "GET" | "POST";
  /** On the port of a member. Default: `root`, but `anyone` for health and metrics. */
  readonly access?: Access;
  /** The signal of `call` fires when the response has been sent, or the client disconnects. */
  readonly handle: (
    body: string,
    call: Call,
    request: HttpRequest,
  ) => Promise<ApiResponse | StreamedResponse> | ApiResponse | StreamedResponse;
}

/** A route for GET, as an entry of a map. */
export function getRoute(
  path: string,
  answer: (request: HttpRequest, call: Call) => ReturnType<Route["handle"]>,
): [string, Route] {
  return [path, { method: "GET", handle: (_body, call, request) => answer(request, call) }];
}

/** Health and metrics, which are open to anyone, and all that a port for metrics serves. */
export function isForMonitors(path: string): boolean {
  return /^\/(health|metrics|version|(livez|readyz)(\/\w+)?)$/.test(path);
}

/** Whether the target of a request is in etcd's API. */
export function isForClients(url: string): boolean {
  return url.replace(SCHEME_AND_HOST, "").startsWith("/v3");
}

/** Routes by path. */
export type Routes = Pick<ReadonlyMap<string, Route>, "get">;

/** The start of a target in the form for proxies, which servers must accept (RFC 9112, 3.2.2). */
const SCHEME_AND_HOST = /^https?:\/\/[^/?]*/i;

/**
 * Finds the route for a request. Throws `RpcError`: 404 for an unknown path, 405 for a wrong
 * method.
 */
export function routeFor(routes: Routes, method: string, url: string): Route {
  // As in etcd, and load balancers probe with it. Without headers of CORS it allows pages nothing.
  if (method === "OPTIONS") return withoutBody(200, {});
  const queryAt = url.indexOf("?");
  const query = queryAt < 0 ? "" : url.slice(queryAt);
  const path = url.slice(0, url.length - query.length).replace(SCHEME_AND_HOST, "");
  const route = routes.get(path);
  if (route === undefined) {
    // As in etcd. A client whose base URL ends with a slash asks for `//version`.
    const clean = posix.normalize(path);
    if (routes.get(clean) !== undefined) {
      // HTTP/2 lets through bytes that a header must not have.
      const location = clean + query.replace(/[^!-~]/g, (byte) => encodeURIComponent(byte));
      return withoutBody(301, { location });
    }
    throw new RpcError("not-found", `no such path: ${path}`);
  }
  // The response omits its body for HEAD.
  const isAllowed = method === route.method || (method === "HEAD" && route.method === "GET");
  if (!isAllowed) {
    throw new RpcError("unimplemented", `${path} supports ${route.method}, not ${method}`, {
      httpStatus: 405,
      allow: route.method,
    });
  }
  return route;
}

/** A route that answers with only a status and headers. */
export function withoutBody(status: number, headers: StreamedResponse["headers"]): Route {
  return { method: "GET", handle: () => ({ status, headers, chunks: [""] }) };
}
