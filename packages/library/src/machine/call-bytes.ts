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
  /** Only with an idempotency key, from format 8 on. */
  readonly keyed?: Keyed | undefined;
}

/** What the member that has taken a call with an idempotency key adds to it. */
export interface Keyed {
  /** See `KeyHashes`. */
  readonly hashes: Uint8Array;
  readonly rememberMs: number;
  /** A new key is refused if the records have this many `agreedBytes`. */
  readonly bytesMax: number;
  /** The answer if the key has no record. Such a call only looks for one, and has no input. */
  readonly otherwise?: Uint8Array | undefined;
}

export const INPUT: Purpose = {
  root: "input",
  refusal: "can't be sent",
  remedy: "send plain data",
  isWrapped: true,
  takesBuffers: true,
};

/** Throws `ValueError`. */
export function encodeCall({ name, input, date, version, holder, keyed }: Call): Uint8Array {
  const list = [input, name, date, version];
  if (holder !== undefined || keyed !== undefined) list.push(holder?.key, holder?.token);
  if (keyed !== undefined)
    list.push(keyed.hashes, keyed.rememberMs, keyed.bytesMax, keyed.otherwise);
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
  return Array.isArray(parts) && [4, 6, 10].includes(parts.length) ? callOf(parts) : undefined;
}

function callOf(parts: readonly unknown[]): Call | undefined {
  const [input, name, date, version, key, token] = parts;
  if (typeof name !== "string" || typeof date !== "number") return undefined;
  if (typeof version !== "number" || !Number.isSafeInteger(version)) return undefined;
  if (parts.length === 4) return { name, input, date, version };
  const holder =
    key instanceof Uint8Array && typeof token === "number" ? { key, token } : undefined;
  if (parts.length === 6) return holder && { name, input, date, version, holder };
  const keyed = keyedIn(parts.slice(6));
  return keyed && { name, input, date, version, holder, keyed };
}

function keyedIn([hashes, rememberMs, bytesMax, otherwise]: readonly unknown[]): Keyed | undefined {
  if (!(hashes instanceof Uint8Array && hashes.length === 32)) return undefined;
  if (typeof rememberMs !== "number" || typeof bytesMax !== "number") return undefined;
  const isAnswer = otherwise === undefined || otherwise instanceof Uint8Array;
  return isAnswer ? { hashes, rememberMs, bytesMax, otherwise } : undefined;
}
