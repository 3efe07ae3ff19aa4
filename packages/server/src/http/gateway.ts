/** The JSON gateway: a route for each method, with a line of JSON for each message of a stream. */

import { STATUS_CODES } from "node:http";
import type { Call } from "../rpc/call.ts";
import type { Calls } from "../rpc/calls.ts";
import type { Method } from "../rpc/method.ts";
import { pulled } from "../rpc/pulled.ts";
import { type RpcError, rpcError } from "../service/rpc-error.ts";
import { messagesIn, readJson, toBase64 } from "./request-json.ts";
import { objectJson, partsOf } from "./response-json.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";
import type { Route } from "./routes.ts";

/** Clients of etcd 3.3 use the second one. */
const PREFIXES = ["/v3/", "/v3beta/"];

/**
 * Some clients parse each chunk of HTTP alone, so a message is one chunk up to this length. That is
 * enough for an event with two values of the largest size.
 */
const CHUNK_LENGTH_MAX = 5 << 20;

/** etcd's gateway passes on this metadata of each call that gRPC has answered. */
const METADATA = ["Grpc-Metadata-Content-Type", "application/grpc"] as const;

export function gatewayRoutes(methods: readonly Method[], calls: Calls): [string, Route][] {
  return methods.flatMap((method) => {
    const route: Route = {
      method: "POST",
      // `calls` checks the access of the method.
      access: "anyone",
      handle: (body, call) =>
        method.kind === "stream"
          ? stream(method, calls, body, call)
          : answer(method, calls, body, call),
    };
    const paths = PREFIXES.flatMap((prefix) => method.paths.map((path) => prefix + path));
    return paths.map((path): [string, Route] => [path, route]);
  });
}

async function answer(
  method: Method & { readonly kind: "unary" },
  calls: Calls,
  body: string,
  call: Call,
): Promise<ApiResponse> {
  let isRead = false;
  try {
    const request = readJson(method.request, body);
    const response = await new Promise((resolve, reject) => {
      calls.deadlines.add(call, reject);
      calls.answer(method, request, call).then(resolve, reject);
    });
    isRead = method.isRead === true;
    const json = method.response.toJson(response, toBase64);
    return { status: 200, isRead, headers: METADATA, body: json };
  } finally {
    // A large response holds memory, and a range its revision, until it has been sent. That also
    // fires the signal.
    if (call.debtor === undefined && !isRead) call.signal.fire();
  }
}

async function stream(
  method: Method & { readonly kind: "stream" },
  calls: Calls,
  body: string,
  call: Call,
): Promise<StreamedResponse> {
  const requests = messagesIn(body).map((text) => readJson(method.request, text));
  const responses = pulled(call, (send) => calls.stream(method, oneByOne(requests), call, send));
  // Until the first response, an error can still be the status.
  const first = await responses.next();
  async function* chunks(): AsyncGenerator<string> {
    try {
      for (let next = first; next.done !== true; next = await responses.next()) {
        yield* lineOf({ result: objectJson(method.response.toJson(next.value, toBase64)) });
      }
    } catch (error) {
      yield `${JSON.stringify({ error: inStream(rpcError(error)) })}\n`;
    } finally {
      call.signal.fire();
    }
  }
  const headers = { "content-type": "application/json", [METADATA[0]]: METADATA[1] };
  return { status: 200, headers, chunks: chunks(), isEndless: method.isEndless === true };
}

async function* oneByOne<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

async function* lineOf(message: object): AsyncGenerator<string> {
  let text = "";
  for (const part of partsOf(message)) {
    if (text.length >= CHUNK_LENGTH_MAX) {
      yield text;
      text = "";
    }
    if (typeof part === "string") text += part;
    else await part;
  }
  yield text;
}

/** The body of an error after a stream has begun. */
function inStream({ grpcCode, httpStatus, message }: RpcError): object {
  const status = STATUS_CODES[httpStatus];
  return { grpc_code: grpcCode, http_code: httpStatus, message, http_status: status };
}
