/** Requests of operators to one node: the same on the command line and between nodes. */

import { askMember, callMember, type OperatorRequest } from "@holdfast/library";
import { type AccessOptions, accessIn } from "../settings/access.ts";
import { systemClock } from "../system/clock.ts";
import { ClientDialer } from "./client-lane.ts";
import { openTransport } from "./open-transport.ts";
import type { Transport } from "./transport.ts";

/** Sends one request to the node at `host:port`. Rejects with `CallError` or `TlsError`. */
export async function callAt(
  address: string,
  request: OperatorRequest,
  access: AccessOptions = {},
  timeoutMs?: number,
): Promise<unknown> {
  return await callNode(await openTransport(accessIn(access)), address, request, timeoutMs);
}

/** Like `callAt`, for a request whose answer is a stream. Yields its chunks. */
export async function* streamAt<T = Uint8Array>(
  address: string,
  request: OperatorRequest,
  access: AccessOptions = {},
): AsyncGenerator<T, void, undefined> {
  const transport = await openTransport(accessIn(access));
  const parts = { dialer: new ClientDialer(transport), clock: systemClock() };
  for await (const chunk of askMember(address, request, parts)) {
    yield chunk as T;
  }
}

/** Sends one request, and resolves with its answer. Rejects with `CallError`. */
export async function callNode(
  transport: Transport,
  address: string,
  request: OperatorRequest,
  timeoutMs?: number,
): Promise<unknown> {
  const parts = { dialer: new ClientDialer(transport), clock: systemClock(), timeoutMs };
  return await callMember(address, request, parts);
}
