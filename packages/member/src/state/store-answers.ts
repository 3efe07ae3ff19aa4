/**
 * The answers of the store, as sessions keep them for clients that have to ask again (sessions-5).
 * Each member encodes each answer, so those that differ only in their revision share that work.
 */

import { decodeValue, encodeUpTo, encodeValue, KEPT_BYTES_MAX } from "@holdfast/cluster/internal";
import type { CommandResponse, OperationResponse } from "@holdfast/kv";
import type { ResultCodec } from "@holdfast/replica";
import { ByteWriter } from "@holdfast/replica/internal";

/**
 * A member builds responses up to this size whatever its quota is. It is far above
 * `KEPT_BYTES_MAX`, so no member keeps a response that is oversized on another one.
 */
export const RESPONSE_BYTES_MIN: number = 16 << 20;

const RESPONSE = { root: "response", refusal: "", remedy: "" };

/** A response begins like this, up to the count that is its revision. */
const HEAD_BYTES = encodeValue({ revision: 0 }, RESPONSE).length - 1;
const DEPTH_MAX = 3;

/** By `shapeOf`: the bytes before and after the revision. */
const FORMS: (readonly [head: Uint8Array, tail: Uint8Array] | undefined)[] = [];
const output = new ByteWriter(128);

/** Only for `combineMachines`, which copies an answer before the next one overwrites it. */
export function storeAnswers(isKept: () => boolean): ResultCodec<CommandResponse> {
  return {
    encode: (response) => (isKept() ? encodeResponse(response) : undefined),
    decode: (bytes) => decodeValue(bytes) as CommandResponse,
  };
}

function encodeResponse(response: CommandResponse): Uint8Array | undefined {
  if (response.kind === "oversized") return undefined;
  const shape = shapeOf(response, 0);
  if (shape === undefined) return encodeUpTo(KEPT_BYTES_MAX, response, RESPONSE);
  FORMS[shape] ??= formOf(response);
  const [head, tail] = FORMS[shape];
  output.reset();
  output.raw(head);
  output.count(response.revision);
  output.raw(tail);
  return output.view();
}

/** A number for a put without a previous value, alone or as all that a transaction has done. */
function shapeOf(response: CommandResponse | OperationResponse, depth: number): number | undefined {
  if (response.kind === "put") return response.prevKv === undefined ? 1 : undefined;
  if (response.kind !== "txn" || depth === DEPTH_MAX) return undefined;
  const { responses, succeeded } = response;
  const inner = responses.length === 1 ? responses[0] : undefined;
  const shape = inner && shapeOf(inner, depth + 1);
  return shape && 2 * shape + Number(succeeded);
}

function formOf({ revision: _, ...rest }: CommandResponse): readonly [Uint8Array, Uint8Array] {
  const bytes = encodeValue({ revision: 0, ...rest }, RESPONSE);
  return [bytes.slice(0, HEAD_BYTES), bytes.slice(HEAD_BYTES + 1)];
}
