/** The request of a method that takes one, and answers with a stream. */

import { RpcError } from "../service/rpc-error.ts";

/** Rejects with `RpcError` if there is none. */
export async function onlyRequest<Q>(requests: AsyncIterable<Q>): Promise<Q> {
  for await (const request of requests) return request;
  throw new RpcError("invalid-argument", "The request is missing");
}
