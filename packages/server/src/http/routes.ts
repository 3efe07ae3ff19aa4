/** How a route handles its requests, and which one a request is for. */

import type { IncomingMessage } from "node:http";
import type { Access, Call } from "../rpc/call.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";

export interface Route {
  readonly method: "GET" | "POST";
  /** On the port of a member. Default: `root`, but `anyone` for health and metrics. */
  readonly access?: Access;
  /** The signal of `call` fires when the response has been sent, or the client disconnects. */
  readonly handle: (
    body: string,
    call: Call,
    request: IncomingMessage,
  ) => Promise<ApiResponse | StreamedResponse> | ApiResponse | StreamedResponse;
}

/** Health and metrics, which are open to anyone, and all that a port for metrics serves. */
export function isForMonitors(path: string): boolean {
  return /^\/(health|metrics|version|(livez|readyz)(\/\w+)?)$/.test(path);
}

/** Routes by path. */
export type Routes = Pick<ReadonlyMap<string, Route>, "get">;

/**
 * Finds the route for a request. Throws `RpcError`: 404 for an unknown path, 405 for a wrong
 * method.
 */
export function routeFor(routes: Routes, method: string, url: string): Route {
  const queryAt = url.indexOf("?");
  const path = queryAt < 0 ? url : url.slice(0, queryAt);
  const route = routes.get(path);
  if (route === undefined) throw new RpcError("not-found", `no such path: ${path}`);
  // Node omits the body for HEAD.
  const isAllowed = method === route.method || (method === "HEAD" && route.method === "GET");
  if (!isAllowed) {
    throw new RpcError("unimplemented", `${path} supports ${route.method}, not ${method}`, {
      httpStatus: 405,
      allow: route.method,
    });
  }
  return route;
}
