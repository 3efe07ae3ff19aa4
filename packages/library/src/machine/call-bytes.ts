/** Calls in the log, as bytes: docs/internals/value-format.md. */

import { NotDone } from "../errors.ts";
import type { Holder, PortCallOptions } from "../port.ts";
import { decodeValue } from "../values/value-codec.ts";
import { type Purpose, ValueBytesError } from "../values/value-errors.ts";
import { encodeList } from "../values/value-list.ts";

/** A command as it is in the log. */
export interface Call {
  readonly name: string;
  readonly input: unknown;
  /** See `At`. */
  readonly date: number;
  readonly version: number;
  /** The command is refused unless this lease is held. */
  readonly holder?: Holder | undefined;
}

const INPUT: Purpose = {
  root: "input",
  refusal: "can't be sent",
  remedy: "send plain data",
  isWrapped: true,
  takesBuffers: true,
};

/** Throws `ValueError`. */
export function encodeCall({ name, input, date, version, holder }: Call): Uint8Array {
  const list = [input, name, date, version];
  if (holder !== undefined) list.push(holder.key, holder.token);
  return encodeList(list, INPUT);
}

/** What a client sends to a member, which makes a call of it. Throws `ValueError`. */
export function encodeInput(input: unknown): Uint8Array {
  return encodeList([input], INPUT);
}

/**
 * For an input that is used later, when the caller may have changed it. Throws `ValueError`, or
 * `NotDone` if the copy doesn't fit the memory for calls.
 */
export function copyInput(input: unknown, share?: PortCallOptions["share"]): unknown {
  if (typeof input !== "object" || input === null) {
    share?.take(typeof input === "string" ? input.length : 0);
    return input;
  }
  const bytes = encodeInput(input);
  share?.take(bytes.length);
  return (decodeValue(bytes) as readonly unknown[])[0];
}

/** Like `copyInput`, but on a member a query may take what can't be sent, such as a function. */
export function copyForQuery(input: unknown, share?: PortCallOptions["share"]): unknown {
  try {
    return copyInput(input, share);
  } catch (error) {
    if (error instanceof NotDone) throw error;
    return input;
  }
}

/**
 * Undefined if the bytes are not a call. Members write only valid ones, but bytes must never stop a
 * cluster. Throws `ValueBytesError` if a later release has written them.
 */
export function decodeCall(bytes: Uint8Array): Call | undefined {
  let parts: unknown;
  try {
    parts = decodeValue(bytes);
  } catch (error) {
    if (error instanceof ValueBytesError && error.code === "HOLDFAST_VALUE_DAMAGED") {
      return undefined;
    }
    throw error;
  }
  if (!Array.isArray(parts) || (parts.length !== 4 && parts.length !== 6)) return undefined;
  const [input, name, date, version, key, token]: unknown[] = parts;
  if (typeof name !== "string" || typeof date !== "number") return undefined;
  if (typeof version !== "number" || !Number.isSafeInteger(version)) return undefined;
  if (parts.length === 4) return { name, input, date, version };
  if (!(key instanceof Uint8Array) || typeof token !== "number") return undefined;
  return { name, input, date, version, holder: { key, token } };
}
