/**
 * The answers of the store, as sessions keep them for clients that have to ask again (sessions-5).
 * Each member encodes each answer, so those that differ only in their revision share that work.
 */

import type { CommandResponse, OperationResponse } from "@holdfast/kv";
import { decodeValue, encodeUpTo, encodeValue, KEPT_BYTES_MAX } from "@holdfast/library";
import type { ResultCodec } from "@holdfast/replica";
import { ByteWriter } from "@holdfast/replica";

/**
 * A member builds responses up to this size whatever its quota is. It is far above
 * `KEPT_BYTES_MAX`, so no member keeps a response that is oversized on another one.
 */
export const RESPONSE_BYTES_MIN: number = 16 << 20;

const RESPONSE = { root: "response", refusal: "", remedy: "" };

/** A response begins like this, up to the count that is its revision. */
const HEAD_BYTES = encodeValue({ revision: 0 }, RESPONSE).length - 1;
/** Limits the number of forms to a few thousand. */
const SHAPE_LENGTH_MAX = 8;

/** By `shapeOf`: the bytes before and after the revision. */
const FORMS = new Map<string, readonly [head: Uint8Array, tail: Uint8Array]>();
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
  const shape = shapeOf(response);
  if (shape === undefined) return encodeUpTo(KEPT_BYTES_MAX, response, RESPONSE);
  const [head, tail] = FORMS.get(shape) ?? addForm(shape, response);
  output.reset();
  output.raw(head);
  output.count(response.revision);
  output.raw(tail);
  return output.view();
}

/** A short text for a response that has no keys, and no number above 1 besides its revision. */
function shapeOf(response: CommandResponse | OperationResponse): string | undefined {
  if (response.kind === "put") return response.prevKv === undefined ? "p" : undefined;
  if (response.kind === "lease-revoke") return "r";
  if (response.kind === "delete-range")
    return response.deleted <= 1 && response.prevKvs.length === 0
      ? `${response.deleted}`
      : undefined;
  if (response.kind !== "txn") return undefined;
  let shape = response.succeeded ? "s" : "f";
  for (const one of response.responses) {
    const inner = shapeOf(one);
    if (inner === undefined || shape.length + inner.length >= SHAPE_LENGTH_MAX) return undefined;
    shape += inner;
  }
  return `${shape}.`;
}

function addForm(shape: string, { revision: _, ...rest }: CommandResponse) {
  const bytes = encodeValue({ revision: 0, ...rest }, RESPONSE);
  const form = [bytes.slice(0, HEAD_BYTES), bytes.slice(HEAD_BYTES + 1)] as const;
  FORMS.set(shape, form);
  return form;
}
