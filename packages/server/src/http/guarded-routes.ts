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
      return isOpen ? route : guarded(route, gate, writesAsMember(path));
    },
  };
}

/**
 * Whether the route writes as the member itself, so that the store can't check its caller. A member
 * that lags must then catch up with the changes of auth before it admits the call.
 */
function writesAsMember(path: string): boolean {
  return path.startsWith("/jobs/") && path !== "/jobs/history";
}

function guarded({ method, access = "root", handle }: Route, gate: Gate, isWrite: boolean): Route {
  /** Resolves with the response if the caller has to sign in, and rejects for other refusals. */
  const admit = async (call: Call): Promise<StreamedResponse | undefined> => {
    try {
      await gate.admit(call, access, isWrite);
      return undefined;
    } catch (error) {
      // An answer of the store to a missing or wrong password has the status 400.
      if (error instanceof RpcError && error.httpStatus <= 401) return challenge(error);
      throw error;
    }
  };
  return {
    method,
    async handle(body, call, request) {
      const refusal = await admit(call);
      if (refusal !== undefined) return refusal;
      const answer = Promise.resolve(handle(body, call, request));
      await answer.catch(() => {});
      // A read can make this member learn of a change of auth, so its caller is checked again.
      const lateRefusal = !isWrite && gate.whyRefused(call) ? await admit(call) : undefined;
      const response = lateRefusal ?? (await answer);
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
