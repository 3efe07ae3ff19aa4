/** Converts messages from and to the JSON form of etcd's gateway. */

import { MessageFormatError } from "@holdfast/kv";
import type { Decoding } from "../rpc/method.ts";
import { RpcError } from "../service/rpc-error.ts";

/** More messages in one body would take seconds to read. */
const MESSAGES_MAX = 10_000;

/** The standard or the URL alphabet, and optional padding, as the JSON form of protobuf allows. */
const BASE64 = /^(?:[A-Za-z0-9+/]*|[A-Za-z0-9_-]*)={0,2}$/;

/** Throws `RpcError` (invalid-argument) if `text` is not such a message. */
export function readJson<T extends object>(message: Decoding<T>, text: string): T {
  try {
    return message.fromJson(text, fromBase64);
  } catch (error) {
    if (!(error instanceof MessageFormatError)) throw error;
    throw invalidRequest(error);
  }
}

/** Splits the body of a stream after each object. Whatever else it has fails in `readJson`. */
export function messagesIn(body: string): string[] {
  const messages: string[] = [];
  let from = 0;
  let depth = 0;
  let isText = false;
  for (let at = 0; at < body.length; at++) {
    const mark = body[at];
    if (isText && mark === "\\") at++;
    else if (mark === '"') isText = !isText;
    else if (!isText && mark === "{") depth++;
    else if (!isText && mark === "}" && --depth === 0) {
      messages.push(body.slice(from, at + 1));
      from = at + 1;
    }
  }
  if (messages.length > MESSAGES_MAX) {
    throw new RpcError("invalid-argument", `A body must have at most ${MESSAGES_MAX} messages`);
  }
  const rest = body.slice(from);
  return messages.length === 0 || rest.trim() !== "" ? [...messages, rest] : messages;
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64");
}

function invalidRequest(cause: MessageFormatError): RpcError {
  return new RpcError("invalid-argument", cause.message, { cause });
}

/**
 * Returns undefined unless `lines` is base64, of which Node would decode what it can. Line breaks
 * are ignored, as in etcd 3.4: the program `base64` writes one after 76 characters.
 */
function fromBase64(lines: string): Uint8Array | undefined {
  const text = lines.replace(/[\r\n]+/g, "");
  const isWhole = text.endsWith("=") ? text.length % 4 === 0 : text.length % 4 !== 1;
  return isWhole && BASE64.test(text) ? Buffer.from(text, "base64") : undefined;
}
