/** Requests of operators to one node: the same on the command line and between nodes. */

import { AskError, askMember, type OperatorRequest } from "@holdfast/cluster/internal";
import { type Address, formatAddress } from "../network/address.ts";
import { PLAIN_TCP, type Transport } from "../network/transport.ts";
import { systemClock } from "../system/clock.ts";
import { openTls } from "../tls/open-tls.ts";
import type { TlsOptions } from "../tls-credentials.ts";
import { ClientDialer } from "./client-lane.ts";

/**
 * A request to another node has failed.
 * - `CALL_REFUSED`: the node has refused it, for the reason in the message.
 * - `NOT_REACHED`: there was no answer. The node may or may not have carried it out.
 *
 * @example
 * ```ts
 * if (error instanceof CallError) console.error(`Look at members.list(): ${error.message}`);
 * ```
 */
export class CallError extends Error {
  readonly code: "CALL_REFUSED" | "NOT_REACHED";

  constructor(
    code: "CALL_REFUSED" | "NOT_REACHED",
    message: string,
    options?: { readonly cause: unknown },
  ) {
    super(message, options);
    this.name = "CallError";
    this.code = code;
  }
}

/** Sends one request to the node at this address. Rejects with `CallError` or `TlsError`. */
export async function callAt(
  address: Address,
  request: OperatorRequest,
  tls?: TlsOptions,
  timeoutMs?: number,
): Promise<unknown> {
  return await callNode(await transportFor(tls), address, request, timeoutMs);
}

/** Like `callAt`, for a request whose answer is a stream. Yields its chunks. */
export async function* streamAt(
  address: Address,
  request: OperatorRequest,
  tls?: TlsOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of exchange(await transportFor(tls), address, request)) {
    yield chunk as Uint8Array;
  }
}

/** Sends one request, and resolves with its answer. Rejects with `CallError`. */
export async function callNode(
  transport: Transport,
  address: Address,
  request: OperatorRequest,
  timeoutMs?: number,
): Promise<unknown> {
  for await (const answer of exchange(transport, address, request, timeoutMs)) return answer;
  return undefined;
}

/** Whether the node may have carried out the request that has failed with this error. */
export function mayBeDone(error: unknown): boolean {
  return (
    error instanceof CallError && error.cause instanceof AskError && error.cause.why === "lost"
  );
}

async function transportFor(tls: TlsOptions | undefined): Promise<Transport> {
  return tls === undefined ? PLAIN_TCP : await openTls(tls, undefined);
}

async function* exchange(
  transport: Transport,
  address: Address,
  request: OperatorRequest,
  timeoutMs?: number,
): AsyncGenerator<unknown, void, undefined> {
  const at = formatAddress(address);
  const parts = { dialer: new ClientDialer(transport), clock: systemClock(), timeoutMs };
  try {
    yield* askMember(at, request, parts);
  } catch (error) {
    throw callErrorOf(error, at);
  }
}

function callErrorOf(cause: unknown, at: string): unknown {
  if (!(cause instanceof AskError)) return cause;
  const { why, message } = cause;
  if (why === "refused") return new CallError("CALL_REFUSED", message, { cause });
  return new CallError("NOT_REACHED", `${at}: ${message}`, { cause });
}
