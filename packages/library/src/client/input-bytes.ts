/** The input of a client's call, which arrives encoded: a list with one value. */

import { NotDone } from "../errors.ts";
import { type Call, encodeCall } from "../machine/call-bytes.ts";
import { decodeValue } from "../values/value-codec.ts";
import { ARRAY } from "../values/value-format.ts";

/** Where a list has its tag and, if it is short, its length. */
const TAG_AT = 1;
const LENGTH_AT = 2;
/** A list up to the end of its first value, if that is undefined. */
const HEAD_BYTES = 4;

/** Throws `NotDone` unless the bytes are exactly an input. */
export function inputIn(bytes: Uint8Array): unknown {
  if (bytes[TAG_AT] !== ARRAY || bytes[LENGTH_AT] !== 1) malformed();
  try {
    return (decodeValue(bytes) as readonly unknown[])[0];
  } catch {
    return malformed();
  }
}

/**
 * Like `encodeCall`, for an input that `inputIn` has accepted. It comes first in a call and nothing
 * after it refers to it, so its bytes stay as they are.
 */
export function encodeCallAround(
  input: Uint8Array,
  { name, date, version, holder }: Omit<Call, "input">,
): Uint8Array {
  const rest = encodeCall({ name, input: undefined, date, version, holder });
  const call = new Uint8Array(input.length + rest.length - HEAD_BYTES);
  call.set(rest, input.length - HEAD_BYTES);
  call.set(input);
  call[LENGTH_AT] = rest[LENGTH_AT] ?? 0;
  return call;
}

export function malformed(): never {
  throw new NotDone("malformed", "This member can't read the call: use one version everywhere");
}
