/** A client of etcd's API whose requests and responses pass through protobuf or JSON. */

import { type Message, MessageFormatError } from "@holdfast/kv";
import { collect, type Paced } from "@holdfast/member";
import { Call, type Method, RpcError } from "@holdfast/server";
import type { Dice } from "@holdfast/sim";
import type { Endpoint } from "../server/endpoint.ts";

/** The name of a method, and the messages of its request and response. */
export type Signature = readonly [string, Message<object>, Message<object>];

/** A text is JSON, and bytes are protobuf. */
export type Body = string | Uint8Array;

/** Field 100, which a newer client might send: a varint, 64 bits, bytes, a group, and 32 bits. */
const UNKNOWN_FIELDS = [
  "a00601",
  "a1060102030405060708",
  "a206020801",
  "a3060801a406",
  "a50601020304",
];

/** Encodes the request in one of the ways that must all mean the same. */
export function drawBody(dice: Dice, message: Message<object>, request: object): Body {
  if (dice.chance(50)) {
    const unknown = Buffer.from(dice.chance(30) ? dice.pick(UNKNOWN_FIELDS) : "", "hex");
    return Buffer.concat(dice.shuffled([unknown, message.encode(request)]));
  }
  const text = JSON.stringify({ ...message.toJson(request, toBase64), newer: [null, {}] });
  if (dice.chance(50)) return text;
  return text
    .replace(/_([a-z])(?=\w*":)/g, (_, letter: string) => letter.toUpperCase())
    .replace(/("(?:ID|TTL|lease|limit|revision)":)"(-?\d+)"/g, "$1$2");
}

/**
 * Returns the decoded response, or an object with the `error`. A stream is read until `isLast`
 * accepts a response.
 */
export async function exchange(
  on: Endpoint,
  [name, , message]: Signature,
  body: Body,
  isLast: (response: object) => boolean = () => true,
): Promise<object> {
  const method = on.method(name.replace(/.*\./, ""));
  const format = typeof body === "string" ? "json" : "protobuf";
  const peer = { address: "client:1", name: undefined };
  const call = new Call(format, peer, { metadata: () => undefined }, on.program.clock);
  const read = async (response: unknown): Promise<object> =>
    format === "json"
      ? message.fromJson(await jsonOf(method, response), fromBase64)
      : (message.decode(await protobufOf(method, response)) ?? { error: "unreadable response" });
  try {
    const request = decode(method, body, call);
    if (request === undefined) return { error: "not protobuf" };
    if (method.kind === "unary") return await read(await on.calls.answer(method, request, call));
    let last = {};
    await on.calls.stream(method, streamOf(request), call, async (response) => {
      last = await read(response);
      if (isLast(last)) call.signal.fire();
    });
    return last;
  } catch (error) {
    if (!(error instanceof RpcError || error instanceof MessageFormatError)) throw error;
    return { error: error.message };
  } finally {
    call.signal.fire();
  }
}

/** As in the server, the client's bytes enter the log only if they have no unknown fields. */
function decode({ request }: Method, body: Body, call: Call): object | undefined {
  if (typeof body === "string") return request.fromJson(body, fromBase64);
  const known = request.decodeKnown(body);
  if (known !== undefined) call.encoded = body;
  return known ?? request.decode(body);
}

async function protobufOf(method: Method, response: unknown): Promise<Uint8Array> {
  const encoded = method.response.encode(response);
  if (encoded instanceof Uint8Array) return encoded;
  return Buffer.concat("parts" in encoded ? await collect(encoded.parts) : encoded);
}

/** The server writes the fields that may be long in parts. */
async function jsonOf(method: Method, response: unknown): Promise<string> {
  const json: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(method.response.toJson(response, toBase64))) {
    const parts: Paced<string> | undefined = field?.parts;
    json[name] = parts === undefined ? field : JSON.parse((await collect(parts)).join(""));
  }
  return JSON.stringify(json);
}

async function* streamOf(request: object): AsyncGenerator<object> {
  yield request;
}

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function fromBase64(text: string): Uint8Array {
  return Buffer.from(text, "base64");
}
