/**
 * The answers to calls, as bytes: docs/internals/value-format.md. Details come third, where older
 * clients don't look, so that they still tell a failure from a result.
 */

import { CommandFailed, isRefused, NotDone, Refused, ValidatorFailed } from "../errors.ts";
import { decodeValue, encodeUpTo, encodeValue } from "../values/value-codec.ts";
import { type Purpose, ValueError } from "../values/value-errors.ts";
import { ANSWER_DEPTH_MAX, ARRAY } from "../values/value-format.ts";
import { encodeList, encodeListUpTo } from "../values/value-list.ts";

const RESULT: Purpose = {
  root: "result",
  refusal: "can't be returned",
  remedy: "return plain data",
  isWrapped: true,
  takesBuffers: true,
};
const ANSWER: Purpose = { ...RESULT, depthMax: ANSWER_DEPTH_MAX };

/**
 * Every member encodes every result. Encoding this many bytes takes about 40 ms, and a leader that
 * needs much longer would be replaced (application-5).
 */
export const RESULT_BYTES_MAX: number = 1 << 20;
/** Larger answers are not kept for callers whose answer got lost, nor for repeated calls. */
export const KEPT_BYTES_MAX: number = 64 << 10;
const FIELD_BYTES_MAX = 16 << 10;
/** Messages may quote inputs of any size. */
const MESSAGE_MAX = 4096;

const REFUSED = "refused";
const UNUSABLE = "unusable";
/** The fields that every refusal has. */
const USUAL: ReadonlyMap<string, unknown> = new Map(Object.entries(new Refused("")));

interface Details {
  /** Of a subclass of `Refused`. */
  readonly fields?: ReadonlyMap<string, unknown>;
  /** The reason of `NotDone`. */
  readonly notDone?: string;
  /** The name of the command that has thrown, and its message. */
  readonly failed?: readonly [command: string, message: string];
  /** With `failed`: the validator has thrown, and the command or query hasn't run. */
  readonly isValidator?: true;
}

/** The answer to a query, whatever its size. Throws `ValueError`. */
export function encodeAnswer(result: unknown): Uint8Array {
  return encodeList([result], ANSWER);
}

/** The answer to a command. Throws `ValueError` if the result can't be returned. */
export function encodeResult(result: unknown): Uint8Array {
  const bytes = encodeListUpTo(RESULT_BYTES_MAX, [result], RESULT);
  if (bytes !== undefined) return bytes;
  const reason = "more than 1 MiB can't be returned; return only what the caller needs";
  throw new ValueError("result", reason);
}

/** The answer to a command that was carried out, although its result can't be returned. */
export function encodeUnusable({ path, reason }: ValueError): Uint8Array {
  return encodeValue([[path, reason], UNUSABLE], RESULT);
}

/** The answer to a command or query that has refused. */
export function encodeRefusal(refusal: Error): Uint8Array {
  const fields = new Map(Object.entries(refusal).filter(isOwnField));
  const details: readonly Details[] = fields.size === 0 ? [] : [{ fields }];
  return encodeValue([textOf(refusal), REFUSED, ...details], RESULT);
}

/** The answer to a command that was in the log, but was not run. */
export function encodeNotDone({ reason, message }: NotDone): Uint8Array {
  return encodeValue([message, REFUSED, { notDone: reason } satisfies Details], RESULT);
}

/** The answer to a command that has thrown something else than a refusal. */
export function encodeFailure(command: string, thrown: unknown): Uint8Array {
  const message = textOf(thrown);
  const details: Details = { failed: [command, message] };
  return encodeValue([[`Command ${command} failed`, message], UNUSABLE, details], RESULT);
}

/**
 * The answer to a call that its validator has stopped. Throws any other error. The failure of a
 * validator has the form of a failed command, with one more detail.
 */
export function encodeUnvalidated(error: unknown): Uint8Array {
  if (isRefused(error)) return encodeRefusal(error);
  if (!(error instanceof ValidatorFailed)) throw error;
  const { command, message } = error;
  const details: Details = { failed: [command, message], isValidator: true };
  return encodeValue([[`Command ${command} failed`, message], UNUSABLE, details], RESULT);
}

/**
 * Returns a copy of the result. Throws `Refused`, `CommandFailed`, `NotDone`, or `ValueError` if it
 * can't be returned.
 */
export function readAnswer(bytes: Uint8Array): unknown {
  const [content, problem, details] = decodeValue(bytes) as [unknown, string?, Details?];
  if (problem === undefined) return content;
  if (details?.failed !== undefined) {
    const [name, message] = details.failed;
    throw details.isValidator ? new ValidatorFailed(name) : new CommandFailed(name, message);
  }
  if (details?.notDone !== undefined) throw new NotDone(details.notDone, content as string);
  if (problem === REFUSED) {
    throw Object.assign(new Refused(content as string), Object.fromEntries(details?.fields ?? []));
  }
  const [path, reason] = content as readonly [string, string];
  throw new ValueError(path, `${reason} (the command was carried out)`);
}

/** Whether the answer has a result, which is a list of one value. It doesn't decode that value. */
export function isResult(bytes: Uint8Array): boolean {
  // The first byte names the format of values.
  return bytes[1] === ARRAY && bytes[2] === 1;
}

/** The message of whatever was thrown. Never throws. */
export function textOf(thrown: unknown): string {
  try {
    const text = String(Object(thrown).message ?? thrown);
    return text.length > MESSAGE_MAX ? `${text.slice(0, MESSAGE_MAX)}...` : text;
  } catch {
    return "something was thrown that is not an error";
  }
}

function isOwnField([name, value]: readonly [string, unknown]): boolean {
  if (["message", "stack", "__proto__"].includes(name) || USUAL.get(name) === value) return false;
  try {
    // As deep as in the answer.
    return encodeUpTo(FIELD_BYTES_MAX, [[[value]]], RESULT) !== undefined;
  } catch {
    return false;
  }
}
