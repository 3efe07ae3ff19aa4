/** Puts the routes of a member behind auth. */

import type { Gate } from "../auth/gate.ts";
import type { Call } from "../rpc/call.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { StreamedResponse } from "./response-writer.ts";
import { isForMonitors, type Route, type Routes } from "./routes.ts";

export function guardedRoutes(routes: Routes, gate: Gate): Routes {
  return {
    get(path) {
      const route = routes.get(path);
      const isOpen = route === undefined || route.access === "anyone" || isForMonitors(path);
      return isOpen ? route : guarded(route, gate);
    },
  };
}

function guarded({ method, access = "root", handle }: Route, gate: Gate): Route {
  return {
    method,
    async handle(body, call, request) {
      try {
        await gate.admit(call, access);
      } catch (error) {
        // An answer of the store to a missing or wrong password has the status 400.
        if (error instanceof RpcError && error.httpStatus <= 401) return challenge(error);
        throw error;
      }
      const response = await handle(body, call, request);
      if (!("chunks" in response && response.isEndless === true)) return response;
      return { ...response, chunks: whileAllowed(response, gate, call) };
    },
  };
}

/** A browser then asks for user and password, and sends them with each request. */
function challenge({ message }: RpcError): StreamedResponse {
  const error = new RpcError("unauthenticated", `Auth is enabled, so sign in (${message})`);
  const headers = {
    "content-type": "application/json",
    "www-authenticate": 'Basic realm="Holdfast", charset="UTF-8"',
  };
  return { status: 401, headers, chunks: [`${JSON.stringify(error.body())}\n`] };
}

async function* whileAllowed(
  { chunks }: StreamedResponse,
  gate: Gate,
  call: Call,
): AsyncGenerator<string | Uint8Array> {
  for await (const chunk of chunks) {
    if (gate.whyRefused(call) !== undefined) return;
    yield chunk;
  }
}
